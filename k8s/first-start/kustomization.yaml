# What founds a cluster. Take it out of the overlay after the ceremony: with it a node whose volume was lost would begin anew under its
# old number, as a voter that has forgotten its votes. Without it that node refuses to start.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, labelSelector: "!portcullis/joins"}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --cluster-id=$(CLUSTER)}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --initial-members=$(MEMBERS)}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --records-groups=2}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --founding-file=/founding/digest}
      - {op: add, path: /spec/template/spec/containers/0/envFrom/-, value: {configMapRef: {name: founding}}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: founding, mountPath: /founding, readOnly: true}}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: founding, configMap: {name: founding}}}
