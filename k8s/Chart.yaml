# This folder is also a Helm chart. Its templates read the manifests beside them, so each object is written once.
apiVersion: v2
name: portcullis
description: A Portcullis cluster, with its portal, gateway and monitoring
version: 0.1.1
appVersion: 0.1.1
