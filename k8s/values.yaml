# See docs/operate/kubernetes.md. The defaults are the overlay one-region; each other overlay has a values.yaml.
image:
  repository: registry.example/portcullis
  tag: 0.1.1

# At least two, each as USER or "USER=Full Name", with USER in lower case. With them, the controller founds the cluster and runs it,
# so keep them in every upgrade. Without them, you create the secrets and found the cluster by hand (README.md).
administrators: []

# The options of `portcullis init`. They apply only to the founding. An empty one has the default of `init`.
init:
  # border or screening
  profile: border
  # ID or "ID=Name"
  agency: ""
  # The ports of entry at which the administrators work, such as ["2404"].
  ports: []
  controls: false
  # Each a list of "DATE" or "USER=DATE".
  investigationCompleted: []
  coursePassed: []
  smallTeam: true
  # The content of the file for --founders.
  founders: {}
  recordsGroups: 2

controller:
  # On with `administrators`. Set it to adopt a release that was installed without them.
  # enabled: true
  # For an adopted release: an account with cluster-administration, as {user: NAME, agency: CBP, port: "2404"}.
  account: {}
  # Where the network policy lets it reach the API server. No `cidrs` means any address.
  apiServer:
    cidrs: []
    ports: [443, 6443, 8443]

# Never reuse an id. A node may have a `region` and a `zone`, and the node of a port has its code as `port`,
# and any other ports that it serves as `servesPorts`.
# The controller puts a node's `addresses` (IP addresses or DNS names) into its certificate.
nodes: [{id: 1}, {id: 2}, {id: 3}]
# With the controller, an upgrade deletes a node that is missing from `nodes` only if its id is listed here.
removed: []

# Without the controller: the ids of the nodes that found the cluster, and of those that join it. Set them with --set, and upgrade
# without them once the nodes are members: a node that lost its volume would otherwise start again under its old id, without its votes.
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
  port: 443

# An outside CA: the secret with ca.pem, revoked.pem, and NAME.pem and NAME.key for each node-ID and user-ADMINISTRATOR,
# user-cluster-controller, user-list-refresh, portal-main and portal-gateway. Replace its content to renew them.
# Remove the administrators' keys from it after the founding.
certificates:
  secret: ""

# A Kubernetes KMS v2 plugin that protects the root key. The nodes, the controller and the jobs get it.
keyService:
  # Such as /run/kms/plugin.sock.
  socket: ""
  # The plugin as a sidecar container, which gets the socket's folder mounted.
  container: {}
  # Or the volume with the socket's folder, such as {hostPath: {path: /run/kms}}.
  volume: {}
  # The key service that the sidecar calls.
  cidrs: []
  port: 443

singleSignOn:
  # The entries of the providers file (docs/operate/portal.md).
  providers: []
  # A secret with the files that the entries name, in the portal's namespace. The one of that name in the release's namespace needs
  # only the accounts files and the CAs.
  secret: ""
  # The file in that secret with the providers' CAs, if they are not public ones.
  caFile: ""
  # The providers' addresses.
  cidrs: []
  port: 443

# Needs the Prometheus operator. With `administrators`, its objects are left out of a cluster that lacks it.
monitoring:
  enabled: true

# These three run in namespaces of their own, such as portcullis-portal, so that they cannot mount the root key.
portal:
  # On with `administrators`.
  # enabled: true
  replicas: 2
  # With `administrators`, https://localhost:8443 by default.
  publicUrl: ""
  # A TLS secret in the portal's namespace. The controller puts a self-signed certificate into `https` if that is missing.
  httpsSecret: https
  # ClusterIP, NodePort or LoadBalancer
  serviceType: ClusterIP
  # On with the controller. Needs an image of version 0.1.1 or later.
  # metrics: true
gateway:
  enabled: false
  replicas: 2
# Downloads and imports the sources that have a URL. Needs the controller.
refresh:
  # On with `administrators`.
  # enabled: true
  schedule: 17 * * * *
  # The publishers' addresses. No `cidrs` means any address that is not link-local.
  cidrs: []
  ports: [443]

# While `from` names backups, jobs restore the nodes' volumes and no core node runs. They need the config map `restore-plan`.
restore:
  from: []
  # A volume claim with backups that all jobs can mount, at /old.
  claim: ""
  # With a reason, the job `restore-plan` prints a plan, and nothing is restored yet.
  reason: ""
  # Further flags of `portcullis-node restore plan`, such as --until=TIME.
  planArgs: []
  # The ids to restore. By default the lowest of a core node with the controller, and all core nodes without it.
  nodes: []
