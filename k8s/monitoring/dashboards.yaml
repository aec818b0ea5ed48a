# The dashboards; `k8s/generate` writes Grafana's JSON of them. A panel is `title: [description, unit, query, ...]`.
# Every metric is narrowed to the cluster and the nodes that are chosen at the top, and lines are named by their labels.
# `p99(histogram) by (labels)` is a quantile, `per_s(counter) by (labels)` a summed rate. A unit `now UNIT` shows one number.
overview:
  Ready nodes:
    - Nodes that serve, and whose groups all have a leader.
    - now short
    - sum(portcullis_ready)
  Groups without a leader:
    - Groups in which no node knows a leader. Writes to them wait.
    - now short
    - sum(1 - max by (group) (portcullis_group_has_leader))
  30-day availability (objective 99.99 %):
    - Inspections and screens that neither failed nor were NOT CHECKED through a fault of the cluster or a partner.
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_failed:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  30-day latency compliance (objective 99 %):
    - Inspections and screens that took at most 150 ms in the node.
    - now percentunit
    - 1 - sum_over_time(job:portcullis_questions_slow:rate5m[30d]) / sum_over_time(job:portcullis_questions:rate5m[30d])
  Alerts:
    - Alerts that are firing. Each has a runbook.
    - short
    - count by (alertname) (ALERTS{alertstate="firing"})
  Ready:
    - 1 while a node is ready; 0 while it is not, or cannot be scraped.
    - short
    - portcullis_ready or up
  Queries:
    - Inspections and screens by outcome. NOT CHECKED is `ok` here; see the lanes dashboard.
    - reqps
    - per_s(portcullis_calls_total{call=~"inspect|screen"}) by (outcome)
  Query latency:
    - Median and 99th percentile in the node, including the audit write.
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (call)
  Failures tolerated:
    - Further voters that each group can lose; -1 without a quorum.
    - short
    - max by (group) (portcullis_cluster_failures_tolerated)
  Missing replicas:
    - Voters that a group should have and that do not work.
    - short
    - min by (group) (portcullis_cluster_replicas_missing)
  Health conditions:
    - Nodes that are degraded, by condition.
    - short
    - sum by (ailment) (portcullis_node_ailing)
  Maximum replica staleness (objective 60 s):
    - How old each node's oldest replica or mirror may be; -1 if it was never up to date.
    - s
    - max by (instance) (portcullis_group_copy_age_seconds)
  All calls:
    - Every call of the API, by name.
    - reqps
    - per_s(portcullis_calls_total) by (call)
  Call latency:
    - 99th percentile of each call. Calls that wait for changes are slow by design.
    - s
    - p99(portcullis_call_seconds) by (call)
  Nodes by version:
    - More than one version means that an upgrade is unfinished.
    - short
    - count by (version, region) (portcullis_node_info)
  Time to certificate expiry:
    - Time until each node's certificate expires.
    - s
    - (portcullis_certificate_expiry_timestamp_seconds > 0) - time()
  Portals, authorities and list refreshes:
    - Places in the core where each part runs. With 1, the loss of one machine stops it.
    - short
    - max by (kind) (portcullis_parts_running)

lanes:
  Verdicts:
    - Final verdicts of inspections, one for a party. `ask-again` is NOT CHECKED.
    - ops
    - per_s(portcullis_verdicts_total{state!="wait"}) by (state)
  Inspections by port:
    - Final verdicts at the 20 busiest ports, whichever node gave them.
    - ops
    - topk(20, per_s(portcullis_verdicts_total{state!="wait"}) by (port))
  NOT CHECKED by port:
    - The share of final verdicts in the last 15 minutes, for any cause.
    - percentunit
    - sum by (port) (rate(portcullis_verdicts_total{state="ask-again"}[15m])) / sum by (port) (rate(portcullis_verdicts_total{state!="wait"}[15m]))
  Partial answers:
    - Verdicts that lack a check, by the most serious one. `input` and `permission` are no faults of the cluster.
    - ops
    - per_s(portcullis_partial_answers_total) by (state, missing)
  Decisions:
    - What officers recorded, one for a traveller.
    - ops
    - per_s(portcullis_decisions_total) by (disposition)
  Sign-ins:
    - '`refused` is the user''s mistake or a limit; `failed` is a fault of the cluster.'
    - ops
    - per_s(portcullis_sign_ins_total) by (outcome)
  Unsuccessful sign-ins by port:
    - In the last hour. A port is `other` until a call from it has succeeded on that node.
    - short
    - sum by (port) (increase(portcullis_sign_ins_total{outcome!="ok"}[1h]))
  Checks in the portal:
    - '`unanswered` checks got no verdict from any node; `rejected` ones had bad input or no permission.'
    - ops
    - per_s(portcullis_portal_lane_checks_total) by (outcome)
  Portal responses:
    - Responses by area and class of status.
    - reqps
    - per_s(portcullis_portal_requests_total) by (area, status)
  Portal latency:
    - 99th percentile of the time until a response's headers. Requests that wait for partners or changes are slow by design.
    - s
    - p99(portcullis_portal_request_seconds) by (area)
  Portal connections:
    - Open connections of each portal, which accepts 4,096.
    - short
    - sum by (instance) (portcullis_portal_connections)

