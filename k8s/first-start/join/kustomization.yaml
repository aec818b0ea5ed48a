# The first start of the nodes that `portcullis cluster rebalance --add` takes in. Remove it afterwards, like its parent.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, labelSelector: portcullis/joins}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--join=node-1-0.peers.$(NAMESPACE).svc.cluster.local:7000"}
