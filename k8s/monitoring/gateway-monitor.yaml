apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: gateway}
spec:
  namespaceSelector: {matchNames: [portcullis-gateway]}
  selector:
    matchLabels: {app.kubernetes.io/component: gateway}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      # The rules treat a job that begins with `portcullis` as a cluster.
      relabelings: [{targetLabel: job, replacement: gateway-portcullis}]