partners:
  Partner failures at lanes:
    - Inspections that a partner did not check completely. None of them gets GO.
    - ops
    - per_s(portcullis_partner_failures_total) by (partner, status)
  Partner failures by port:
    - The same, by the officer's port.
    - ops
    - per_s(portcullis_partner_failures_total) by (port)
  Queries:
    - Federated queries and face comparisons that gateways handled.
    - ops
    - per_s(portcullis_gateway_queries_total) by (interface)
  Failed queries:
    - Queries that timed out, failed or met an open circuit.
    - ops
    - per_s(portcullis_gateway_query_failures_total) by (interface)
  Mean wait for a partner:
    - An open circuit fails at once, and so lowers the mean.
    - s
    - per_s(portcullis_gateway_query_seconds_total) by (interface) / per_s(portcullis_gateway_queries_total) by (interface)
  Failing interfaces:
    - 1 while an interface's work is being retried.
    - short
    - max by (interface) (portcullis_gateway_failing)
  Items received:
    - Items and manifests that were taken, including duplicates.
    - ops
    - per_s(portcullis_gateway_received_total) by (interface)
  Items sent:
    - Items and boarding results that were delivered.
    - ops
    - per_s(portcullis_gateway_sent_total) by (interface)
  Feed lag:
    - Age of the oldest change that a partner has not received.
    - s
    - max by (interface) (portcullis_gateway_lag_seconds)
  Dead letters:
    - Refused items that wait to be replayed or discarded. A feed stops at 1,000.
    - short
    - max by (interface) (portcullis_gateway_dead_letters)
  Manifest rescreening lag:
    - How far expected travellers are behind new lookouts.
    - s
    - max by (instance) (portcullis_manifests_lag_seconds)
  Unreadable manifests per hour:
    - Carriers' messages whose travellers may not have been screened.
    - short
    - sum by (instance) (increase(portcullis_manifests_quarantined_total[1h]))

data:
  Lists that need attention:
    - Sources that are stale, have a held import or a failed refresh, or changed much in the last day.
    - short
    - max by (state) (portcullis_sources)
  Self-test failed:
    - 1 while a node gives no GO because its self-test failed.
    - short
    - portcullis_self_test_failed
  Time since a complete self-test:
    - Since the start of the last pass that tested every record and missed none.
    - s
    - time() - max by (instance) (portcullis_self_test_verified_timestamp_seconds > 0)
  Self-test failures:
    - 'Since the node started: a record was missed, or differs from other nodes'' copies.'
    - short
    - sum by (instance, cause) (portcullis_self_test_failures_total)
  Revocation lists:
    - Issuing states by the state of their revocation list. Without a current one, chips are undetermined.
    - short
    - max by (revocation) (portcullis_trust_states)
  Trust store unreadable:
    - 1 while a node cannot read the trust store, and so calls no chip valid.
    - short
    - portcullis_trust_unreadable
  Chips and seals:
    - Checks of documents' chips and seals, by result.
    - ops
    - per_s(portcullis_scan_checks_total) by (kind, result)
  Dead nodes:
    - Members that have been silent for the grace period.
    - short
    - max by (job) (portcullis_repair_dead_nodes)
  Automatic repairs:
    - Actions of the directory's leader since it started.
    - short
    - sum by (action) (portcullis_repair_actions_total)
  Rebuilt stores:
    - Damaged states, mirrors and indexes that a node has rebuilt since it started.
    - short
    - sum by (instance, store) (portcullis_store_repairs_total)
  Pending retention work:
    - Purges and key destructions that are not finished.
    - short
    - portcullis_retention_pending
  Retention failures per hour:
    - Steps that failed and will be retried, usually because a records group is down.
    - short
    - sum by (instance) (increase(portcullis_retention_failures_total[1h]))

