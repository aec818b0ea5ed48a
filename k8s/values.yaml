# The defaults are the overlay one-region; each other overlay has a values.yaml. See docs/operate/kubernetes.md#helm.
image:
  repository: registry.example/portcullis
  tag: 0.1.1

# Never reuse an id. A node may have a `region` and a `zone`, and the node of a port has its code as `port`.
nodes: [{id: 1}, {id: 2}, {id: 3}]

# The ids of the nodes that found the cluster, and of those that join it. Set them with --set, and upgrade without them once the
# nodes are members: a node that lost its volume would otherwise start again under its old id, without its votes.
firstStart:
  found: []
  join: []

node:
  # One node for each machine, spread over the zones.
  spread: true
  # In MiB; 0 leaves it to the node.
  storageMemory: 1024
  resources:
    requests: {cpu: "4", memory: 8Gi}
    limits: {cpu: "4", memory: 8Gi}
  extraArgs: []

# `class` is a storage class; empty for the default. Kubernetes cannot change the volumes of an existing node.
volumes:
  data: {size: 100Gi, class: ""}
  backup: {size: 300Gi, class: ""}
  spool-a: {size: 10Gi, class: ""}
  spool-b: {size: 10Gi, class: ""}

# The addresses of the lanes that may reach the nodes of ports.
lanes:
  cidrs: []

# Backups and the audit archive in S3, and the store's addresses. Needs the secret `s3` and the config map `s3-ca`.
s3:
  enabled: false
  cidrs: []

# Needs the Prometheus operator.
monitoring:
  enabled: true

# Each runs in a namespace of its own, such as portcullis-portal, so that it cannot mount the root key.
portal:
  enabled: false
  replicas: 2
  publicUrl: ""
gateway:
  enabled: false
  replicas: 2

# While `from` names backups, jobs restore the nodes' volumes and no node runs. Needs the config map `restore-plan`.
restore:
  from: []
  # A volume claim with backups that all jobs can mount, at /old.
  claim: ""
