# A cluster of 3 to 12 nodes and its controller; see docs/operations/scaling.md.
#
# Neither the DynaKVCluster nor the StatefulSet states a count, so applying this again keeps it.
apiVersion: scaling.dynakv.internal/v1
kind: DynaKVCluster
metadata:
  name: dynakv
  namespace: dynakv
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: dynakv
  namespace: dynakv
data:
  node.toml: |
    data_dir = "/var/lib/dynakv/data"
    listen = "0.0.0.0:7400"
    http = "0.0.0.0:7480"
    http_api = true
    resp = "0.0.0.0:6379"
    log_format = "json"
    allow_spares = true
    # The rest of the container's limit is for the page cache and for long commands.
    memory = "1GiB"

    [members]
    dynakv-0 = "dynakv-0.dynakv.dynakv.svc:7400"
    dynakv-1 = "dynakv-1.dynakv.dynakv.svc:7400"
    dynakv-2 = "dynakv-2.dynakv.dynakv.svc:7400"
---
apiVersion: v1
kind: Service
metadata:
  name: dynakv
  namespace: dynakv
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
  namespace: dynakv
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
  namespace: dynakv
spec:
  # The controller sets minAvailable, and a selector for the members. A selector here would conflict
  # with that in a server-side apply.
  # A pod that is not ready may need a restart to become so.
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dynakv
  namespace: dynakv
spec:
  serviceName: dynakv
  # No pod of a new cluster is ready until all initial members have connected.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod while another is down. deploy/restart.sh waits instead.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # The volume of a stopped node holds its snapshots, and any data that it could not hand over.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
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
            # Used by `serve` and by commands run with `kubectl exec`.
            - {name: DYNAKV_TLS, value: /tls}
          args:
            - serve
            - --name=$(POD_NAME)
            - --config=/etc/dynakv/node.toml
            - --advertise=$(POD_NAME).dynakv.dynakv.svc:7400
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
            - {name: config, readOnly: true, mountPath: /etc/dynakv}
            # Only this pod's own files are mounted. They are mounted one by one: a mounted
            # directory would become empty when a Secret changes. Renewal needs a rolling restart.
            - {name: tls, readOnly: true, mountPath: /tls/ca.crt, subPath: ca.crt}
            - {name: tls, readOnly: true, mountPath: /tls/tls.crt, subPathExpr: $(POD_NAME).crt}
            - {name: tls, readOnly: true, mountPath: /tls/tls.key, subPathExpr: $(POD_NAME).key}
      volumes:
        - name: tls
          secret: {secretName: dynakv-nodes, defaultMode: 0440}
        - name: config
          configMap: {name: dynakv}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: dynakv-controller
  namespace: dynakv
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: dynakv-controller
  namespace: dynakv
rules:
  - apiGroups: [scaling.dynakv.internal]
    resources: [dynakvclusters]
    resourceNames: [dynakv]
    verbs: [get]
  - apiGroups: [scaling.dynakv.internal]
    resources: [dynakvclusters/status]
    resourceNames: [dynakv]
    verbs: [patch]
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [dynakv]
    verbs: [get, patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    resourceNames: [dynakv]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  # Not those of the initial members.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames: [data-dynakv-3, data-dynakv-4, data-dynakv-5, data-dynakv-6, data-dynakv-7,
      data-dynakv-8, data-dynakv-9, data-dynakv-10, data-dynakv-11]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: dynakv-controller
  namespace: dynakv
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: dynakv-controller}
subjects:
  - {kind: ServiceAccount, name: dynakv-controller}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dynakv-controller
  namespace: dynakv
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: dynakv-controller}
  template:
    metadata:
      labels: {app: dynakv-controller}
    spec:
      serviceAccountName: dynakv-controller
      securityContext: {runAsNonRoot: true, runAsUser: 7400, runAsGroup: 7400, fsGroup: 7400}
      containers:
        - name: controller
          image: dynakv
          env:
            - {name: DYNAKV_TLS, value: /tls}
          args:
            - controller
            - --at=dynakv-0.dynakv.dynakv.svc:7400,dynakv-1.dynakv.dynakv.svc:7400,dynakv-2.dynakv.dynakv.svc:7400
            - --cooldown=120
          resources:
            requests: {cpu: 50m, memory: 256Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: tls, readOnly: true, mountPath: /tls}
      volumes:
        - name: tls
          secret: {secretName: dynakv-controller, defaultMode: 0440}
