# Unit tests for alerts.yml: promtool test rules deploy/alerts_test.yml
# In each test, the instances whose names begin with "ok" must not alert.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: DynakvNodeDown
    interval: 1m
    input_series:
      - {series: 'up{job="dynakv", instance="down"}', values: 1 0x10}
      - {series: 'up{job="dynakv", instance="ok-restart"}', values: 1 0 1x10}
      - {series: 'up{job="other", instance="ok-other-job"}', values: 0x10}
    promql_expr_test:
      - eval_time: 2m
        expr: count by (instance) (ALERTS{alertname="DynakvNodeDown", alertstate="firing"})
        exp_samples: []
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvNodeDown", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="down"}', value: 1}

  - name: DynakvNotReady
    interval: 1m
    input_series:
      - {series: 'dynakv_ready{instance="stuck"}', values: 0x10}
      - {series: 'dynakv_disk_full{instance="stuck"}', values: 0x10}
      - {series: 'dynakv_ready{instance="ok-start"}', values: 0 0 1x10}
      - {series: 'dynakv_ready{instance="ok-disk-full"}', values: 0x10}
      - {series: 'dynakv_disk_full{instance="ok-disk-full"}', values: 1x10}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvNotReady", alertstate="firing"})
        exp_samples: []
      - eval_time: 6m
        expr: count by (instance) (ALERTS{alertname="DynakvNotReady", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}

  - name: DynakvMembersMissing
    interval: 1m
    input_series:
      - {series: 'dynakv_members{instance="alone", state="suspect"}', values: 1x2 0x10}
      - {series: 'dynakv_members{instance="alone", state="dead"}', values: 0x2 1x10}
      - {series: 'dynakv_members{instance="ok", state="alive"}', values: 2x10}
      - {series: 'dynakv_members{instance="ok", state="left"}', values: 1x10}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvMembersMissing", alertstate="firing"})
        exp_samples: []
      - eval_time: 6m
        expr: count by (instance) (ALERTS{alertname="DynakvMembersMissing", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="alone"}', value: 1}

  - name: DynakvRequestsFail
    interval: 1m
    input_series:
      - {series: 'dynakv_requests_total{instance="quorum", outcome="ok"}', values: 0+900x20}
      - {series: 'dynakv_requests_total{instance="quorum", outcome="quorum_timeout"}', values: 0+100x20}
      # The series of an outcome begins with its first error.
      - {series: 'dynakv_requests_total{instance="disk", outcome="ok"}', values: 0+900x20}
      - {series: 'dynakv_requests_total{instance="disk", outcome="disk_full"}', values: _x2 100+100x18}
      - {series: 'dynakv_requests_total{instance="ok", outcome="ok"}', values: 0+900x20}
      - {series: 'dynakv_requests_total{instance="ok", outcome="condition_failed"}', values: 0+900x20}
      - {series: 'dynakv_requests_total{instance="ok", outcome="overloaded"}', values: 0+1x20}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvRequestsFail", alertstate="firing"})
        exp_samples: []
      - eval_time: 12m
        expr: count by (instance) (ALERTS{alertname="DynakvRequestsFail", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="quorum"}', value: 1}
          - {labels: '{instance="disk"}', value: 1}

  - name: DynakvSlow
    interval: 1m
    input_series:
      - {series: 'dynakv_request_duration_seconds_bucket{instance="slow", le="0.5"}', values: 0+900x20}
      - {series: 'dynakv_request_duration_seconds_bucket{instance="slow", le="1"}', values: 0+1000x20}
      - {series: 'dynakv_request_duration_seconds_bucket{instance="slow", le="+Inf"}', values: 0+1000x20}
      - {series: 'dynakv_request_duration_seconds_bucket{instance="ok", le="0.5"}', values: 0+995x20}
      - {series: 'dynakv_request_duration_seconds_bucket{instance="ok", le="1"}', values: 0+1000x20}
      - {series: 'dynakv_request_duration_seconds_bucket{instance="ok", le="+Inf"}', values: 0+1000x20}
    promql_expr_test:
      - eval_time: 9m
        expr: count by (instance) (ALERTS{alertname="DynakvSlow", alertstate="firing"})
        exp_samples: []
      - eval_time: 15m
        expr: count by (instance) (ALERTS{alertname="DynakvSlow", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="slow"}', value: 1}

  - name: DynakvHintsStay
    interval: 1m
    input_series:
      - {series: 'dynakv_hints_pending{instance="stuck"}', values: 7x60}
      - {series: 'dynakv_hints_delivered_total{instance="stuck"}', values: 3x60}
      - {series: 'dynakv_hints_pending{instance="ok-delivers"}', values: 7x60}
      - {series: 'dynakv_hints_delivered_total{instance="ok-delivers"}', values: 0+1x60}
      - {series: 'dynakv_hints_pending{instance="ok-none"}', values: 0x60}
      - {series: 'dynakv_hints_delivered_total{instance="ok-none"}', values: 0x60}
    promql_expr_test:
      - eval_time: 25m
        expr: count by (instance) (ALERTS{alertname="DynakvHintsStay", alertstate="firing"})
        exp_samples: []
      - eval_time: 35m
        expr: count by (instance) (ALERTS{alertname="DynakvHintsStay", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}

  - name: DynakvDiskLow
    interval: 1m
    input_series:
      - {series: 'dynakv_disk_free_bytes{instance="low"}', values: 9x10}
      - {series: 'dynakv_disk_total_bytes{instance="low"}', values: 100x10}
      - {series: 'dynakv_disk_free_bytes{instance="ok"}', values: 11x10}
      - {series: 'dynakv_disk_total_bytes{instance="ok"}', values: 100x10}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvDiskLow", alertstate="firing"})
        exp_samples: []
      - eval_time: 6m
        expr: count by (instance) (ALERTS{alertname="DynakvDiskLow", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="low"}', value: 1}

  - name: DynakvDiskFull
    interval: 1m
    input_series:
      # Puts are refused at the reserve, before any write has to be retried.
      - {series: 'dynakv_disk_full{instance="reserve"}', values: 0 1x3 0x20}
      - {series: 'dynakv_disk_full_retries_total{instance="reserve"}', values: 0x20}
      - {series: 'dynakv_disk_full_retries_total{instance="retries"}', values: 0 0 9x20}
      - {series: 'dynakv_disk_full{instance="ok"}', values: 0x20}
      - {series: 'dynakv_disk_full_retries_total{instance="ok"}', values: 9x20}
    promql_expr_test:
      - eval_time: 3m
        expr: count by (instance) (ALERTS{alertname="DynakvDiskFull", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="reserve"}', value: 1}
          - {labels: '{instance="retries"}', value: 1}
      - eval_time: 15m
        expr: count by (instance) (ALERTS{alertname="DynakvDiskFull", alertstate="firing"})
        exp_samples: []

  - name: DynakvNodeSick
    interval: 15s
    input_series:
      - {series: 'dynakv_sick_node{instance="a", name="bad", symptom="slow disk"}', values: 1x20}
      - {series: 'dynakv_sick_node{instance="b", name="bad", symptom="slow disk"}', values: 1x20}
      - {series: 'dynakv_sick_node{instance="a", name="ok-brief", symptom="slow"}', values: _x9 1x4 stale}
    promql_expr_test:
      - eval_time: 3m
        expr: count by (name, symptom) (ALERTS{alertname="DynakvNodeSick", alertstate="firing"})
        exp_samples:
          - {labels: '{name="bad", symptom="slow disk"}', value: 1}
      - eval_time: 15s
        expr: count by (name, symptom) (ALERTS{alertname="DynakvNodeSick", alertstate="firing"})
        exp_samples: []

  - name: DynakvCorruptFile
    interval: 1m
    input_series:
      - {series: 'dynakv_corrupt_file{instance="bad", file="000012.sst"}', values: _ 1x3 stale}
    promql_expr_test:
      - eval_time: 3m
        expr: count by (instance, file) (ALERTS{alertname="DynakvCorruptFile", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="bad", file="000012.sst"}', value: 1}
      - eval_time: 7m
        expr: count by (instance) (ALERTS{alertname="DynakvCorruptFile", alertstate="firing"})
        exp_samples: []

  - name: DynakvForgotWrites
    interval: 1m
    input_series:
      # Each event is in minute 120.
      - {series: 'dynakv_rollbacks_found_total{instance="seen"}', values: 0x119 1x120}
      - {series: 'dynakv_start_time_seconds{instance="seen"}', values: 0x240}
      - {series: 'dynakv_rollbacks_found_total{instance="new-series"}', values: _x120 1x120}
      - {series: 'dynakv_start_time_seconds{instance="new-series"}', values: _x120 7200x120}
      - {series: 'dynakv_rollbacks_found_total{instance="long-outage"}', values: 0x9 _x110 1x120}
      - {series: 'dynakv_start_time_seconds{instance="long-outage"}', values: 0x9 _x110 7200x120}
      # The counter has the same value before and after the restart.
      - {series: 'dynakv_rollbacks_found_total{instance="again"}', values: 1x240}
      - {series: 'dynakv_start_time_seconds{instance="again"}', values: 0x119 7200x120}
      - {series: 'dynakv_rollbacks_found_total{instance="no-start-time"}', values: _x120 1x120}
      - {series: 'dynakv_rollbacks_found_total{instance="ok-restart"}', values: 0x240}
      - {series: 'dynakv_start_time_seconds{instance="ok-restart"}', values: 0x119 7200x120}
      - {series: 'dynakv_rollbacks_found_total{instance="ok-scrape-gap"}', values: 1x59 _x30 1x150}
      - {series: 'dynakv_start_time_seconds{instance="ok-scrape-gap"}', values: 0x59 _x30 0x150}
    promql_expr_test:
      - eval_time: 110m
        expr: count by (instance) (ALERTS{alertname="DynakvForgotWrites", alertstate="firing"})
        exp_samples: []
      - eval_time: 135m
        expr: count by (instance) (ALERTS{alertname="DynakvForgotWrites", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="seen"}', value: 1}
          - {labels: '{instance="new-series"}', value: 1}
          - {labels: '{instance="long-outage"}', value: 1}
          - {labels: '{instance="again"}', value: 1}
          - {labels: '{instance="no-start-time"}', value: 1}
      - eval_time: 190m
        expr: count by (instance) (ALERTS{alertname="DynakvForgotWrites", alertstate="firing"})
        exp_samples: []

  - name: DynakvClocksApart
    interval: 1m
    input_series:
      - {series: 'dynakv_clock_skew_seconds{instance="apart"}', values: 0.5x10}
      - {series: 'dynakv_clock_skew_seconds{instance="ok"}', values: 0.3x10}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvClocksApart", alertstate="firing"})
        exp_samples: []
      - eval_time: 6m
        expr: count by (instance) (ALERTS{alertname="DynakvClocksApart", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="apart"}', value: 1}

  - name: DynakvCertificateExpires
    interval: 1m
    input_series:
      # Two weeks and five minutes after the start of the test.
      - {series: 'dynakv_certificate_expiry_seconds{instance="soon"}', values: 1209900x10}
      - {series: 'dynakv_certificate_expiry_seconds{instance="ok-renewed"}', values: 1209900 31536000x10}
      - {series: 'dynakv_certificate_expiry_seconds{instance="ok-without-tls"}', values: 0x10}
    promql_expr_test:
      - eval_time: 4m
        expr: count by (instance) (ALERTS{alertname="DynakvCertificateExpires", alertstate="firing"})
        exp_samples: []
      - eval_time: 6m
        expr: count by (instance) (ALERTS{alertname="DynakvCertificateExpires", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="soon"}', value: 1}

  - name: DynakvConnectionsRefused
    interval: 1m
    input_series:
      - {series: 'dynakv_resource_shortages_total{instance="short"}', values: 0 0 5x20}
      - {series: 'dynakv_resource_shortages_total{instance="ok"}', values: 5x20}
    promql_expr_test:
      - eval_time: 3m
        expr: count by (instance) (ALERTS{alertname="DynakvConnectionsRefused", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="short"}', value: 1}
      - eval_time: 15m
        expr: count by (instance) (ALERTS{alertname="DynakvConnectionsRefused", alertstate="firing"})
        exp_samples: []

  - name: DynakvDeletesWait
    interval: 4m
    input_series:
      - {series: 'dynakv_tombstones_blocked{instance="blocked"}', values: 4x400}
      - {series: 'dynakv_tombstones_blocked{instance="ok"}', values: 4x100 0x300}
    promql_expr_test:
      - eval_time: 23h
        expr: count by (instance) (ALERTS{alertname="DynakvDeletesWait", alertstate="firing"})
        exp_samples: []
      - eval_time: 25h
        expr: count by (instance) (ALERTS{alertname="DynakvDeletesWait", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="blocked"}', value: 1}

  - name: DynakvReapingFallsBehind
    interval: 4m
    input_series:
      - {series: 'dynakv_reap_pass_seconds{instance="behind"}', values: 0+240x60}
      - {series: 'dynakv_reap_pass_seconds{instance="ok"}', values: 600x60}
    promql_expr_test:
      - eval_time: 100m
        expr: count by (instance) (ALERTS{alertname="DynakvReapingFallsBehind", alertstate="firing"})
        exp_samples: []
      - eval_time: 3h
        expr: count by (instance) (ALERTS{alertname="DynakvReapingFallsBehind", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="behind"}', value: 1}

  - name: DynakvBackupOld
    interval: 4m
    input_series:
      - {series: 'dynakv_last_backup_time_seconds{job="stale", instance="a"}', values: 3600x450}
      - {series: 'dynakv_last_backup_time_seconds{job="never", instance="a"}', values: 0x450}
      - {series: 'dynakv_last_backup_time_seconds{job="ok", instance="ok"}', values: 3600x380 90000x70}
      - {series: 'dynakv_last_backup_time_seconds{job="ok", instance="ok-was-down"}', values: 3600x450}
    promql_expr_test:
      - eval_time: 25h30m
        expr: count by (job) (ALERTS{alertname="DynakvBackupOld", alertstate="firing"})
        exp_samples: []
      - eval_time: 28h
        expr: count by (job) (ALERTS{alertname="DynakvBackupOld", alertstate="firing"})
        exp_samples:
          - {labels: '{job="never"}', value: 1}
          - {labels: '{job="stale"}', value: 1}

  - name: DynakvSiblingsGrow
    interval: 1m
    input_series:
      - {series: 'dynakv_bucket_keys_with_siblings{instance="growing", bucket="b"}', values: 200+5x300}
      - {series: 'dynakv_slots_uncounted{instance="growing"}', values: 0x300}
      - {series: 'dynakv_bucket_keys_with_siblings{instance="ok-steady", bucket="b"}', values: 5000x300}
      - {series: 'dynakv_slots_uncounted{instance="ok-steady"}', values: 0x300}
      - {series: 'dynakv_bucket_keys_with_siblings{instance="ok-burst", bucket="b"}', values: 0x70 5000x230}
      - {series: 'dynakv_slots_uncounted{instance="ok-burst"}', values: 0x300}
      - {series: 'dynakv_bucket_keys_with_siblings{instance="ok-few", bucket="b"}', values: 0+0.3x300}
      - {series: 'dynakv_slots_uncounted{instance="ok-few"}', values: 0x300}
      - {series: 'dynakv_bucket_keys_with_siblings{instance="ok-counting", bucket="b"}', values: 200+5x300}
      - {series: 'dynakv_slots_uncounted{instance="ok-counting"}', values: 16000-50x300}
    promql_expr_test:
      - eval_time: 170m
        expr: count by (instance) (ALERTS{alertname="DynakvSiblingsGrow", alertstate="firing"})
        exp_samples: []
      - eval_time: 195m
        expr: count by (instance) (ALERTS{alertname="DynakvSiblingsGrow", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="growing"}', value: 1}

  - name: DynakvStrongSlotsWait
    interval: 1m
    input_series:
      - {series: 'dynakv_strong_slots_to_copy{instance="stuck"}', values: 500x60}
      - {series: 'dynakv_strong_slots_to_copy{instance="ok-copying"}', values: 9000-20x60}
      - {series: 'dynakv_strong_slots_to_copy{instance="ok-done"}', values: 0x60}
    promql_expr_test:
      - eval_time: 10m
        expr: count by (instance) (ALERTS{alertname="DynakvStrongSlotsWait", alertstate="firing"})
        exp_samples: []
      - eval_time: 40m
        expr: count by (instance) (ALERTS{alertname="DynakvStrongSlotsWait", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}

  - name: DynakvProposersCompete
    interval: 1m
    input_series:
      - {series: 'dynakv_strong_ballots_lost_total{instance="competing"}', values: 0+300x60}
      - {series: 'dynakv_strong_ballots_lost_total{instance="ok-failover"}', values: 0x10 5000x50}
      - {series: 'dynakv_strong_ballots_lost_total{instance="ok-rarely"}', values: 0+2x60}
    promql_expr_test:
      - eval_time: 8m
        expr: count by (instance) (ALERTS{alertname="DynakvProposersCompete", alertstate="firing"})
        exp_samples: []
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="DynakvProposersCompete", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="competing"}', value: 1}

  - name: DynakvDatabaseWithoutQuorum
    interval: 1m
    input_series:
      - {series: 'dynakv_database_has_quorum{instance="bad"}', values: 0x30}
      - {series: 'dynakv_database_has_quorum{instance="ok"}', values: 1 0 1x30}
    promql_expr_test:
      - eval_time: 0m
        expr: count by (instance) (ALERTS{alertname="DynakvDatabaseWithoutQuorum", alertstate="firing"})
        exp_samples: []
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="DynakvDatabaseWithoutQuorum", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="bad"}', value: 1}

  - name: DynakvOwnerLags
    interval: 1m
    input_series:
      - {series: 'dynakv_database_lagging{instance="bad"}', values: 1x30}
      - {series: 'dynakv_database_lagging{instance="ok"}', values: 1x5 0x30}
    promql_expr_test:
      - eval_time: 0m
        expr: count by (instance) (ALERTS{alertname="DynakvOwnerLags", alertstate="firing"})
        exp_samples: []
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="DynakvOwnerLags", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="bad"}', value: 1}

  - name: DynakvRedisCommandsFail
    interval: 1m
    input_series:
      - {series: 'dynakv_resp_outage_errors_total{instance="bad"}', values: 0+100x30}
      - {series: 'dynakv_resp_outage_errors_total{instance="ok"}', values: 0+1x30}
      - {series: 'dynakv_resp_commands_total{instance="bad"}', values: 0+1000x30}
      - {series: 'dynakv_resp_commands_total{instance="ok"}', values: 0+1000x30}
    promql_expr_test:
      - eval_time: 0m
        expr: count by (instance) (ALERTS{alertname="DynakvRedisCommandsFail", alertstate="firing"})
        exp_samples: []
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="DynakvRedisCommandsFail", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="bad"}', value: 1}

  - name: DynakvRedisClientsEvicted
    interval: 1m
    input_series:
      - {series: 'dynakv_resp_connections_evicted_total{instance="bad"}', values: 0+1x30}
      - {series: 'dynakv_resp_connections_evicted_total{instance="ok"}', values: 5x30}
    promql_expr_test:
      - eval_time: 0m
        expr: count by (instance) (ALERTS{alertname="DynakvRedisClientsEvicted", alertstate="firing"})
        exp_samples: []
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="DynakvRedisClientsEvicted", alertstate="firing"})
        exp_samples:
          - {labels: '{instance="bad"}', value: 1}
