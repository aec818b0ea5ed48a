# Three nodes and what they share. Each node is a StatefulSet of its own: its id goes to no other node, its key is its alone, and
# it has a place. None of that is so of the ordinals of one set.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [namespace.yaml, services.yaml, disruption-budget.yaml, network-policy.yaml, "1", "2", "3"]
