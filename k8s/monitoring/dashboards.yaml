# The dashboards; `k8s/generate` writes Grafana's JSON of them. A panel is `title: [unit, query, ...]`.
# Every metric is narrowed to the cluster and the nodes that are chosen at the top, and lines are named by their labels.
# `p99(histogram) by (labels)` is a quantile, `per_s(counter) by (labels)` a summed rate. A unit `now UNIT` shows one number.
overview:
  Ready nodes: [now short, sum(portcullis_ready)]
  Groups without a leader: [now short, sum(1 - max by (group) (portcullis_group_has_leader))]
  30-day availability (objective 99.99 %):
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_failed:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  30-day latency compliance (objective 99 %):
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_slow:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  Alerts: [short, 'count by (alertname) (ALERTS{alertstate="firing"})']
  Ready: [short, portcullis_ready or up]
  Queries: [reqps, 'per_s(portcullis_calls_total{call=~"inspect|screen"}) by (outcome)']
  Query latency:
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
  Failures tolerated: [short, max by (group) (portcullis_cluster_failures_tolerated)]
  Missing replicas: [short, min by (group) (portcullis_cluster_replicas_missing)]
  Health conditions: [short, sum by (ailment) (portcullis_node_ailing)]
  Maximum replica staleness (objective 60 s): [s, max by (instance) (portcullis_group_copy_age_seconds)]
  All calls: [reqps, per_s(portcullis_calls_total) by (call)]
  Call latency: [s, p99(portcullis_call_seconds) by (call)]
  Nodes by version: [short, 'count by (version, region) (portcullis_node_info)']
  Time to certificate expiry: [s, (portcullis_certificate_expiry_timestamp_seconds > 0) - time()]

port:
  Queries by node port:
    - reqps
    - sum by (port) (portcullis_node_info * on (instance) group_left () per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance))
  Disconnected: [short, portcullis_island_alone]
  Ready for island mode: [short, portcullis_island_ready]
  Queries: [reqps, 'per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance, outcome)']
  Query latency:
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
  Replica staleness: [s, max by (instance) (portcullis_group_copy_age_seconds)]
  Spooled events: [short, portcullis_island_spooled]
  Late hits per hour: [short, 'increase(portcullis_late_hits_total[1h])']

group:
  Leaders: [short, portcullis_group_leader == 1]
  Nodes with a leader: [short, sum by (group) (portcullis_group_has_leader)]
  Entries applied: [ops, 'max by (group) (rate(portcullis_group_applied_entries_total[$__rate_interval]))']
  Replication lag: [short, portcullis_group_lag_entries]
  Batch apply latency: [s, p99(portcullis_group_apply_seconds) by (group)]
  Pending proposals: [short, sum by (group) (portcullis_group_proposals)]
  Pending reads: [short, sum by (group) (portcullis_group_reads)]
  Outbox: [short, sum by (group) (portcullis_group_outbox_messages)]
  Peer calls: [reqps, 'per_s(portcullis_peer_calls_total{outcome="ok"}) by (call)']
  Failed peer calls: [reqps, 'per_s(portcullis_peer_calls_total{outcome="failed"}) by (instance)']

storage:
  Resource utilisation: [percentunit, portcullis_resource_used / (portcullis_resource_limit > 0)]
  Disk: [bytes, 'portcullis_resource_used{resource="disk"}']
  Memory: [bytes, 'portcullis_resource_used{resource="memory"}']
  Sync latency: [s, p50(portcullis_log_sync_seconds) by (instance), p99(portcullis_log_sync_seconds) by (instance)]
  Syncs: [ops, per_s(portcullis_log_syncs_total) by (instance)]
  Sync queue: [short, portcullis_log_sync_queue]
  Backup age: [s, time() - (portcullis_backup_timestamp_seconds > 0)]
  Base backup age: [s, time() - (portcullis_backup_base_timestamp_seconds > 0)]
  Backup write rate: [Bps, per_s(portcullis_backup_written_bytes_total) by (instance)]
  Backup failures per hour: [short, 'increase(portcullis_backup_failures_total[1h])']

search:
  Records in the index: [short, sum by (instance) (portcullis_index_records)]
  Records indexed: [ops, per_s(portcullis_index_records_total) by (instance)]
  Entries not indexed: [short, portcullis_index_lag_entries]
  Changes matched without the index: [short, portcullis_index_pending_records]
  Searches waiting for CPU: [short, portcullis_searches_waiting]
  Pending look-backs: [short, portcullis_looks_back_waiting]

gate:
  Requests in flight: [short, sum by (priority) (portcullis_admission_in_service)]
  Queued requests: [short, sum by (priority) (portcullis_admission_waiting)]
  Concurrency limit: [short, portcullis_admission_places]
  Low-priority request delay: [s, portcullis_admission_pause_seconds]
  Throttled requests: [reqps, 'per_s(portcullis_admission_refused_total) by (priority, why)']
  Denied: [reqps, per_s(portcullis_denied_total) by (code)]
  Log-ons: [reqps, 'per_s(portcullis_calls_total{call="session_log_on"}) by (outcome)']
  Daily quotas exhausted since startup: [short, sum by (way) (portcullis_budgets_spent_total)]
  Queued password checks: [short, portcullis_passwords_waiting]

audit:
  Events: [ops, per_s(portcullis_audit_events_total) by (instance)]
  Audit commit latency:
    - s
    - p50(portcullis_audit_release_seconds) by (instance)
    - p99(portcullis_audit_release_seconds) by (instance)
  Queued events: [short, portcullis_audit_queue]
  Events diverted to another group: [ops, per_s(portcullis_audit_diverted_total) by (instance)]
  Signed leaves: [short, portcullis_audit_published_leaves]
  Leaves awaiting cosignature: [short, portcullis_audit_published_leaves - portcullis_audit_witnessed_leaves]
  Checkpoint failures: [ops, per_s(portcullis_audit_publish_failures_total) by (reason)]
