//! The features that code branches on, listed under the level that adds each.

use crate::cluster::level::Level;

macro_rules! features {
    ($($level:ident { $($(#[$doc:meta])+ $feature:ident,)+ })+) => {
        /// A format or behaviour that a group uses only from some feature level.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Feature {
            $($($(#[$doc])+ $feature,)+)+
        }

        impl Feature {
            /// The first level that has this feature.
            pub const fn level(self) -> Level {
                match self {
                    $($(Self::$feature)|+ => Level::$level,)+
                }
            }
        }
    };
}

features! {
    ISLANDS {
        /// Ports that operate offline.
        Islands,
        /// Records groups keep which entry changed which lookout.
        LookoutChanges,
    }
    CALIBRATION {
        /// The default matching policy is calibrated by list size.
        Calibration,
        /// The notice that a look-back was cut short.
        IncompleteLookBacks,
    }
    SOURCES {
        /// Sources with settings and tracked imports.
        Sources,
    }
    PORTAL {
        /// Single sign-on, API keys and stored batch jobs.
        Portal,
    }
    CASES {
        /// Case records beside a crossing.
        Cases,
        /// Decisions that an offline port records and delivers later.
        OfflineDecisions,
        /// Personnel files, with acknowledged notices and the history of eligibility.
        PersonnelFiles,
        /// Additional functions for an existing account, which the earliest clients do not know.
        ExtensionFunctions,
        /// Management reports, and the tallies of crossings behind them.
        Reports,
        /// Retention schedules, purges and their ledger.
        Retention,
    }
    INTERFACES {
        /// Passenger manifests.
        Manifests,
        /// Partner interfaces and the gateway.
        Interfaces,
        /// The log of record changes, which feeds and the record index follow.
        ChangeLog,
        /// Verifications in personnel files.
        Verifications,
    }
    LEAN {
        /// One row holds a traveller's recent crossings.
        HistoryRows,
        /// A record's newest version is stored once.
        SingleNewestVersion,
        /// The audit log clears expired session counters when a new session begins, instead of at every entry.
        SessionCleanup,
        /// Calls between nodes share a long-lived stream.
        Pipes,
        /// One command acknowledges many outbox messages.
        BatchedAcknowledgements,
    }
    SHARDS {
        /// Nodes hold replicas of some groups and mirrors of the others, and groups split.
        PartialReplication,
        /// Old audit events move to the archive.
        AuditArchive,
        /// A records group can send its change events to every audit group.
        SpreadChangeEvents,
    }
    VERDICT {
        /// Incarnations of data directories, which detect a rolled-back disk.
        Incarnations,
        /// A mirror's pull names the last entry that it applied.
        CheckedPulls,
        /// Edits of an approved lookout wait for approval.
        ApprovedEdits,
        /// The annex of an inspection, with its party and escalations.
        InspectionAnnexes,
        /// Audit terms flag a decision that departs from the advice.
        FlaggedDecisions,
        /// Manifest entries keep the carrier's return address.
        ReturnAddresses,
        /// Each records group's leader rescreens the travellers on that group's flights.
        FlightWatchByGroup,
    }
    REPAIR {
        /// Lost replicas are replaced without an operator.
        AutomaticRepair,
        /// A damaged store is rebuilt from other nodes.
        StoreRepair,
        /// Recovery of one records group, and the lease that fences its old log.
        GroupRecovery,
        /// Nodes tell each other the age of their backups.
        BackupAges,
        /// A restored cluster takes the spools of nodes from before the restore.
        UploadsAfterRestore,
        /// Nodes join with a token.
        JoinTokens,
        /// Changes of accounts and controls that one officer proposes and another approves.
        Proposals,
        /// Administrators of a small team, and the commands that two control officers sign for it.
        SmallTeams,
        /// Each group purges its own records, and purges on different retention tracks run concurrently.
        PurgesByGroup,
        /// Records are indexed for expiry.
        ExpiryIndex,
        /// Expiry of stored items that are not records, and legal holds on them.
        ItemRetention,
        /// Deleted rows are marked, so that the files which held them are rewritten.
        Scrubbing,
        /// A traveller's history row is rewritten only if a crossing is stored, or a crossing in that row changes.
        SelectiveHistoryRefresh,
        /// The journal that mirrors pull from is kept on disk.
        MirrorJournals,
        /// Mirrors leave out the marks and journals of imports.
        MirrorsWithoutImports,
        /// A new mirror that is still being indexed survives a restart.
        ResumedMirrors,
    }
    NATIONAL {
        /// The audit index is written as summaries.
        AuditSummaries,
        /// One feed row lists all changes of an entry.
        ChangeLists,
        /// A port's mirror of the directory has only its own station's sessions and quotas.
        StationMirrors,
        /// Changes are pushed to mirrors.
        PushedChanges,
        /// Pipes run directly over TCP.
        DirectPipes,
        /// A group can be removed while a port is offline, because its changes are saved.
        RemovalWithIslands,
        /// Pointers from a token to the groups that hold its history.
        HistoryPointers,
        /// A replica takes search index steps from its leader.
        IndexSharing,
        /// Chips, seals and visas are checked at the lane.
        DocumentScans,
        /// Documents attached to a redress case.
        RedressDocuments,
        /// Assignments and meetings on manifest entries.
        Arrangements,
    }
    INTEGRITY {
        /// Nodes compare clocks, and log time is confirmed or set back.
        GuardedTime,
        /// Weakening the protection of a record takes two people.
        TwoPersonLoosening,
        /// Sensitive grants and credentials take two people in every profile.
        TwoPersonAccess,
        /// A control officer can be one of the two people who reset their own credentials.
        OwnResets,
        /// Resets of an account's credentials are recorded.
        ResetHistory,
        /// Notices about the review of a record.
        ReviewNotices,
        /// Every source and interface has a daily limit of changes.
        DailyLimits,
        /// Undoing an import also relists a lookout that had been on primary only provisionally.
        RelistingOnUndo,
        /// The screening profile, with its banner and its accounts without a port.
        ScreeningProfile,
        /// The table of entry rules, which a new cluster has switched on.
        EntryRules,
        /// The records of a handover can be purged.
        HandoverDeletion,
        /// Interfaces receive the photographs of lookouts and subject records.
        InterfacePhotographs,
        /// Sign-in with a passkey.
        Passkeys,
        /// A lane shows earlier forgeries, and stays that ran out before a later arrival.
        LastingFindings,
        /// Stops at a checkpoint are recorded, and reports leave them out.
        CheckpointStops,
        /// History that a lane could not read is checked later.
        HistoryRechecks,
        /// After a restore, port nodes send back the lookouts that they have and the backup lacks.
        TakeBack,
        /// The background scan of the audit log.
        AuditScan,
        /// Audit terms that name records are shown only to auditors who may see them.
        AuditMentions,
        /// Addresses are in the search index.
        AddressSearch,
        /// A node must report its health.
        HealthReports,
        /// Two learners become voters in one change.
        JointPromotion,
        /// The file that names a complete mirror has a checksum.
        MarkerChecksums,
        /// Travel authorisations are stored. They and visas are found by their holder, and refer if they are revoked.
        PapersByHolder,
        /// The offline nodes of a port copy their decisions to each other.
        DecisionCopies,
        /// Every portal ends idle sessions itself. Portals are upgraded before the raise to this level.
        PortalIdleLimits,
        /// Interfaces with partners' own formats, transports and query protocols.
        Dialects,
        /// Memoranda that grant one list of a dataset.
        ListGrants,
    }
}
