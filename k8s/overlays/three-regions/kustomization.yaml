# Five voters, two and two and one, so that any region may be lost. One Kubernetes spans the regions: put in their names.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: portcullis
resources: [../../base, "4", "5", ../../monitoring]
components: [../../first-start]
images: [{name: portcullis, newName: registry.example/portcullis, newTag: 0.1.1}]
patches:
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (1,4)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/region: east}}
      - {op: replace, path: /spec/template/metadata/annotations/portcullis~1region, value: east}
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (2,5)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/region: west}}
      - {op: replace, path: /spec/template/metadata/annotations/portcullis~1region, value: west}
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (3)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/region: central}}
      - {op: replace, path: /spec/template/metadata/annotations/portcullis~1region, value: central}
  - target: {kind: PodDisruptionBudget}
    patch: |
      - {op: replace, path: /spec/minAvailable, value: 4}
