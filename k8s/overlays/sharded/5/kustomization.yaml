apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../base/node]
nameSuffix: "-5"
labels: [{pairs: {portcullis/node: "5"}, includeSelectors: true}, {pairs: {portcullis/joins: "true"}}]
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: node-5}
  - target: {kind: CronJob}
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/volumes/0/persistentVolumeClaim/claimName, value: backup-node-5-0}
