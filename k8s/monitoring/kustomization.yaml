# Needs the Prometheus operator. Grafana's sidecar finds the dashboards by their label.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [service-monitor.yaml, gateway-monitor.yaml, portal-monitor.yaml, prometheus-rule.yaml]
configMapGenerator:
  - name: portcullis-dashboards
    options:
      disableNameSuffixHash: true
      labels: {grafana_dashboard: "1"}
    files:
      - portcullis-overview.json=dashboards/overview.json
      - portcullis-lanes.json=dashboards/lanes.json
      - portcullis-partners.json=dashboards/partners.json
      - portcullis-data.json=dashboards/data.json
      - portcullis-port.json=dashboards/port.json
      - portcullis-group.json=dashboards/group.json
      - portcullis-storage.json=dashboards/storage.json
      - portcullis-search.json=dashboards/search.json
      - portcullis-gate.json=dashboards/gate.json
      - portcullis-audit.json=dashboards/audit.json
