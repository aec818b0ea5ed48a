apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../node]
nameSuffix: "-1"
labels: [{pairs: {portcullis/node: "1"}, includeSelectors: true}]
patches:
  - target: {kind: StatefulSet}
    patch: |
      - {op: replace, path: /spec/template/spec/volumes/0/secret/secretName, value: node-1}
  - target: {kind: CronJob}
    patch: |
      - {op: replace, path: /spec/jobTemplate/spec/template/spec/volumes/0/persistentVolumeClaim/claimName, value: backup-node-1-0}
