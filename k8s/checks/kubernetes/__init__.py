"""The Helm guide on a real kubelet; k8s/check-kubernetes runs it."""
