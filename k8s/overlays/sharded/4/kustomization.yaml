apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../base/node]
nameSuffix: "-4"
labels: [{pairs: {portcullis/node: "4"}, includeSelectors: true}, {pairs: {portcullis/joins: "true"}}]
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: node-4}
  - target: {kind: CronJob}
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/volumes/0/persistentVolumeClaim/claimName, value: backup-node-4-0}
