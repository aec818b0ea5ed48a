apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: portcullis}
spec:
  # All core nodes but one. Each has its own StatefulSet, and maxUnavailable does not count one whose pod is missing.
  minAvailable: 2
  selector:
    matchLabels: {app.kubernetes.io/name: portcullis, app.kubernetes.io/component: node}
    # An offline port would use up the budget, and block every drain.
    matchExpressions: [{key: portcullis/role, operator: NotIn, values: [port]}]
