# The dashboards; `k8s/generate` writes Grafana's JSON of them. A panel is `title: [unit, query, ...]`.
# Every metric is narrowed to the cluster and the nodes that are chosen at the top, and lines are named by their labels.
# `p99(histogram) by (labels)` is a quantile, `per_s(counter) by (labels)` a summed rate. A unit `now UNIT` shows one number.
overview:
  Nodes that are ready: [now short, sum(portcullis_ready)]
  Groups without a leader: [now short, sum(1 - max by (group) (portcullis_group_has_leader))]
  Answered in 30 days (objective 99.99 %):
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_failed:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  In time in 30 days (objective 99 %):
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_slow:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  Alerts: [short, 'count by (alertname) (ALERTS{alertstate="firing"})']
  Ready: [short, portcullis_ready or up]
  Questions: [reqps, 'per_s(portcullis_calls_total{call=~"inspect|screen"}) by (outcome)']
  Time of a question:
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
  Ailments: [short, sum by (ailment) (portcullis_node_ailing)]
  Oldest copy (objective 60 s): [s, max by (instance) (portcullis_group_copy_age_seconds)]
  All calls: [reqps, per_s(portcullis_calls_total) by (call)]
  Time of all calls: [s, p99(portcullis_call_seconds) by (call)]
  Nodes by version: [short, 'count by (version, region) (portcullis_node_info)']
  Certificates end in: [s, (portcullis_certificate_expiry_timestamp_seconds > 0) - time()]

port:
  Questions by the port of the node:
    - reqps
    - sum by (port) (portcullis_node_info * on (instance) group_left () per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance))
  Cut off: [short, portcullis_island_alone]
  Could answer alone: [short, portcullis_island_ready]
  Questions: [reqps, 'per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance, outcome)']
  Time of a question:
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
  Age of the copy: [s, max by (instance) (portcullis_group_copy_age_seconds)]
  Events in the spools: [short, portcullis_island_spooled]
  Late hits in an hour: [short, 'increase(portcullis_late_hits_total[1h])']

group:
  Leaders: [short, portcullis_group_leader == 1]
  Nodes that hear a leader: [short, sum by (group) (portcullis_group_has_leader)]
  Entries applied: [ops, 'max by (group) (rate(portcullis_group_applied_entries_total[$__rate_interval]))']
  Entries behind: [short, portcullis_group_lag_entries]
  Time to apply a batch: [s, p99(portcullis_group_apply_seconds) by (group)]
  Proposals that wait: [short, sum by (group) (portcullis_group_proposals)]
  Reads that wait: [short, sum by (group) (portcullis_group_reads)]
  Outbox: [short, sum by (group) (portcullis_group_outbox_messages)]
  Calls to peers: [reqps, 'per_s(portcullis_peer_calls_total{outcome="ok"}) by (call)']
  Calls to peers that failed: [reqps, 'per_s(portcullis_peer_calls_total{outcome="failed"}) by (instance)']

storage:
  Share that is used: [percentunit, portcullis_resource_used / (portcullis_resource_limit > 0)]
  Disk: [bytes, 'portcullis_resource_used{resource="disk"}']
  Memory: [bytes, 'portcullis_resource_used{resource="memory"}']
  Time of a sync: [s, p50(portcullis_log_sync_seconds) by (instance), p99(portcullis_log_sync_seconds) by (instance)]
  Syncs: [ops, per_s(portcullis_log_syncs_total) by (instance)]
  Waiting for a sync: [short, portcullis_log_sync_queue]
  Age of the backup: [s, time() - (portcullis_backup_timestamp_seconds > 0)]
  Age of its base: [s, time() - (portcullis_backup_base_timestamp_seconds > 0)]
  Written to the backup: [Bps, per_s(portcullis_backup_written_bytes_total) by (instance)]
  Backups that failed in an hour: [short, 'increase(portcullis_backup_failures_total[1h])']

search:
  Records in the index: [short, sum by (instance) (portcullis_index_records)]
  Records indexed: [ops, per_s(portcullis_index_records_total) by (instance)]
  Entries not indexed: [short, portcullis_index_lag_entries]
  Changes matched without the index: [short, portcullis_index_pending_records]
  Searches that wait for a processor: [short, portcullis_searches_waiting]
  Lookouts still to look back: [short, portcullis_looks_back_waiting]

gate:
  In service: [short, sum by (priority) (portcullis_admission_in_service)]
  Waiting for a place: [short, sum by (priority) (portcullis_admission_waiting)]
  Places: [short, portcullis_admission_places]
  Pause of those who can wait: [s, portcullis_admission_pause_seconds]
  Told to come later: [reqps, 'per_s(portcullis_admission_refused_total) by (priority, why)']
  Denied: [reqps, per_s(portcullis_denied_total) by (code)]
  Log-ons: [reqps, 'per_s(portcullis_calls_total{call="session_log_on"}) by (outcome)']
  Budgets spent since the start: [short, sum by (way) (portcullis_budgets_spent_total)]
  Passwords that wait: [short, portcullis_passwords_waiting]

audit:
  Events: [ops, per_s(portcullis_audit_events_total) by (instance)]
  Wait of an answer for its event:
    - s
    - p50(portcullis_audit_release_seconds) by (instance)
    - p99(portcullis_audit_release_seconds) by (instance)
  Events that wait: [short, portcullis_audit_queue]
  Events that another group took: [ops, per_s(portcullis_audit_diverted_total) by (instance)]
  Leaves that are signed: [short, portcullis_audit_published_leaves]
  Signed and not cosigned: [short, portcullis_audit_published_leaves - portcullis_audit_witnessed_leaves]
  Checkpoints that failed: [ops, per_s(portcullis_audit_publish_failures_total) by (reason)]
