# Optional: scales by the nodes' CPU use, which needs a metrics server.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: dynakv
  namespace: dynakv
spec:
  scaleTargetRef: {apiVersion: scaling.dynakv.internal/v1, kind: DynaKVCluster, name: dynakv}
  minReplicas: 3
  maxReplicas: 12
  metrics:
    - type: Resource
      resource:
        name: cpu
        # A move needs spare capacity.
        target: {type: Utilization, averageUtilization: 60}
  # Each change copies data, so short peaks and lulls should cause none.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 300
      policies: [{type: Pods, value: 3, periodSeconds: 600}]
    scaleDown:
      stabilizationWindowSeconds: 3600
      policies: [{type: Pods, value: 1, periodSeconds: 1800}]
