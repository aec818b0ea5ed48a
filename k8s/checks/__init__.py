"""The parts of k8s/check."""
