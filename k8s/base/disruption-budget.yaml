apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: portcullis}
spec:
  # One also of five voters, so that a failure during a drain is borne.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node}