port:
  Queries by node port:
    - Inspections and screens by the port where the node runs. The lanes dashboard has the officers' ports.
    - reqps
    - sum by (port) (portcullis_node_info * on (instance) group_left () per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance))
  Disconnected:
    - 1 while a node with spools cannot reach a quorum.
    - short
    - portcullis_island_alone
  Ready for island mode:
    - 1 while a node could work offline; always 0 without spools.
    - short
    - portcullis_island_ready
  Queries:
    - Inspections and screens of each node, by outcome.
    - reqps
    - per_s(portcullis_calls_total{call=~"inspect|screen"}) by (instance, outcome)
  Query latency:
    - Median and 99th percentile of each node, including the audit write.
    - s
    - p50(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
    - p99(portcullis_call_seconds{call=~"inspect|screen"}) by (instance)
  Replica staleness:
    - How old each node's oldest replica or mirror may be. Newer lookouts may be missing.
    - s
    - max by (instance) (portcullis_group_copy_age_seconds)
  Spooled events:
    - Audit events that were written offline and are not uploaded yet.
    - short
    - portcullis_island_spooled
  Late hits per hour:
    - Findings that lanes missed during an outage. Each needs a supervisor.
    - short
    - increase(portcullis_late_hits_total[1h])

group:
  Leaders:
    - The node that leads each group.
    - short
    - portcullis_group_leader == 1
  Nodes with a leader:
    - Nodes that have heard from the group's leader within 5 s.
    - short
    - sum by (group) (portcullis_group_has_leader)
  Entries applied:
    - Log entries that the fastest replica of each group applies.
    - ops
    - max by (group) (rate(portcullis_group_applied_entries_total[$__rate_interval]))
  Replication lag:
    - Entries that are committed and not yet applied on a node.
    - short
    - portcullis_group_lag_entries
  Batch apply latency:
    - 99th percentile of the time to apply one batch of entries.
    - s
    - p99(portcullis_group_apply_seconds) by (group)
  Pending proposals:
    - Writes that wait for their group to commit them.
    - short
    - sum by (group) (portcullis_group_proposals)
  Pending reads:
    - Linearizable reads that wait for the leader's confirmation.
    - short
    - sum by (group) (portcullis_group_reads)
  Outbox:
    - Messages that wait for delivery to other groups.
    - short
    - sum by (group) (portcullis_group_outbox_messages)
  Peer calls:
    - Successful calls between nodes, by kind.
    - reqps
    - per_s(portcullis_peer_calls_total{outcome="ok"}) by (call)
  Failed peer calls:
    - Calls to other nodes that failed, by the calling node.
    - reqps
    - per_s(portcullis_peer_calls_total{outcome="failed"}) by (instance)

storage:
  Resource utilisation:
    - Used share of disk, memory and file descriptors. The alert fires above 85 %.
    - percentunit
    - portcullis_resource_used / (portcullis_resource_limit > 0)
  Disk:
    - Used space on the volume of the data directory.
    - bytes
    - portcullis_resource_used{resource="disk"}
  Memory:
    - Memory in use on each node.
    - bytes
    - portcullis_resource_used{resource="memory"}
  Sync latency:
    - Median and 99th percentile of one sync of the log. Every write waits for one.
    - s
    - p50(portcullis_log_sync_seconds) by (instance)
    - p99(portcullis_log_sync_seconds) by (instance)
  Syncs:
    - Syncs of the log. One sync can cover many writes.
    - ops
    - per_s(portcullis_log_syncs_total) by (instance)
  Sync queue:
    - Appends and votes that wait for a sync.
    - short
    - portcullis_log_sync_queue
  Backup age:
    - How much a restore from this node's backup would lose.
    - s
    - time() - (portcullis_backup_timestamp_seconds > 0)
  Base backup age:
    - Time since the latest backup of the state began.
    - s
    - time() - (portcullis_backup_base_timestamp_seconds > 0)
  Backup write rate:
    - Bytes written into backups.
    - Bps
    - per_s(portcullis_backup_written_bytes_total) by (instance)
  Backup failures per hour:
    - Backup attempts that failed in the last hour.
    - short
    - increase(portcullis_backup_failures_total[1h])

search:
  Records in the index:
    - Records in each node's search indexes.
    - short
    - sum by (instance) (portcullis_index_records)
  Records indexed:
    - Records written to the search index.
    - ops
    - per_s(portcullis_index_records_total) by (instance)
  Entries not indexed:
    - Log entries that are applied and not indexed. Queries stay complete, but slow down.
    - short
    - portcullis_index_lag_entries
  Changes matched without the index:
    - Unindexed changes that the last query scanned.
    - short
    - portcullis_index_pending_records
  Searches waiting for CPU:
    - A lasting queue means that the node is short of CPU.
    - short
    - portcullis_searches_waiting
  Pending look-backs:
    - New lookouts that wait to be compared with earlier queries.
    - short
    - portcullis_looks_back_waiting
  Record index behind:
    - 1 while the index of names and narratives is catching up, merging or failing.
    - short
    - portcullis_record_index_behind
  Notices lost per hour:
    - Notices that did not reach a lookout's creator, and failed look-backs.
    - short
    - sum by (instance) (increase(portcullis_notices_lost_total[1h]))

gate:
  Requests in flight:
    - Requests that hold a concurrency permit, by priority.
    - short
    - sum by (priority) (portcullis_admission_in_service)
  Queued requests:
    - Requests that wait for a permit, by priority.
    - short
    - sum by (priority) (portcullis_admission_waiting)
  Concurrency limit:
    - The current limit for queries, reads and batches.
    - short
    - portcullis_admission_places
  Low-priority request delay:
    - The pause between subject queries, reads or batch rows that protects the lanes.
    - s
    - portcullis_admission_pause_seconds
  Throttled requests:
    - Requests refused with a retry delay. `place` means overload; `rate` a caller that sends too much.
    - reqps
    - per_s(portcullis_admission_refused_total) by (priority, why)
  Denied:
    - Requests that access control denied, by rule.
    - reqps
    - per_s(portcullis_denied_total) by (code)
  Log-ons:
    - Calls that start a session with a password or certificate, by outcome. The lanes dashboard has all sign-ins.
    - reqps
    - per_s(portcullis_calls_total{call="session_log_on"}) by (outcome)
  Daily quotas exhausted since startup:
    - Users and agencies that reached a daily record quota.
    - short
    - sum by (way) (portcullis_budgets_spent_total)
  Queued password checks:
    - Passwords that wait to be hashed.
    - short
    - portcullis_passwords_waiting
  Denials lost per hour:
    - Denials that did not count against their account.
    - short
    - sum by (instance) (increase(portcullis_denials_lost_total[1h]))

audit:
  Events:
    - Audit events of answers that were made durable.
    - ops
    - per_s(portcullis_audit_events_total) by (instance)
  Audit commit latency:
    - Median and 99th percentile of an answer's wait for its audit event.
    - s
    - p50(portcullis_audit_release_seconds) by (instance)
    - p99(portcullis_audit_release_seconds) by (instance)
  Queued events:
    - Events that wait for the audit log. At 8,192 requests are refused.
    - short
    - portcullis_audit_queue
  Events diverted to another group:
    - Events that this node's own audit group could not take.
    - ops
    - per_s(portcullis_audit_diverted_total) by (instance)
  Signed leaves:
    - Events covered by the latest signed checkpoint.
    - short
    - portcullis_audit_published_leaves
  Leaves awaiting cosignature:
    - Signed events that witnesses have not cosigned.
    - short
    - portcullis_audit_published_leaves - portcullis_audit_witnessed_leaves
  Checkpoint failures:
    - Checkpoints that were not signed or cosigned, by reason.
    - ops
    - per_s(portcullis_audit_publish_failures_total) by (reason)
