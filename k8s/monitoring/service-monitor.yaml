apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: portcullis}
spec:
  # The headless service, which has the nodes that are not ready, too.
  selector:
    matchLabels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: peers}
  jobLabel: app.kubernetes.io/name
  endpoints:
    - port: http
      path: /metrics
      interval: 15s
      relabelings:
        # A pod keeps its name, and not its address.
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
