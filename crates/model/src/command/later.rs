//! The commands that were added after the release 297350ac, one row each. `row.rs` explains the columns.

use crate::access::reference::entry_rules::PaperData;
use crate::base::ids::GroupId;
use crate::cluster::level::Level;
use crate::command::row::commands;
use crate::command::signed::Act;
use crate::command::spec::Disk::{Bulk, Small};
use crate::command::spec::Retry::{Reapplied, Remembered};
use crate::command::spec::of_bundle;
use crate::command::{
    Command, advance, approve_override, carry_changes, correct_crossing, edit_lookout, entry_rules, index_stays,
    island, loosen, people, pointers, proposal, record_override, recovery, repair, retention, source_limit, time,
    trust,
};

commands! {
    |view, context, envelope, it|
    /// A command of feature level 12 or later. Its number must not be one of [`Command`]'s.
    #[derive(Debug, Clone, PartialEq, Eq)]
    #[non_exhaustive]
    #[allow(clippy::large_enum_variant, reason = "it is only held in a `Command`, which is about as large")]
    pub enum Later {
        305 => ProposeEdit(Box<edit_lookout::ProposeEdit>) = edit_lookout::propose(view, context, envelope, it),
            Level::VERDICT, Remembered, Small, [], unsigned, [LookoutEdit];
        /// As `ProposeEdit`, for a request to take an approved lookout off primary.
        306 => RequestOffPrimary(Box<edit_lookout::ProposeEdit>) = edit_lookout::propose(view, context, envelope, it),
            Level::VERDICT, Remembered, Small, [], unsigned, [LookoutEdit];
        307 => DecideEdit(Box<edit_lookout::DecideEdit>) = edit_lookout::decide(view, context, envelope, it),
            Level::VERDICT, Remembered, Small, [], unsigned, [LookoutEdit, Unapproved];
        /// As `AdvanceLookout`, by a supervisor who takes an approved lookout off primary alone.
        308 => EmergencyOffPrimary(advance::AdvanceLookout) = advance::decide(view, context, envelope, it),
            Level::VERDICT, Remembered, Small, [], unsigned, [OffPrimary];
        325 => CorrectCrossing(correct_crossing::CorrectCrossing) =
            correct_crossing::decide(view, context, envelope, it),
            Level::VERDICT, Remembered, Small, [], unsigned, [DailyRecords];
        // Unsigned, because the recovery plan carries its own signatures.
        450 => BeginRecovery(Box<recovery::BeginRecovery>) = recovery::begin(view, context, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [Recovery];
        451 => AdvanceRecovery(recovery::AdvanceRecovery) = recovery::advance(view, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [Recovery];
        /// A recovered group, and the start of its new log.
        452 => RaiseSenderFloor((GroupId, u64)) = recovery::raise_sender_floor(view, *it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        400 => Repair(Box<repair::Change>) = repair::decide(view, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        /// As `HandOver`, for the spools of a node from before a restore.
        460 => HandOverAfterRestore(island::hand_over::HandOver) = island::hand_over::after_restore(view, context, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        470 => IndexExpiry(Box<retention::index::IndexExpiry>) = retention::index::decide(view, context, it),
            Level::REPAIR, Reapplied, if it.records.is_empty() { Small } else { Bulk }, [], unsigned, [];
        471 => AdvancePurge(Box<retention::progress::AdvancePurge>) =
            retention::progress::advance(view, context, envelope, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [Retention, Automatic];
        472 => ClosePurge(retention::progress::ClosePurge) = retention::progress::close(view, context, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        473 => EnterPass(retention::progress::EnterPass) = retention::progress::enter(view, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        474 => ChangeItemHold(Box<retention::items::ChangeItemHold>) =
            retention::items::change_hold(view, context, envelope, it),
            Level::REPAIR, Remembered, Small, [], unsigned, [Hold];
        475 => ExpireItem(Box<retention::items::ExpireItem>) = retention::items::expire(view, context, envelope, it),
            Level::REPAIR, Reapplied, Small, [], unsigned, [];
        480 => Propose(Box<proposal::Propose>) = proposal::propose(view, context, envelope, it),
            of_bundle(&it.bundle), Remembered, Small, it.personal.iter().map(|holder| &holder.sealed),
            signed(Act::propose(&it.bundle)), [];
        481 => ApproveProposal(Box<proposal::ApproveProposal>) = proposal::approve(view, context, envelope, it),
            Level::REPAIR, Remembered, Small, [], signed(Act::approve_proposal(it.id, &it.text)),
            [MatchingPolicies, Classes, SourceLimit, Interface, TrustRoots, Approver];
        482 => CloseProposal(Box<proposal::CloseProposal>) = proposal::close(view, context, envelope, it),
            Level::REPAIR, Remembered, Small, [], unsigned, [];
        520 => Pointers(Box<pointers::Change>) = pointers::decide(view, context, it),
            Level::NATIONAL, Reapplied, if matches!(**it, pointers::Change::Add(_)) { Bulk } else { Small }, [],
            unsigned, [];
        /// As `RecordOverride`, for an override that clears its traveller only after an approval.
        720 => SubmitOverride(Box<record_override::RecordOverride>) =
            record_override::decide(view, context, envelope, it),
            Level::INTEGRITY, Remembered, Small, [], unsigned, [Override];
        721 => ApproveOverride(Box<approve_override::ApproveOverride>) =
            approve_override::decide(view, context, envelope, it),
            Level::INTEGRITY, Remembered, Small, [], unsigned, [Override];
        722 => Loosen(Box<loosen::Loosen>) = loosen::decide(view, context, envelope, it),
            Level::INTEGRITY, Remembered, Small, [], unsigned, [Hold, DocumentReport];
        620 => TakeBack(Box<recovery::take_back::TakeBack>) = recovery::take_back::decide(view, context, it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [Recovery];
        640 => LimitImport(Box<source_limit::LimitImport>) = source_limit::decide(view, context, envelope, it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [HeldImport, SmallImport];
        641 => LimitedSweep(Box<source_limit::LimitedSweep>) = source_limit::sweep(view, context, envelope, it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [HeldImport, SmallImport];
        560 => CarryChanges(Box<carry_changes::CarryChanges>) = carry_changes::decide(it),
            Level::NATIONAL, Reapplied, Small, [], unsigned, [];
        660 => Passkey(Box<people::passkey::UsePasskey>) = people::passkey::decide(view, context, envelope, it),
            Level::INTEGRITY, Remembered, Small, [], unsigned, [];
        // `Small`, so that a nearly full disk never blocks a revocation list or the distrust of a certificate. This is
        // safe because the trust store's size is limited.
        580 => ChangeTrust(Box<trust::ChangeTrust>) = trust::decide(view, context, envelope, it),
            Level::NATIONAL, Remembered, Small, [], unsigned, [DailyRecords];
        // Unsigned, because a signature's validity is checked against log time, which this command corrects.
        600 => ChangeTime(time::ChangeTime) = time::change(view, context, it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [Time];
        /// Sets the group's log time back to this entry's stamp.
        601 => RewindLog(()) = time::rewind(view, context),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [];
        602 => ReinstateLookouts(time::ReinstateLookouts) = time::reinstate(view, context, envelope, it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [];
        790 => ChangeEntryRules(Box<entry_rules::ChangeEntryRules>) = entry_rules::decide(view, context, envelope, it),
            Level::INTEGRITY, Remembered, Small, [], unsigned, [Classes];
        791 => MarkPaperData(PaperData) = entry_rules::mark(view, *it),
            Level::INTEGRITY, Reapplied, Small, [], unsigned, [];
        792 => IndexStays(Box<index_stays::IndexStays>) = index_stays::decide(view, context, it),
            Level::INTEGRITY, Reapplied, Bulk, [], unsigned, [];
    }
}

impl From<Later> for Command {
    fn from(command: Later) -> Self {
        Self::Later(command)
    }
}
