# Unit tests of rules.yaml, which `k8s/check alerts` hands to promtool. Values are in promtool's notation, one a minute; a series is of
# node `a` unless it says otherwise. Each case changes the series of a cluster that is well and names, by minute, ALL alerts that fire.
well:
  up: 1x90
  up{instance="b"}: 1x90
  portcullis_ready: 1x90
  portcullis_calls_total{call="inspect",outcome="ok"}: 0+10000x90
  portcullis_call_seconds_count{call="inspect"}: 0+10000x90
  portcullis_call_seconds_bucket{call="inspect",le="0.15"}: 0+9950x90
  portcullis_group_has_leader{group="audit-0"}: 1x90
  portcullis_group_has_leader{group="audit-0",instance="b"}: 1x90
  portcullis_group_has_replica{group="audit-0"}: 1x90
  portcullis_group_leader{group="audit-0"}: 1x5 0x5 1x80
  portcullis_group_copy_age_seconds{group="audit-0"}: 0.2x90
  portcullis_group_outbox_messages{group="directory"}: 3x90
  portcullis_group_outbox_delivered_total{group="directory"}: 0+5x90
  portcullis_index_lag_entries{group="records-0"}: 20x90
  portcullis_node_ailing{ailment="clock"}: 0x90
  portcullis_resource_used{resource="disk"}: 80x90
  portcullis_resource_limit{resource="disk"}: 100x90
  portcullis_backup_timestamp_seconds: 0+60x90
  portcullis_backup_base_timestamp_seconds: 1x90
  portcullis_backup_failures_total: 2x90
  portcullis_cluster_failures_tolerated{group="audit-0"}: 1x90
  portcullis_cluster_replicas_missing{group="audit-0"}: 0x90
  portcullis_cluster_backup_timestamp_seconds{group="audit-0"}: 0+60x90
  portcullis_certificate_expiry_timestamp_seconds: 2592000x90
  portcullis_audit_split: 0x90
  portcullis_audit_queue: 100x90
  portcullis_island_alone: 0x90
  portcullis_island_ready: 0x90
  portcullis_island_spooled: 0x90
  portcullis_late_hits_total: 1x90
  portcullis_island_incidents_total: 0x90
  portcullis_signatures_refused_total: 0x90
  portcullis_policy_errors_total: 0x90
  portcullis_second_looks_differ_total: 0x90

