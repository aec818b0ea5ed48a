//! The coded words of an event: what happened, what came of it, and what made it durable. Their numbers are for ever.

crate::coded! {
    /// What happened.
    pub enum EventKind {
        1 "query" => Query,
        2 "record-view" => RecordView,
        3 "list" => List,
        4 "create" => Create,
        5 "update" => Update,
        6 "remove" => Remove,
        7 "import" => Import,
        8 "batch-row" => BatchRow,
        9 "audit-read" => AuditRead,
        10 "administration" => Administration,
        11 "history" => History,
        12 "explain" => Explain,
        13 "override-record" => OverrideRecord,
        14 "override-end" => OverrideEnd,
        15 "override-list" => OverrideList,
        16 "compare" => Compare,
        30 "founding" => Founding,
        31 "log-on" => LogOn,
        32 "log-off" => LogOff,
        33 "session-list" => SessionList,
        34 "who-am-i" => WhoAmI,
        35 "denials" => Denials,
        /// Requests of a user beyond his rate, counted together.
        36 "excess" => Excess,
        /// A budget of distinct records was spent by what its user was shown.
        37 "budget-spent" => BudgetSpent,
        /// A replica refused what a member proposed without the signature of who gives it: an alarm (T16).
        38 "signature-refused" => SignatureRefused,
        /// Requests that named nobody whom the cluster knows, counted together.
        39 "unidentified" => Unidentified,
        /// Changes of an account, each by its name, since they are what is reviewed.
        40 "user-request" => UserRequest,
        41 "user-approve" => UserApprove,
        42 "standing" => Standing,
        43 "certify" => Certify,
        44 "suspend" => Suspend,
        45 "reinstate" => Reinstate,
        46 "user-close" => UserClose,
        47 "superiors" => Superiors,
        48 "stations" => Stations,
        49 "grant" => Grant,
        50 "revoke" => Revoke,
        51 "transaction-open" => TransactionOpen,
        52 "transaction-close" => TransactionClose,
        53 "affirm" => Affirm,
        54 "assign" => Assign,
        60 "agency-put" => AgencyPut,
        61 "role-put" => RolePut,
        62 "agreement-draft" => AgreementDraft,
        63 "agreement-advance" => AgreementAdvance,
        64 "memorandum-draft" => MemorandumDraft,
        65 "memorandum-advance" => MemorandumAdvance,
        66 "policy-propose" => PolicyPropose,
        67 "policy-approve" => PolicyApprove,
        /// Reading of accounts, and of agencies, roles, agreements, memoranda and access policies.
        70 "user-view" => UserView,
        71 "powers-view" => PowersView,
        72 "password-set" => PasswordSet,
        /// Failures locked the path of a password.
        73 "password-lock" => PasswordLock,
        74 "session-lock" => SessionLock,
        /// A factor was shown again: a locked session is open, and a step-up is fresh.
        75 "session-prove" => SessionProve,
        /// The path of a password, or an account that was not used, is open again.
        76 "unlock" => Unlock,
        /// A one-time secret was issued by which its holder sets his factors, or his signing key was put on record.
        77 "enrol" => Enrol,
        /// Signs of misuse were asked for; what came of it is in no event.
        80 "findings-read" => FindingsRead,
        /// Who stands behind an account, and who is near him, was recorded anew.
        81 "personal" => Personal,
        195 "register-write" => RegisterWrite,
        196 "personnel-write" => PersonnelWrite,
        /// A user took a test or acknowledged a notice.
        197 "training" => Training,
        /// A disclosure by word or letter, entered by hand.
        90 "disclosure-record" => DisclosureRecord,
        91 "disclosure-request" => DisclosureRequest,
        92 "disclosure-decide" => DisclosureDecide,
        /// A record was disclosed by an approved case.
        93 "disclosure-use" => DisclosureUse,
        /// Reading of the accounting and of cases.
        94 "disclosure-view" => DisclosureView,
        /// For whom the accounting is kept.
        95 "disclosure-scope" => DisclosureScope,
        /// A node started: by which settings, and which keys of data it unwrapped.
        100 "node-start" => NodeStart,
        /// A step of a lookout's life by somebody.
        110 "advance" => Advance,
        /// The time of lookouts on primary ended.
        111 "expire" => Expire,
        /// A record is to be kept for a matter, or no longer.
        112 "hold" => Hold,
        113 "notice-list" => NoticeList,
        114 "notice-read" => NoticeRead,
        /// All that a lane has was asked about: the row of the history of primary queries (F28).
        120 "inspect" => Inspect,
        /// What the officer decided: the crossings of an encounter.
        121 "dispose" => Dispose,
        122 "crossing-list" => CrossingList,
        /// Reading of the history of primary queries.
        123 "query-history" => QueryHistory,
        124 "subject-query" => SubjectQuery,
        125 "look-back" => LookBack,
        126 "load" => Load,
        /// Somebody told the owner of a record what differs from it.
        133 "discrepancy-note" => DiscrepancyNote,
        /// A reference table was put, as a whole.
        135 "table-put" => TablePut,
        137 "link-create" => LinkCreate,
        138 "link-end" => LinkEnd,
        /// A walk along the links of a record.
        139 "link-show" => LinkShow,
        /// A travel document was entered or changed by hand.
        140 "document-write" => DocumentWrite,
        /// Reading of travel documents, by id, by number and as they are shown.
        141 "document-view" => DocumentView,
        /// A step of what an issuer reports in bulk.
        142 "document-feed" => DocumentFeed,
        /// An image was attached to a record, or taken off it.
        143 "image-write" => ImageWrite,
        /// Reading of the images of a record.
        144 "image-view" => ImageView,
        /// A supervisor let his port be an island, or withdrew that.
        150 "island-authorise" => IslandAuthorise,
        /// A node began to keep events in its spools.
        151 "island-open" => IslandOpen,
        /// It ended that; the code says why.
        152 "island-close" => IslandClose,
        /// An island's answer lacked a lookout that its copy had missed, or its officer's access was narrowed meanwhile.
        153 "late-hit" => LateHit,
        /// Reading of the late hits of a port.
        154 "late-hit-list" => LateHitList,
        /// The cluster was made anew of backups: one for each who signed the plan, which is its text.
        160 "restore" => Restore,
        170 "api-key-issue" => ApiKeyIssue,
        171 "api-key-revoke" => ApiKeyRevoke,
        172 "job-write" => JobWrite,
        173 "job-view" => JobView,
        219 "subscription-write" => SubscriptionWrite,
        220 "subscription-view" => SubscriptionView,
        /// Rows were subscribed. The terms are their queries.
        221 "subscription-rows" => SubscriptionRows,
        /// All rows of a subscription were screened for its owner.
        222 "subscription-check" => SubscriptionCheck,
        174 "print" => Print,
        175 "download" => Download,
        224 "interface-change" => InterfaceChange,
        225 "interface-view" => InterfaceView,
        226 "interface-receive" => InterfaceReceive,
        /// A refused or failed call about a lease or cursor.
        227 "interface-lease" => InterfaceLease,
        /// A dead letter was stored, read, replayed or discarded.
        228 "dead-letter" => DeadLetter,
        /// A query was queued for the partners that the event names.
        236 "federated-query" => FederatedQuery,
        237 "federated-view" => FederatedView,
        /// A partner's system fetched tasks or answered one.
        238 "federated-relay" => FederatedRelay,
        239 "hit-confirmation" => HitConfirmation,
        240 "personnel-query" => PersonnelQuery,
        180 "case-write" => CaseWrite,
        181 "case-view" => CaseView,
        205 "report" => Report,
        /// The records of an offline decision were written. The code `revoked` says that its officer has since lost access.
        200 "dispose-delivery" => DisposeDelivery,
        201 "biometric-write" => BiometricWrite,
        202 "referral-list" => ReferralList,
        185 "retention-view" => RetentionView,
        186 "retention-term" => RetentionTerm,
        187 "legal-hold" => LegalHold,
        188 "purge-order" => PurgeOrder,
        /// One batch of purged records.
        189 "purge" => Purge,
        212 "manifest-submit" => ManifestSubmit,
        /// Entries of a manifest were written. Its results are the lookouts that they newly hit.
        213 "manifest-write" => ManifestWrite,
        214 "manifest-view" => ManifestView,
        215 "boarding-decision" => BoardingDecision,
        /// A carrier fetched or acknowledged changed results.
        216 "boarding-update" => BoardingUpdate,
        217 "manifest-quarantine" => ManifestQuarantine,
        190 "purge-certificate" => PurgeCertificate,
        191 "key-destruction" => KeyDestruction,
        /// Records left through an interface.
        231 "feed-read" => FeedRead,
        232 "handover" => Handover,
    }
}

impl EventKind {
    /// Whether somebody wrote words into a record by it, or beside one: whoever may see the record is told them, and
    /// nobody else.
    pub fn writes(self) -> bool {
        matches!(
            self,
            Self::Create
                | Self::Update
                | Self::Remove
                | Self::Advance
                | Self::Hold
                | Self::LegalHold
                | Self::OverrideRecord
                | Self::DiscrepancyNote
                | Self::Dispose
                | Self::BoardingDecision
                | Self::BiometricWrite
                | Self::DocumentWrite
                | Self::ImageWrite
                | Self::CaseWrite
        )
    }
}

crate::coded! {
    /// What came of it.
    pub enum Verdict {
        1 "answered" => Answered,
        2 "refused" => Refused,
        3 "changed" => Changed,
        4 "unchanged" => Unchanged,
        /// It was not served, or not to its end; nobody was told anything of any record.
        5 "failed" => Failed,
        /// Something is about to be done to the cluster: another event of the same id says what came of it.
        6 "begun" => Begun,
    }
}

crate::coded! {
    /// What made the event durable before the answer left.
    pub enum ReleasedBy {
        1 "quorum" => Quorum,
        2 "outbox" => Outbox,
        3 "spool" => Spool,
    }
}
