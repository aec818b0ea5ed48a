# Six core nodes in three zones, and a port. Nodes 1 to 3 found the cluster. Put in the names of the zones.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: portcullis
resources: [../../base, "4", "5", "6", "7", lanes.yaml, ../../monitoring]
components:
  - ../../first-start
  - ../../first-start/join
  - ../../s3
images: [{name: portcullis, newName: registry.example/portcullis, newTag: 0.1.1}]
patches:
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (1,4)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/zone: zone-a}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --zone=zone-a}
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (2,5)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/zone: zone-b}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --zone=zone-b}
  - target: {kind: StatefulSet, labelSelector: "portcullis/node in (3,6)"}
    patch: |
      - {op: add, path: /spec/template/spec/nodeSelector, value: {topology.kubernetes.io/zone: zone-c}}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --zone=zone-c}
  - target: {kind: PodDisruptionBudget}
    patch: |
      - {op: replace, path: /spec/minAvailable, value: 5}
  # Clients reach no port. In a running cluster, label the core pods first: see README.md.
  - target: {kind: Service, name: portcullis}
    patch: |
      - {op: add, path: /spec/selector/portcullis~1role, value: core}
