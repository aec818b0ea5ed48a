apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: portal}
spec:
  namespaceSelector: {matchNames: [portcullis-portal]}
  selector:
    matchLabels: {app.kubernetes.io/component: portal}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      # The rules treat a job that begins with `portcullis` as a cluster.
      relabelings: [{targetLabel: job, replacement: portal-portcullis}]
