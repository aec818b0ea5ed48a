# Recording and alert rules, as a plain rule file of Prometheus. `k8s/generate` makes the operator's resource of it.
# A cluster is a job whose name begins with `portcullis`. `critical` is worth waking somebody; `warning` waits for the day.
# Thresholds that are no objective are first guesses: change them when you know your load.
groups:
  - name: portcullis-objectives
    rules:
      # A question is one of a lane or a desk. One that is refused for the caller's own sake was answered.
      # NOT CHECKED is a failure, unless it is due to the input or to a caller who may not ask partners.
      - record: job:portcullis_questions:rate5m
        expr: sum by (job) (rate(portcullis_calls_total{call=~"inspect|screen"}[5m]))
      - record: job:portcullis_questions_failed:rate5m
        expr: |
          sum by (job) (
            rate(portcullis_calls_total{call=~"inspect|screen",
              outcome=~"unavailable|audit-unavailable|audit-split|island-closed|outcome-unknown|deadline|busy|internal"}[5m])
            or rate(portcullis_partial_answers_total{state="ask-again", missing=~"lookouts|documents|history|partners"}[5m]))
          or 0 * job:portcullis_questions:rate5m
      - record: job:portcullis_questions_slow:rate5m
        expr: |
          sum by (job) (rate(portcullis_call_seconds_count{call=~"inspect|screen"}[5m]))
          - sum by (job) (rate(portcullis_call_seconds_bucket{call=~"inspect|screen", le="0.15"}[5m]))

      # At 14.4 times the allowed share an hour spends 2 % of 30 days' budget; at 6 times six hours spend 5 %.
      # The short window ends the alert soon after its cause.
      - alert: PortcullisQuestionsFail
        expr: |
          sum_over_time(job:portcullis_questions_failed:rate5m[1h]) / sum_over_time(job:portcullis_questions:rate5m[1h]) > 14.4 * 0.0001
          and job:portcullis_questions_failed:rate5m / job:portcullis_questions:rate5m > 14.4 * 0.0001
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of queries in the last hour failed or were NOT CHECKED; the objective is at most 0.01 %."
          runbook: docs/operate/runbooks.md#portcullisquestionsfail
      - alert: PortcullisQuestionsFail
        expr: |
          sum_over_time(job:portcullis_questions_failed:rate5m[6h]) / sum_over_time(job:portcullis_questions:rate5m[6h]) > 6 * 0.0001
          and sum_over_time(job:portcullis_questions_failed:rate5m[30m]) / sum_over_time(job:portcullis_questions:rate5m[30m]) > 6 * 0.0001
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of queries in the last six hours failed or were NOT CHECKED; the objective is at most 0.01 %."
          runbook: docs/operate/runbooks.md#portcullisquestionsfail
      - alert: PortcullisQuestionsSlow
        expr: |
          sum_over_time(job:portcullis_questions_slow:rate5m[1h]) / sum_over_time(job:portcullis_questions:rate5m[1h]) > 14.4 * 0.01
          and job:portcullis_questions_slow:rate5m / job:portcullis_questions:rate5m > 14.4 * 0.01
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of queries in the last hour were slow; the objective is at most 1 %."
          runbook: docs/operate/runbooks.md#portcullisquestionsslow
      - alert: PortcullisQuestionsSlow
        expr: |
          sum_over_time(job:portcullis_questions_slow:rate5m[6h]) / sum_over_time(job:portcullis_questions:rate5m[6h]) > 6 * 0.01
          and sum_over_time(job:portcullis_questions_slow:rate5m[30m]) / sum_over_time(job:portcullis_questions:rate5m[30m]) > 6 * 0.01
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of queries in the last six hours were slow; the objective is at most 1 %."
          runbook: docs/operate/runbooks.md#portcullisquestionsslow
      - alert: PortcullisCopyOld
        expr: max by (job, instance) (portcullis_group_copy_age_seconds > 60 or portcullis_group_copy_age_seconds < 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a replica or mirror that may be more than a minute stale."
          runbook: docs/operate/runbooks.md#portculliscopyold

  # Each of these needs several events, so that one bad inspection at a quiet port wakes nobody.
  - name: portcullis-lanes
    rules:
      - alert: PortcullisLanesNotChecked
        expr: |
          sum by (job, port) (rate(portcullis_verdicts_total{state="ask-again"}[15m]))
            / sum by (job, port) (rate(portcullis_verdicts_total{state!="wait"}[15m])) > 0.25
          and sum by (job, port) (increase(portcullis_verdicts_total{state="ask-again"}[15m])) >= 5
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the verdicts at port {{ $labels.port }} are NOT CHECKED."
          runbook: docs/operate/runbooks.md#portcullislanesnotchecked
      # An offline port asks no partner, and raises PortcullisIsland.
      - alert: PortcullisPartnerFailing
        expr: |
          sum by (job, partner) (increase(portcullis_partner_failures_total{status!="offline"}[5m])) >= 3
          > on (job) group_left () 0.1 * sum by (job) (increase(portcullis_verdicts_total{state!="wait"}[5m]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Partner {{ $labels.partner }} fails to check more than a tenth of the inspections, so they get no GO."
          runbook: docs/operate/runbooks.md#portcullispartnerfailing
      - alert: PortcullisDecisionsFail
        expr: |
          sum by (job) (increase(portcullis_calls_total{call=~"decide|dispose",
            outcome=~"unavailable|audit-unavailable|audit-split|island-closed|outcome-unknown|deadline|busy|internal"}[5m])) >= 3
          > 0.05 * sum by (job) (increase(portcullis_calls_total{call=~"decide|dispose"}[5m]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "More than 5 % of officers' decisions are not recorded."
          runbook: docs/operate/runbooks.md#portcullisdecisionsfail
      - alert: PortcullisSignInsFail
        expr: |
          sum by (job) (increase(portcullis_sign_ins_total{outcome="failed"}[10m])) >= 3
          > 0.25 * sum by (job) (increase(portcullis_sign_ins_total{outcome!="refused"}[10m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than a quarter of sign-ins fail through a fault of the cluster."
          runbook: docs/operate/runbooks.md#portcullissigninsfail

  - name: portcullis-cluster
    rules:
      - alert: PortcullisNoLeader
        expr: max by (job, group) (portcullis_group_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} has no leader."
          runbook: docs/operate/runbooks.md#portcullisnoleader
      # Every core node judges every group. The best view counts, since a node may be cut off from some others.
      - alert: PortcullisUnderReplicated
        expr: min by (job, group) (portcullis_cluster_replicas_missing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} lacks {{ $value }} of its replicas."
          runbook: docs/operate/runbooks.md#portcullisunderreplicated
      # It waits for longer than a restart, or than the default grace period before a repair.
      - alert: PortcullisNoFailureTolerated
        expr: max by (job, group) (portcullis_cluster_failures_tolerated) <= 0
        for: 20m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} cannot survive another node failure."
          runbook: docs/operate/runbooks.md#portcullisnofailuretolerated
      - alert: PortcullisRepairPaused
        expr: min by (job) (portcullis_repair_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Automatic repair has been paused for an hour."
          runbook: docs/operate/runbooks.md#portcullisrepairpaused
      - alert: PortcullisNodeDead
        expr: max by (job) (portcullis_repair_dead_nodes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Members that have been declared dead: {{ $value }}."
          runbook: docs/operate/runbooks.md#portcullisnodedead
      - alert: PortcullisPartMissing
        expr: max by (job, kind) (portcullis_parts_running{kind="portal"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No portal runs beside the core nodes."
          runbook: docs/operate/runbooks.md#portcullispartmissing
      - alert: PortcullisPartMissing
        expr: max by (job, kind) (portcullis_parts_running{kind!="portal"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No {{ $labels.kind }} runs beside the core nodes."
          runbook: docs/operate/runbooks.md#portcullispartmissing
      - alert: PortcullisNoNodeAnswers
        expr: max by (job) (up{job=~"portcullis.*"}) == 0 or absent(up{job=~"portcullis.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node can be scraped."
          runbook: docs/operate/runbooks.md#portcullisnonodeanswers
      - alert: PortcullisNodeDown
        expr: up{job=~"portcullis.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          runbook: docs/operate/runbooks.md#portcullisnodedown
      # From kube-state-metrics. The controller is also unready while it adds or readmits a node.
      - alert: PortcullisControllerNotReady
        expr: max by (namespace) (kube_deployment_status_replicas_available{namespace=~"portcullis.*", deployment="controller"}) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The controller in {{ $labels.namespace }} is not ready, and may need an operator."
          runbook: docs/operate/runbooks.md#portculliscontrollernotready
      # A pod that is not scheduled is no target, and so is never down.
      - alert: PortcullisNodeMissing
        expr: count by (job) (up{job=~"portcullis.*"}) < max_over_time(count by (job) (up{job=~"portcullis.*"})[1d:5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The node count is below its peak in the last day."
          runbook: docs/operate/runbooks.md#portcullisnodemissing
      - alert: PortcullisNodeNotReady
        expr: portcullis_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready."
          runbook: docs/operate/runbooks.md#portcullisnodenotready
      - alert: PortcullisLeadersChange
        expr: sum by (job, group) (changes(portcullis_group_leader[15m])) > 12
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} is changing leader frequently."
          runbook: docs/operate/runbooks.md#portcullisleaderschange
      - alert: PortcullisOutboxStuck
        expr: portcullis_group_outbox_messages > 0 unless rate(portcullis_group_outbox_delivered_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} is not delivering messages to other groups."
          runbook: docs/operate/runbooks.md#portcullisoutboxstuck
      - alert: PortcullisSelfTestFailed
        expr: portcullis_self_test_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has failed its self-test, and gives no GO."
          runbook: docs/operate/runbooks.md#portcullisselftestfailed
      # A failure that is repaired between two scrapes does not raise the alert above.
      - alert: PortcullisSelfTestRepeats
        expr: sum by (job, instance) (increase(portcullis_self_test_failures_total[6h])) >= 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failing its self-test."
          runbook: docs/operate/runbooks.md#portcullisselftestrepeats
      - alert: PortcullisSelfTestOverdue
        expr: changes(portcullis_self_test_verified_timestamp_seconds[1h]) == 0
        for: 3d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not tested every record for three days."
          runbook: docs/operate/runbooks.md#portcullisselftestoverdue
      - alert: PortcullisStoreRepaired
        expr: increase(portcullis_store_repairs_total[1h]) > 0 or (portcullis_store_repairs_total unless portcullis_store_repairs_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rebuilt its damaged {{ $labels.store }} of {{ $labels.group }}."
          runbook: docs/operate/runbooks.md#portcullisstorerepaired
      - alert: PortcullisNodeCondition
        expr: portcullis_node_condition{code!~"self-test-failed|record-unreadable|decision-unreadable"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.code }}."
          runbook: docs/operate/runbooks.md#portcullisnodecondition
      - alert: PortcullisIndexBehind
        expr: portcullis_index_lag_entries > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The index of {{ $labels.group }} on {{ $labels.instance }} is {{ $value }} entries behind."
          runbook: docs/operate/runbooks.md#portcullisindexbehind
      - alert: PortcullisRecordIndexBehind
        expr: portcullis_record_index_behind == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Searches by name and phrase in {{ $labels.group }} have been incomplete or slow on {{ $labels.instance }} for an hour."
          runbook: docs/operate/runbooks.md#portcullisrecordindexbehind
      - alert: PortcullisNoticesLost
        expr: increase(portcullis_notices_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost notices for the owners of lookouts."
          runbook: docs/operate/runbooks.md#portcullisnoticeslost
      - alert: PortcullisRetentionFails
        expr: sum by (job) (increase(portcullis_retention_failures_total[15m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Purges or key destructions have been failing for an hour."
          runbook: docs/operate/runbooks.md#portcullisretentionfails
      - alert: PortcullisLanesRefused
        expr: rate(portcullis_admission_refused_total{priority="primary", why="place"}[2m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and rejecting primary queries."
          runbook: docs/operate/runbooks.md#portcullislanesrefused

  - name: portcullis-machines
    rules:
      - alert: PortcullisNodeAiling
        expr: portcullis_node_ailing == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is degraded: {{ $labels.ailment }}."
          runbook: docs/operate/runbooks.md#portcullisnodeailing
      - alert: PortcullisResourceLow
        expr: portcullis_resource_used / (portcullis_resource_limit > 0) > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its {{ $labels.resource }}."
          runbook: docs/operate/runbooks.md#portcullisresourcelow
      - alert: PortcullisCertificateEnds
        expr: (portcullis_certificate_expiry_timestamp_seconds > 0) - time() < 10 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbooks.md#portculliscertificateends
      - alert: PortcullisCertificateEnds
        expr: (portcullis_certificate_expiry_timestamp_seconds > 0) - time() < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbooks.md#portculliscertificateends
      - alert: PortcullisDataDamaged
        expr: portcullis_reseal_failed_total > 0
        labels: {severity: critical}
        annotations:
          summary: "Records of {{ $labels.group }} cannot be decrypted on {{ $labels.instance }}."
          runbook: docs/operate/runbooks.md#portcullisdatadamaged
      # A single failed delivery raises its condition for only a minute.
      - alert: PortcullisRecordUnreadable
        expr: portcullis_node_condition{code=~"record-unreadable|decision-unreadable"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has met data that it cannot read or decrypt: {{ $labels.code }}."
          runbook: docs/operate/runbooks.md#portcullisrecordunreadable
      - alert: PortcullisNoBackup
        expr: count by (job) (portcullis_ready) unless on (job) time() - portcullis_backup_timestamp_seconds < 3600
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "No node has a backup from the last hour."
          runbook: docs/operate/runbooks.md#portcullisnobackup
      # A node backs up only its replicas. While no node has a backup, the rule above fires instead.
      - alert: PortcullisGroupNotBackedUp
        expr: |
          max by (job, group) (portcullis_group_has_replica and on (job, instance) time() - portcullis_backup_timestamp_seconds < 3600) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "No node with a replica of {{ $labels.group }} has a backup from the last hour."
          runbook: docs/operate/runbooks.md#portcullisgroupnotbackedup
      # The log is shipped every 10 s and a base is taken every 24 hours, unless the nodes are told otherwise.
      - alert: PortcullisBackupBehind
        expr: time() - portcullis_backup_timestamp_seconds > 600 or time() - portcullis_backup_base_timestamp_seconds > 26 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.instance }} is behind."
          runbook: docs/operate/runbooks.md#portcullisbackupbehind
      # While no group has a backup, PortcullisNoBackup fires instead.
      - alert: PortcullisGroupBackupOld
        expr: |
          time() - max by (job, group) (portcullis_cluster_backup_timestamp_seconds) > 1800
          and on (job) max by (job) (portcullis_cluster_backup_timestamp_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No running node has a backup of {{ $labels.group }} from the last 30 minutes."
          runbook: docs/operate/runbooks.md#portcullisgroupbackupold
      - alert: PortcullisBackupFails
        expr: increase(portcullis_backup_failures_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails to write its backup."
          runbook: docs/operate/runbooks.md#portcullisbackupfails

  - name: portcullis-sources
    rules:
      - alert: PortcullisManifestsBehind
        expr: max by (job) (portcullis_manifests_lag_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: "New lookouts are not reaching expected travellers."
          runbook: docs/operate/runbooks.md#portcullismanifestsbehind
      - alert: PortcullisManifestQuarantined
        expr: sum by (job) (increase(portcullis_manifests_quarantined_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A carrier's message could not be read."
          runbook: docs/operate/runbooks.md#portcullismanifestquarantined
      - alert: PortcullisSourceStale
        expr: max by (job) (portcullis_sources{state="stale"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A list or feed is older than its maximum age."
          runbook: docs/operate/runbooks.md#portcullissourcestale
      - alert: PortcullisSourceRefreshFails
        expr: max by (job) (portcullis_sources{state="failed"}) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "The refresh of a list keeps failing."
          runbook: docs/operate/runbooks.md#portcullissourcerefreshfails
      - alert: PortcullisRevocationListStale
        expr: max by (job) (portcullis_trust_states{revocation="stale"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A state's revocation list is past its next update, so its chips are undetermined."
          runbook: docs/operate/runbooks.md#portcullisrevocationliststale
      - alert: PortcullisTrustStoreUnreadable
        expr: portcullis_trust_unreadable == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A node cannot read the trust store, and calls no chip valid."
          runbook: docs/operate/runbooks.md#portcullistruststoreunreadable
      - alert: PortcullisImportHeld
        expr: max by (job) (portcullis_sources{state="held"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "An import is held for approval."
          runbook: docs/operate/runbooks.md#portcullisimportheld
      - alert: PortcullisLargeSourceChange
        expr: max by (job) (portcullis_sources{state="large-change"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "An import removed, replaced or weakened many entries, or lifted a report."
          runbook: docs/operate/runbooks.md#portcullislargesourcechange

  - name: portcullis-audit
    rules:
      - alert: PortcullisAuditSplit
        expr: max by (job) (portcullis_audit_split) == 1
        labels: {severity: critical}
        annotations:
          summary: "Audit log replicas have diverged."
          runbook: docs/operate/runbooks.md#portcullisauditsplit
      - alert: PortcullisAuditDisputed
        expr: portcullis_audit_publish_failures_total{reason=~"turned-back|disowned|alone"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The audit log conflicts with what others have seen: {{ $labels.reason }}."
          runbook: docs/operate/runbooks.md#portcullisauditdisputed
      - alert: PortcullisAuditNotWitnessed
        expr: sum by (job, reason) (rate(portcullis_audit_publish_failures_total{reason=~"silent-replicas|group|no-witness|witness-away"}[10m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Checkpoints are not signed or cosigned: {{ $labels.reason }}."
          runbook: docs/operate/runbooks.md#portcullisauditnotwitnessed
      # Half of what it holds.
      - alert: PortcullisAuditQueueLong
        expr: portcullis_audit_queue > 4096
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} events are waiting for the audit log on {{ $labels.instance }}."
          runbook: docs/operate/runbooks.md#portcullisauditqueuelong
      - alert: PortcullisAuditArchiveLost
        expr: sum by (job) (portcullis_audit_archive_lost_segments) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No place has {{ $value }} segments of the audit archive intact."
          runbook: docs/operate/runbooks.md#portcullisauditarchivelost
      - alert: PortcullisAuditArchiveAtRisk
        expr: max by (job) (portcullis_audit_archive_bad_segments > 0 or portcullis_audit_archive_places == 1)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The audit archive is not whole in two places."
          runbook: docs/operate/runbooks.md#portcullisauditarchiveatrisk
      - alert: PortcullisAuditArchiveUnchecked
        expr: sum by (job) (portcullis_audit_archived_bytes) > 0 unless sum by (job) (increase(portcullis_audit_archive_checked_total[8d])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No segment of the audit archive was checked for eight days."
          runbook: docs/operate/runbooks.md#portcullisauditarchiveunchecked

  - name: portcullis-islands
    rules:
      - alert: PortcullisIsland
        expr: portcullis_island_alone == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is disconnected from the quorum."
          runbook: docs/operate/runbooks.md#portcullisisland
      - alert: PortcullisIslandSuperseded
        expr: portcullis_island_superseded == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is from before a restore, and lacks every lookout that was entered since."
          runbook: docs/operate/runbooks.md#portcullisislandsuperseded
      # The gauge is 0 on a node without spools, too: hence only those that have been ready.
      - alert: PortcullisIslandNotReady
        expr: portcullis_island_ready == 0 and portcullis_island_spool_limit > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready to operate offline."
          runbook: docs/operate/runbooks.md#portcullisislandnotready
      - alert: PortcullisSpoolsStuck
        expr: portcullis_island_spooled > 0 and portcullis_island_alone == 0 and delta(portcullis_island_spooled[5m]) >= 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reconnected but is not uploading spooled events."
          runbook: docs/operate/runbooks.md#portcullisspoolsstuck
      - alert: PortcullisLateHit
        expr: increase(portcullis_late_hits_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reported a lookout hit missed during offline operation."
          runbook: docs/operate/runbooks.md#portcullislatehit
      - alert: PortcullisIslandIncident
        expr: increase(portcullis_island_incidents_total[15m]) > 0 or (portcullis_island_incidents_total > 0 unless portcullis_island_incidents_total offset 15m)
        labels: {severity: critical}
        annotations:
          summary: "Events uploaded by {{ $labels.instance }} have a gap or a fork."
          runbook: docs/operate/runbooks.md#portcullisislandincident

  - name: portcullis-gate
    rules:
      - alert: PortcullisUnsignedGrant
        expr: portcullis_signatures_refused_total > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejected an unsigned privilege grant."
          runbook: docs/operate/runbooks.md#portcullisunsignedgrant
      - alert: PortcullisDenialsLost
        expr: increase(portcullis_denials_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Denied requests on {{ $labels.instance }} did not count against their accounts."
          runbook: docs/operate/runbooks.md#portcullisdenialslost
      - alert: PortcullisPolicyFault
        expr: increase(portcullis_policy_errors_total[15m]) > 0 or increase(portcullis_second_looks_differ_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Access policies fail on {{ $labels.instance }}, or disagree with labels."
          runbook: docs/operate/runbooks.md#portcullispolicyfault
      # The counter appears with its first event, which `increase` does not see.
      - alert: PortcullisBudgetSpent
        expr: |
          increase(portcullis_budgets_spent_total[15m]) > 0
          or (portcullis_budgets_spent_total > 0 unless portcullis_budgets_spent_total offset 15m)
        labels: {severity: warning}
        annotations:
          summary: "A user or agency reached the daily record quota ({{ $labels.way }})."
          runbook: docs/operate/runbooks.md#portcullisbudgetspent

  # Portals are a job whose name begins with `portal-portcullis`.
  - name: portcullis-portal
    rules:
      - alert: PortcullisPortalDown
        expr: |
          max by (job) (max_over_time(up{job=~"portal-portcullis.*"}[1d]))
          unless max by (job) (up{job=~"portal-portcullis.*"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No portal of {{ $labels.job }} can be scraped."
          runbook: docs/operate/runbooks.md#portcullisportaldown
      - alert: PortcullisPortalUnanswered
        expr: |
          sum by (job, instance) (increase(portcullis_portal_lane_checks_total{outcome="unanswered"}[5m])) >= 3
          > 0.05 * sum by (job, instance) (increase(portcullis_portal_lane_checks_total[5m]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The lanes of portal {{ $labels.instance }} get no answer from the cluster."
          runbook: docs/operate/runbooks.md#portcullisportalunanswered

  # Gateways are a job whose name begins with `gateway-portcullis`.
  - name: portcullis-gateway
    rules:
      - alert: PortcullisGatewayDown
        expr: |
          max by (job) (max_over_time(up{job=~"gateway-portcullis.*"}[1d]))
          unless max by (job) (up{job=~"gateway-portcullis.*"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No gateway of {{ $labels.job }} answers, so no interface runs."
          runbook: docs/operate/runbooks.md#portcullisgatewaydown
      - alert: PortcullisInterfaceFailing
        expr: max by (job, interface) (portcullis_gateway_failing) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Interface {{ $labels.interface }} keeps failing."
          runbook: docs/operate/runbooks.md#portcullisinterfacefailing
      - alert: PortcullisInterfaceUnanswered
        expr: max by (job, interface) (portcullis_gateway_unanswered_queries and portcullis_gateway_lease_held == 1) >= 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The partner of interface {{ $labels.interface }} has failed its last {{ $value }} queries."
          runbook: docs/operate/runbooks.md#portcullisinterfaceunanswered
      - alert: PortcullisInterfaceLagging
        expr: max by (job, interface) (portcullis_gateway_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Interface {{ $labels.interface }} is {{ $value | humanizeDuration }} behind."
          runbook: docs/operate/runbooks.md#portcullisinterfacelagging
      - alert: PortcullisInterfaceStale
        expr: max by (job, interface) (portcullis_gateway_stale) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The data of interface {{ $labels.interface }} is older than its declaration allows."
          runbook: docs/operate/runbooks.md#portcullisinterfacestale
      - alert: PortcullisInterfaceDeadLetters
        expr: max by (job, interface) (portcullis_gateway_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Interface {{ $labels.interface }} has {{ $value }} dead letters."
          runbook: docs/operate/runbooks.md#portcullisinterfacedeadletters
