# Three nodes on one machine. docs/operate/install.md#docker-compose fills the volumes with `init` and `join`.
name: portcullis

x-portcullis: &portcullis
  image: ${PORTCULLIS_IMAGE:-portcullis:0.1.1}
  # The image is on no registry, so one of this name would be someone else's.
  pull_policy: never
  entrypoint: [portcullis]
  working_dir: /var/lib/portcullis
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *portcullis
  command: [serve]
  restart: unless-stopped
  stop_grace_period: 60s
  # The portal keeps uploads there.
  shm_size: 256m

services:
  # Every node also runs a portal, an authority and a list refresh. Only this portal is published.
  node-1:
    <<: *node
    hostname: node-1
    volumes: ["node-1:/var/lib/portcullis", "backups:/var/backups/portcullis"]
    ports: ["127.0.0.1:7003:7003"]
  node-2:
    <<: *node
    hostname: node-2
    volumes: ["node-2:/var/lib/portcullis", "backups:/var/backups/portcullis"]
  node-3:
    <<: *node
    hostname: node-3
    volumes: ["node-3:/var/lib/portcullis", "backups:/var/backups/portcullis"]
  # Runs a command as one of the first administrators.
  cli:
    <<: *portcullis
    profiles: [cli]
    volumes: ["node-1:/var/lib/portcullis"]

volumes:
  node-1:
  node-2:
  node-3:
  backups:
