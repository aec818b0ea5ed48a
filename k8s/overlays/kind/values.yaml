# This overlay as values of the Helm chart.
image: {repository: portcullis}
node:
  spread: false
  storageMemory: 0
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {cpu: "2", memory: 1Gi}
volumes:
  data: {size: 5Gi}
  backup: {size: 5Gi}
monitoring: {enabled: false}
