# Prometheus alert rules for nodes that are scraped as job "dynakv".
# Test them with: promtool test rules deploy/alerts_test.yml
groups:
  - name: dynakv
    rules:
      - alert: DynakvNodeDown
        expr: up{job="dynakv"} == 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: Other nodes accept its writes. If it is permanently lost, see `dynakv cluster change --dead`.

      # A full disk has its own alert.
      - alert: DynakvNotReady
        expr: dynakv_ready == 0 unless dynakv_disk_full == 1
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} is running but not accepting writes"
          description: /health/ready gives the reason.

      - alert: DynakvMembersMissing
        expr: sum by (instance) (dynakv_members{state=~"suspect|dead"}) > 0
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} members as suspect or down"
          description: "`dynakv status` names them, and shows how many slots lack replicas."

      - alert: DynakvRequestsFail
        expr: |
          sum by (instance) (rate(dynakv_requests_total{outcome=~"quorum_.*|storage|disk_full|overloaded"}[5m]))
            / sum by (instance) (rate(dynakv_requests_total[5m])) > 0.01
        for: 5m
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests to {{ $labels.instance }} are failing"
          description: The label `outcome` of dynakv_requests_total names the errors.

      - alert: DynakvSlow
        expr: |
          histogram_quantile(0.99, sum by (instance, le) (rate(dynakv_request_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        annotations:
          summary: "The p99 latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "`dynakv explain get KEY` shows what a request waits for."

      - alert: DynakvHintsStay
        expr: dynakv_hints_pending > 0 and increase(dynakv_hints_delivered_total[30m]) == 0
        for: 30m
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} pending hints and is delivering none"
          description: The target node of the hints is down.

      - alert: DynakvDiskLow
        expr: |
          dynakv_disk_free_bytes / dynakv_disk_total_bytes < 0.1
            or (dynakv_disk_free_bytes / dynakv_disk_total_bytes and dynakv_disk_low == 1)
        for: 5m
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanizePercentage }} free"
          description: The node refuses puts when only its reserve is left. Delete data, free space, or add nodes.

      - alert: DynakvDiskFull
        expr: dynakv_disk_full == 1 or increase(dynakv_disk_full_retries_total[5m]) > 0
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: The node refuses puts, and accepts them again as soon as space is freed.

      - alert: DynakvCorruptFile
        expr: dynakv_corrupt_file == 1
        annotations:
          summary: "The file db/{{ $labels.file }} of {{ $labels.instance }} is corrupt"
          description: Check the disk, stop the node, move its data directory away, and start it again to copy its data from the other owners.

      # A node finds a rollback just after it starts, usually before the first scrape, so increase()
      # alone sees no change. The last line covers releases that do not export their start time.
      - alert: DynakvForgotWrites
        expr: |
          increase(dynakv_rollbacks_found_total[1h]) > 0
            or (dynakv_rollbacks_found_total > 0 and time() - dynakv_start_time_seconds < 3600)
            or (dynakv_rollbacks_found_total > 0 unless dynakv_rollbacks_found_total offset 1h unless dynakv_start_time_seconds)
        annotations:
          summary: "{{ $labels.instance }} restarted without some writes that it had acknowledged"
          description: It recovers from the other nodes. Check for a restored backup, or a disk that loses synced data.

      - alert: DynakvNodeSick
        expr: max by (job, name, symptom) (dynakv_sick_node) == 1
        for: 2m
        annotations:
          summary: "Node {{ $labels.name }} is sick: {{ $labels.symptom }}"
          description: Requests avoid the node, so a second fault can make keys unavailable. `dynakv status` names the remedy.

      - alert: DynakvClocksApart
        expr: dynakv_clock_skew_seconds > 0.4
        for: 5m
        annotations:
          summary: "The clocks of {{ $labels.instance }} and another member are {{ $value }} s apart"
          description: TTLs follow the majority of the clocks, but in `lww` buckets the clock that is ahead wins. `dynakv status` names a clock that is far off. Run NTP on all machines.

      - alert: DynakvCertificateExpires
        expr: dynakv_certificate_expiry_seconds > 0 and dynakv_certificate_expiry_seconds - time() < 14 * 86400
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or one of its CAs, expires in less than two weeks"
          description: "`dynakv --tls DIR doctor` names the certificate. Nodes load renewed files without a restart."

      - alert: DynakvConnectionsRefused
        expr: increase(dynakv_resource_shortages_total[10m]) > 0
        annotations:
          summary: "{{ $labels.instance }} could not accept or open connections"
          description: It ran out of file descriptors, or reached its connection limit. The log says which.

      - alert: DynakvDeletesWait
        expr: dynakv_tombstones_blocked > 0
        for: 1d
        annotations:
          summary: "{{ $labels.instance }} cannot remove {{ $value }} tombstones"
          description: "`dynakv explain tombstone KEY` names the member that blocks their removal."

      # While reaping keeps up, a pass takes seconds, or minutes over many values with a TTL.
      - alert: DynakvReapingFallsBehind
        expr: dynakv_reap_pass_seconds > 3600
        for: 1h
        annotations:
          summary: "{{ $labels.instance }} removes tombstones more slowly than they come"
          description: "A pass over its tombstones takes {{ $value | humanizeDuration }}."

      # For a daily backup. A node that was down misses the report, so the newest time counts. A
      # cluster that was never backed up has the time 0, and alerts too.
      - alert: DynakvBackupOld
        expr: time() - max by (job) (dynakv_last_backup_time_seconds) > 25 * 3600
        for: 1h
        annotations:
          summary: "No backup of {{ $labels.job }} that began in the last 26 hours is complete"
          description: "`dynakv backups list PLACE` shows the backups. Run `dynakv backup --to PLACE`."

      # The comparison needs an old sample from a node that had finished counting after its start.
      - alert: DynakvSiblingsGrow
        expr: >-
          dynakv_bucket_keys_with_siblings > 100
          and dynakv_bucket_keys_with_siblings > 1.1 * dynakv_bucket_keys_with_siblings offset 1h
          and on (instance) dynakv_slots_uncounted offset 1h == 0
        for: 2h
        annotations:
          summary: "Bucket {{ $labels.bucket }} has {{ $value }} keys with siblings, and more every hour"
          description: "`dynakv scan --siblings --bucket NAME` lists them. Read before writing, and merge."

      - alert: DynakvStrongSlotsWait
        expr: |
          dynakv_strong_slots_to_copy > 0 and delta(dynakv_strong_slots_to_copy[15m]) >= 0
            unless increase(dynakv_recovered_records_total[15m]) > 0
        for: 15m
        annotations:
          summary: "{{ $labels.instance }} makes no progress in copying {{ $value }} slots of strong buckets"
          description: Until it has them, it does not count towards their majority. Start the other owners.

      - alert: DynakvProposersCompete
        expr: rate(dynakv_strong_ballots_lost_total[5m]) > 1
        for: 10m
        annotations:
          summary: "{{ $labels.instance }} keeps losing ballots of strong partitions"
          description: Nodes disagree about which owners are reachable. Check the network between them.

      - alert: DynakvDatabaseWithoutQuorum
        expr: dynakv_database_has_quorum == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the owners of {{ $labels.bucket }}"
          description: It closes the Redis connections of that database. `dynakv status` names the owners.

      - alert: DynakvOwnerLags
        expr: dynakv_database_lagging == 1 or dynakv_strong_partitions_behind > 0
        for: 15m
        annotations:
          summary: "{{ $labels.instance }} has missed strong writes, and has not caught up"
          description: Keep the other owners running. Check its disk and its network.

      - alert: DynakvRedisCommandsFail
        expr: rate(dynakv_resp_outage_errors_total[5m]) > 0.01 * rate(dynakv_resp_commands_total[5m])
        for: 5m
        annotations:
          summary: "More than 1 % of the Redis commands at {{ $labels.instance }} get TRYAGAIN or INDOUBT"
          description: A quorum is missing, a disk is full, or the node is overloaded. See `dynakv status`.

      - alert: DynakvRedisClientsEvicted
        expr: increase(dynakv_resp_connections_evicted_total[10m]) > 0
        annotations:
          summary: "{{ $labels.instance }} has closed Redis connections to free memory"
          description: Clients do not read their replies or messages, or send too much at once.
