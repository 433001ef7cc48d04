# Three nodes with TLS; see docs/operations/deployment.md for certificates and scaling.
apiVersion: v1
kind: Service
metadata:
  name: dynakv
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: dynakv}
  ports:
    - {name: dynakv, port: 7400}
    - {name: http, port: 7480}
---
# For clients of the Redis protocol and the HTTP API; it balances over the ready nodes.
# These clients verify the Service's name, so each node's certificate must list it.
apiVersion: v1
kind: Service
metadata:
  name: dynakv-clients
spec:
  selector: {app: dynakv}
  ports:
    - {name: resp, port: 6379}
    - {name: http, port: 7480}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dynakv
spec:
  maxUnavailable: 1
  # A pod that is not ready may need a restart to become so.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: dynakv}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dynakv
spec:
  serviceName: dynakv
  replicas: 3
  # No pod of a new cluster is ready until all initial members have connected.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod while another is down. deploy/restart.sh waits instead.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: dynakv}
  template:
    metadata:
      labels: {app: dynakv}
    spec:
      # On shutdown, a node first replicates the writes that only it holds.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        # Otherwise each start would change the group and mode of every file.
        fsGroupChangePolicy: OnRootMismatch
      # Pods on one machine would fail together. On a laptop, delete this setting.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: dynakv}
      containers:
        - name: dynakv
          image: dynakv
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Used by `serve` and by commands run with `kubectl exec`.
            - {name: DYNAKV_TLS, value: /tls}
          args:
            - serve
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/dynakv/data
            - --listen=0.0.0.0:7400
            - --advertise=$(POD_NAME).dynakv:7400
            - --http=0.0.0.0:7480
            - --http-api
            - --resp=0.0.0.0:6379
            # Sentinel clients verify this name.
            - --resp-advertise=$(POD_NAME).dynakv.$(POD_NAMESPACE).svc:6379
            - --log-format=json
            # The rest of the container's limit is for the page cache and for long commands.
            - --memory=1GiB
            - --member=dynakv-0=dynakv-0.dynakv:7400
            - --member=dynakv-1=dynakv-1.dynakv:7400
            - --member=dynakv-2=dynakv-2.dynakv:7400
          ports:
            - {name: dynakv, containerPort: 7400}
            - {name: http, containerPort: 7480}
            - {name: resp, containerPort: 6379}
          # The port requires a client certificate, which an httpGet probe cannot present.
          # A full node stays in the clients' Service, through which they must delete data.
          readinessProbe:
            periodSeconds: 5
            timeoutSeconds: 3
            exec:
              command: [sh, -c, 'cd $DYNAKV_TLS && curl -fsS --cacert ca.crt --cert tls.crt
                --key tls.key "https://$POD_NAME:7480/health/ready?allow=full"']
          # A large volume can take minutes to open after a crash.
          startupProbe:
            periodSeconds: 2
            failureThreshold: 900
            timeoutSeconds: 5
            exec: &live
              command: [sh, -c, 'cd $DYNAKV_TLS && curl -fsS --cacert ca.crt --cert tls.crt
                --key tls.key https://$POD_NAME:7480/health/live']
          livenessProbe:
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            exec: *live
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/dynakv}
            # Only this pod's own files are mounted. They are mounted one by one: a mounted
            # directory would become empty when a Secret changes. Renewal needs a rolling restart.
            - {name: tls, readOnly: true, mountPath: /tls/ca.crt, subPathExpr: $(POD_NAME)/ca.crt}
            - {name: tls, readOnly: true, mountPath: /tls/tls.crt, subPathExpr: $(POD_NAME)/tls.crt}
            - {name: tls, readOnly: true, mountPath: /tls/tls.key, subPathExpr: $(POD_NAME)/tls.key}
      volumes:
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: dynakv-0
                  items:
                    - {key: ca.crt, path: dynakv-0/ca.crt}
                    - {key: tls.crt, path: dynakv-0/tls.crt}
                    - {key: tls.key, path: dynakv-0/tls.key}
              - secret:
                  name: dynakv-1
                  items:
                    - {key: ca.crt, path: dynakv-1/ca.crt}
                    - {key: tls.crt, path: dynakv-1/tls.crt}
                    - {key: tls.key, path: dynakv-1/tls.key}
              - secret:
                  name: dynakv-2
                  items:
                    - {key: ca.crt, path: dynakv-2/ca.crt}
                    - {key: tls.crt, path: dynakv-2/tls.crt}
                    - {key: tls.key, path: dynakv-2/tls.key}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