cases:
  all is well:
    fires: {5: [], 45: [], 90: []}
  mistakes of callers are no failures:
    series: {'portcullis_calls_total{call="inspect",outcome="invalid"}': 0+500x90}
    fires: {45: []}
  one question in 100 fails for twenty minutes:
    series: {'portcullis_calls_total{call="inspect",outcome="unavailable"}': 0x10 100+100x19 2000x60}
    fires: {10: [], 18: [QuestionsFail critical], 40: [QuestionsFail warning], 70: []}
  one in 1,000 fails all the time:
    series: {'portcullis_calls_total{call="screen",outcome="busy"}': 0+10x90}
    fires: {10: [], 60: [QuestionsFail warning]}
  half are slow for twenty minutes:
    series: {'portcullis_call_seconds_bucket{call="inspect",le="0.15"}': 0+10000x10 105000+5000x19 210000+10000x59}
    fires: {10: [], 22: [QuestionsSlow critical], 40: [QuestionsSlow warning], 70: []}
  a tenth are slow all the time:
    series: {'portcullis_call_seconds_bucket{call="inspect",le="0.15"}': 0+9000x90}
    fires: {10: [], 60: [QuestionsSlow warning]}
  a copy is never fresh, then fresh, then old:
    series: {'portcullis_group_copy_age_seconds{group="audit-0"}': -1x4 0x4 70+60x9}
    fires: {3: [CopyOld warning], 8: [], 13: [CopyOld warning]}
  one node knows no leader, then none does:
    series:
      portcullis_ready: 1x4 0x9
      portcullis_group_has_leader{group="audit-0"}: 1x4 0x9
      portcullis_group_has_leader{group="audit-0",instance="b"}: 1x9 0x4
    fires: {5: [], 8: [NodeNotReady warning], 11: [NodeNotReady warning, NoLeader critical]}
  one node is down, then both:
    series: {up: 1x4 0x9, 'up{instance="b"}': 1x9 0x4}
    fires: {5: [], 7: [NodeDown warning], 12: [NodeDown warning, NoNodeAnswers critical]}
  one node is no target any more, then neither:
    series: {up: 1x9 stale, 'up{instance="b"}': 1x29 stale}
    fires: {15: [], 25: [NodeMissing warning], 35: [NoNodeAnswers critical]}
  a voter is lost, and replaced after half an hour:
    series:
      portcullis_cluster_failures_tolerated{group="audit-0"}: 1x4 0x29 1x30
      portcullis_cluster_replicas_missing{group="audit-0"}: 0x4 1x29 0x30
    fires: {8: [], 12: [UnderReplicated warning], 28: [UnderReplicated warning, NoFailureTolerated critical], 40: []}
  only one node misses a voter:
    series:
      portcullis_cluster_failures_tolerated{group="audit-0",instance="b"}: 0x90
      portcullis_cluster_replicas_missing{group="audit-0",instance="b"}: 1x90
    fires: {45: []}
  one group has no backup:
    series: {'portcullis_cluster_backup_timestamp_seconds{group="records-0"}': 0x90}
    fires: {25: [], 40: [GroupBackupOld warning]}
  a node is dead while repair is paused:
    series: {portcullis_repair_paused: 1x90, portcullis_repair_dead_nodes: 0x9 1x80}
    fires: {20: [], 30: [NodeDead warning], 65: [NodeDead warning, RepairPaused warning]}
  leaders come and go:
    series: {'portcullis_group_leader{group="audit-0"}': 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0x30}
    fires: {6: [], 14: [LeadersChange warning], 30: []}
  an outbox stops:
    series: {'portcullis_group_outbox_delivered_total{group="directory"}': 0+5x10 50x30}
    fires: {15: [], 25: [OutboxStuck warning]}
  an index falls behind:
    series: {'portcullis_index_lag_entries{group="records-0"}': 2000+100x30}
    fires: {5: [], 15: [IndexBehind warning]}
  batches find no place, then lanes:
    series:
      portcullis_admission_refused_total{priority="batch",why="place"}: 0+9x30
      portcullis_admission_refused_total{priority="primary",why="place"}: 1x10 9+9x19
    fires: {10: [], 15: [LanesRefused critical]}
  a clock is wrong:
    series: {'portcullis_node_ailing{ailment="clock"}': 0x4 1x9}
    fires: {6: [], 8: [NodeAiling warning]}
  a disk fills:
    series: {'portcullis_resource_used{resource="disk"}': 80+0.5x30}
    fires: {15: [], 25: [ResourceLow warning]}
  there is no certificate, then one of five days, then of one:
    series: {portcullis_certificate_expiry_timestamp_seconds: 0x4 432000x4 86400x4}
    fires: {3: [], 7: [CertificateEnds warning], 12: [CertificateEnds warning, CertificateEnds critical]}
  a record does not open:
    series: {'portcullis_reseal_failed_total{group="records-0"}': _x5 1x30}
    fires: {3: [], 30: [DataDamaged critical]}
  a backup stops:
    series: {portcullis_backup_timestamp_seconds: -600x90, portcullis_backup_failures_total: 0+6x90}
    fires: {10: [], 20: [BackupBehind warning, BackupFails warning], 85: [BackupBehind warning, BackupFails warning, NoBackup critical]}
  only a node without a replica has a backup:
    series: {'portcullis_group_has_replica{group="audit-0"}': 0x90}
    fires: {20: [], 35: [GroupNotBackedUp critical]}
  the base is old:
    series: {portcullis_backup_base_timestamp_seconds: -100000x90}
    fires: {20: [BackupBehind warning]}
  no node has a directory for backups:
    series: {portcullis_backup_timestamp_seconds: _, portcullis_backup_base_timestamp_seconds: _}
    fires: {20: [], 35: [NoBackup critical]}
  manifests need attention:
    series: {portcullis_manifests_lag_seconds: 0x4 700x3 0x30, portcullis_manifests_quarantined_total: 0x9 1x30}
    fires: {3: [], 6: [ManifestsBehind warning], 11: [ManifestQuarantined warning], 30: []}
  sources need attention:
    series:
      portcullis_sources{state="stale"}: 0x4 1x20
      portcullis_sources{state="held"}: 0x9 1x4 0x10
      portcullis_sources{state="large-change"}: 0x14 1x10
    fires: {3: [], 7: [SourceStale warning], 12: [ImportHeld warning, SourceStale warning], 18: [LargeSourceChange warning, SourceStale warning]}
  the trust store needs attention:
    series:
      portcullis_trust_states{revocation="missing"}: 5x30
      portcullis_trust_states{revocation="stale"}: 0x4 1x4 0x20
      portcullis_trust_unreadable: 0x14 1x10
    fires: {3: [], 7: [RevocationListStale warning], 12: [], 16: [], 19: [TrustStoreUnreadable warning]}
  the self-test fails, and an index is rebuilt:
    series:
      portcullis_self_test_failed: 0x4 1x2 0x80
      'portcullis_node_condition{code="self-test-failed",severity="degraded"}': _x5 1x2 stale
      'portcullis_store_repairs_total{group="records-0",store="index"}': _x5 1x80
    fires: {3: [], 6: [SelfTestFailed critical, StoreRepaired warning], 20: [StoreRepaired warning], 70: []}
  the self-test makes no progress:
    series: {up: 1x4400, 'up{instance="b"}': 1x4400, portcullis_self_test_verified_timestamp_seconds: 7x4400}
    fires: {60: [], 4380: [SelfTestOverdue warning]}
  a node reports a condition:
    series: {'portcullis_node_condition{code="records-unverified",severity="warning"}': _x5 1x20}
    fires: {7: [], 12: [NodeCondition warning]}
  the audit log splits:
    series: {portcullis_audit_split: 0x4 1x4}
    fires: {4: [], 5: [AuditSplit critical]}
  a witness has seen more:
    series: {'portcullis_audit_publish_failures_total{reason="turned-back"}': _x5 1x30}
    fires: {3: [], 30: [AuditDisputed critical]}
  a witness is away:
    series: {'portcullis_audit_publish_failures_total{reason="witness-away"}': 0+6x40 240x40}
    fires: {20: [], 35: [AuditNotWitnessed warning], 60: []}
  events pile up:
    series: {portcullis_audit_queue: 0+1000x8}
    fires: {5: [], 7: [AuditQueueLong critical]}
  both places lose an archived segment, and it is put back:
    series: {portcullis_audit_archive_lost_segments: 0x4 1x44 0x30, portcullis_audit_archive_bad_segments: 0x4 1x44 0x30}
    fires: {8: [], 12: [AuditArchiveLost critical], 40: [AuditArchiveLost critical, AuditArchiveAtRisk warning], 55: []}
  the archive has one place:
    series: {portcullis_audit_archive_places: 1x90}
    fires: {25: [], 35: [AuditArchiveAtRisk warning]}
  nobody checks the archive, and then a leader does:
    series: {'portcullis_audit_archived_bytes{group="audit-0"}': 9000x90, portcullis_audit_archive_checked_total: 0x69 20x20}
    fires: {55: [], 65: [AuditArchiveUnchecked warning], 75: []}
  a port is cut off, and its spools stay afterwards:
    series: {portcullis_island_alone: 0x4 1x19 0x30, portcullis_island_spooled: 0x4 10+10x19 200x30}
    fires: {20: [Island critical], 30: [], 40: [SpoolsStuck warning]}
  a port finds a restored cluster:
    series: {portcullis_island_alone: 0x4 1x30, portcullis_island_superseded: 0x14 1x20}
    fires: {10: [Island critical], 20: [Island critical, IslandSuperseded critical]}
  spools drain slowly:
    series: {portcullis_island_spooled: 900-10x60}
    fires: {30: []}
  a spool is lost:
    series: {portcullis_island_ready: 1x4 0x30, portcullis_island_spool_limit: 1000x35}
    fires: {10: [], 20: [IslandNotReady warning]}
  an island missed somebody and an event:
    series: {portcullis_late_hits_total: 0x4 1x30, portcullis_island_incidents_total: 0x9 1x30}
    fires: {6: [LateHit critical], 11: [LateHit critical, IslandIncident critical], 30: []}
  an island reports an incident before it is scraped again:
    series: {portcullis_island_incidents_total: 0x4 stale _x30 1x20}
    fires: {3: [], 40: [IslandIncident critical], 55: []}
  a member forges:
    series: {portcullis_signatures_refused_total: 0x4 1x60}
    fires: {4: [], 60: [UnsignedGrant critical]}
  policies fail, and later disagree:
    series: {portcullis_policy_errors_total: 0x4 1x60, portcullis_second_looks_differ_total: 0x29 1x30}
    fires: {6: [PolicyFault warning], 25: [], 31: [PolicyFault warning]}
  a first budget is spent, and later a second:
    series: {'portcullis_budgets_spent_total{way="desk"}': _x5 1x24 2x30}
    fires: {3: [], 6: [BudgetSpent warning], 25: [], 31: [BudgetSpent warning]}
  one gateway fails, and later the other disappears:
    series: {'up{job="gateway-portcullis"}': 1x4 0x60, 'up{job="gateway-portcullis",instance="b"}': 1x19 stale}
    fires: {15: [], 25: [GatewayDown critical]}
  a partner is away for a moment, and later for long:
    series:
      portcullis_gateway_failing{interface="x"}: 1x2 0x6 1x29 0x20
      portcullis_gateway_lag_seconds{interface="x"}: 0x9 0+60x29 0x20
    fires: {8: [], 16: [InterfaceFailing critical], 35: [InterfaceFailing critical, InterfaceLagging warning], 45: []}
  a partner sends bad rows, and later nothing:
    series: {'portcullis_gateway_dead_letters{interface="x"}': 2x9 0x30, 'portcullis_gateway_stale{interface="x"}': 0x19 1x20}
    fires: {6: [InterfaceDeadLetters warning], 15: [], 30: [InterfaceStale warning]}
  a partner is dead for twenty minutes, while every call succeeds:
    series:
      portcullis_verdicts_total{port="2504",state="wait"}: 0+10000x90
      portcullis_verdicts_total{port="2504",state="go"}: 0+10000x10 100000x19 110000+10000x59
      portcullis_verdicts_total{port="2504",state="ask-again"}: 0x10 10000+10000x19 200000x59
      portcullis_partial_answers_total{port="2504",state="ask-again",missing="partners"}: 0x10 10000+10000x19 200000x59
      portcullis_partner_failures_total{port="2504",partner="ncic",status="failed"}: 0x10 10000+10000x19 200000x59
    fires:
      10: []
      15: [QuestionsFail critical, PartnerFailing critical]
      22: [QuestionsFail critical, PartnerFailing critical, LanesNotChecked critical]
      50: [QuestionsFail warning]
  the reader of one port fails, which spends no error budget:
    series:
      portcullis_verdicts_total{port="2504",state="go"}: 0+10000x90
      portcullis_verdicts_total{port="0712",state="ask-again"}: 0+2x90
      portcullis_partial_answers_total{port="0712",state="ask-again",missing="input"}: 0+2x90
      portcullis_partial_answers_total{port="2504",state="go",missing="deferred"}: 0+500x90
    fires: {4: [], 30: [LanesNotChecked critical]}
  one inspection at a quiet port is not checked:
    series:
      portcullis_verdicts_total{port="0712",state="ask-again"}: 1x9 2x30
      portcullis_partner_failures_total{port="0712",partner="ncic",status="timeout"}: 1x9 2x30
    fires: {13: [], 20: []}
  decisions fail:
    series:
      portcullis_calls_total{call="decide",outcome="ok"}: 0+100x60
      portcullis_calls_total{call="decide",outcome="outcome-unknown"}: 0+1x10 30+20x9 210x30
    fires: {10: [], 18: [DecisionsFail critical], 30: []}
  passwords are wrong, and later sign-ins fail:
    series:
      portcullis_sign_ins_total{port="2504",outcome="ok"}: 0+2x60
      portcullis_sign_ins_total{port="other",outcome="refused"}: 0+100x60
      portcullis_sign_ins_total{port="2504",outcome="failed"}: 0x19 2+2x30
    fires: {18: [], 32: [SignInsFail critical]}
  one portal fails, and later the other disappears:
    series: {'up{job="portal-portcullis"}': 1x4 0x60, 'up{job="portal-portcullis",instance="b"}': 1x19 stale}
    fires: {15: [], 25: [PortalDown critical]}
  a portal reaches no node:
    series:
      portcullis_portal_lane_checks_total{job="portal-portcullis",outcome="rejected"}: 0+5x30
      portcullis_portal_lane_checks_total{job="portal-portcullis",outcome="unanswered"}: 0x9 10+10x20
    fires: {8: [], 14: [PortalUnanswered critical]}
  a lane meets an unreadable record, one delivery fails, and then a decision stays undelivered:
    series:
      'portcullis_node_condition{code="record-unreadable",severity="degraded"}': _x5 1x10 stale
      'portcullis_node_condition{code="decision-unreadable",severity="degraded"}': _x20 1 stale _x8 1x20
    fires: {3: [], 8: [RecordUnreadable critical], 14: [RecordUnreadable critical], 20: [], 23: [], 40: [RecordUnreadable critical]}
  one node misses the portal, then all do, and the refresh stops:
    series:
      portcullis_parts_running{kind="portal"}: 2x4 0x9 1x40
      portcullis_parts_running{kind="portal",instance="b"}: 2x9 0x4 1x40
      portcullis_parts_running{kind="refresh"}: 1x19 0x30
    fires: {9: [], 13: [PartMissing critical], 30: [], 40: [PartMissing warning]}
  the self-test fails briefly, again and again:
    series: {'portcullis_self_test_failures_total{cause="missed"}': 1x9 2x19 3x30}
    fires: {20: [], 40: [SelfTestRepeats warning]}
  notices are lost, and later denials:
    series: {portcullis_notices_lost_total: 0x4 3x60, portcullis_denials_lost_total: 0x29 1x30}
    fires: {3: [], 6: [NoticesLost warning], 25: [], 31: [DenialsLost warning]}
  purges fail, and the record index stays behind:
    series: {portcullis_retention_failures_total: 0+6x90, 'portcullis_record_index_behind{group="records-0"}': 0x9 1x80}
    fires: {55: [], 65: [RetentionFails warning], 75: [RetentionFails warning, RecordIndexBehind warning]}
  the controller restarts, and later needs an operator:
    series:
      'kube_deployment_status_replicas_available{job="kube-state-metrics",namespace="portcullis",deployment="controller"}': 0x4 1x9 0x40
      'kube_deployment_status_replicas_available{job="kube-state-metrics",namespace="other",deployment="controller"}': 0x55
    fires: {40: [], 50: [ControllerNotReady warning]}
  a list cannot be refreshed:
    series:
      up: 1x130
      up{instance="b"}: 1x130
      portcullis_sources{state="failed"}: 1x130
    fires: {90: [], 125: [SourceRefreshFails warning]}
  a face service stops answering, and then another gateway takes over:
    series:
      portcullis_gateway_unanswered_queries{interface="x"}: 0+1x40
      portcullis_gateway_lease_held{interface="x"}: 1x19 0x20
    fires: {8: [], 12: [InterfaceUnanswered warning], 25: []}
