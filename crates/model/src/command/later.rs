//! The commands that were added after the release 297350ac. [`Command`] is a released enum, so it must not grow.

use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::{Command, advance, correct_crossing, edit_lookout};
use crate::storage::view::{Effects, Read, View};

crate::numbered! {
    /// A command of feature level 12 or later. Its number must not be one of [`Command`]'s.
    #[derive(Debug, Clone, PartialEq, Eq)]
    #[non_exhaustive]
    #[allow(clippy::large_enum_variant, reason = "it is only held in a `Command`, which is about as large")]
    pub enum Later {
        305 => ProposeEdit(Box<edit_lookout::ProposeEdit>),
        /// As `ProposeEdit`, for a request to take an approved lookout off primary.
        306 => RequestOffPrimary(Box<edit_lookout::ProposeEdit>),
        307 => DecideEdit(Box<edit_lookout::DecideEdit>),
        /// As `AdvanceLookout`, by a supervisor who takes an approved lookout off primary alone.
        308 => EmergencyOffPrimary(advance::AdvanceLookout),
        325 => CorrectCrossing(correct_crossing::CorrectCrossing),
        400 => Repair(Box<super::repair::Change>),
        450 => BeginRecovery(Box<super::recovery::BeginRecovery>),
        451 => AdvanceRecovery(super::recovery::AdvanceRecovery),
        /// A recovered group, and the start of its new log.
        452 => RaiseSenderFloor((crate::base::ids::GroupId, u64)),
        /// As `HandOver`, for the spools of a node from before a restore.
        460 => HandOverAfterRestore(super::island::hand_over::HandOver),
        470 => IndexExpiry(Box<super::retention::index::IndexExpiry>),
        471 => AdvancePurge(Box<super::retention::progress::AdvancePurge>),
        472 => ClosePurge(super::retention::progress::ClosePurge),
        473 => EnterPass(super::retention::progress::EnterPass),
        474 => ChangeItemHold(Box<super::retention::items::ChangeItemHold>),
        475 => ExpireItem(Box<super::retention::items::ExpireItem>),
        480 => Propose(Box<super::proposal::Propose>),
        481 => ApproveProposal(Box<super::proposal::ApproveProposal>),
        482 => CloseProposal(Box<super::proposal::CloseProposal>),
        520 => Pointers(Box<super::pointers::Change>),
        560 => CarryChanges(Box<super::carry_changes::CarryChanges>),
        580 => ChangeTrust(Box<super::trust::ChangeTrust>),
        600 => ChangeTime(super::time::ChangeTime),
        /// Sets the group's log time back to this entry's stamp.
        601 => RewindLog(()),
        602 => ReinstateLookouts(super::time::ReinstateLookouts),
        620 => TakeBack(Box<super::recovery::take_back::TakeBack>),
        640 => LimitImport(Box<super::source_limit::LimitImport>),
        641 => LimitedSweep(Box<super::source_limit::LimitedSweep>),
        660 => Passkey(Box<super::people::passkey::UsePasskey>),
        /// As `RecordOverride`, for one that clears its traveller only after an approval.
        720 => SubmitOverride(Box<super::record_override::RecordOverride>),
        721 => ApproveOverride(Box<super::approve_override::ApproveOverride>),
        722 => Loosen(Box<super::loosen::Loosen>),
    }
}

impl From<Later> for Command {
    fn from(command: Later) -> Self {
        Self::Later(command)
    }
}

pub(super) fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &Later) -> Read<Effects> {
    match command {
        Later::ProposeEdit(command) | Later::RequestOffPrimary(command) => {
            edit_lookout::propose(view, context, envelope, command)
        }
        Later::DecideEdit(command) => edit_lookout::decide(view, context, envelope, command),
        Later::EmergencyOffPrimary(command) => advance::decide(view, context, envelope, command),
        Later::SubmitOverride(command) => super::record_override::decide(view, context, envelope, command),
        Later::ApproveOverride(command) => super::approve_override::decide(view, context, envelope, command),
        Later::Loosen(command) => super::loosen::decide(view, context, envelope, command),
        Later::CorrectCrossing(command) => correct_crossing::decide(view, context, envelope, command),
        Later::BeginRecovery(command) => super::recovery::begin(view, context, command),
        Later::AdvanceRecovery(command) => super::recovery::advance(view, command),
        Later::RaiseSenderFloor(floor) => super::recovery::raise_sender_floor(view, *floor),
        Later::TakeBack(command) => super::recovery::take_back::decide(view, context, command),
        Later::LimitImport(command) => super::source_limit::decide(view, context, envelope, command),
        Later::LimitedSweep(command) => super::source_limit::sweep(view, context, envelope, command),
        Later::CarryChanges(command) => super::carry_changes::decide(command),
        Later::ChangeTrust(command) => super::trust::decide(view, context, envelope, command),
        Later::ChangeTime(change) => super::time::change(view, context, change),
        Later::RewindLog(()) => super::time::rewind(view, context),
        Later::ReinstateLookouts(command) => super::time::reinstate(view, context, envelope, command),
        Later::Passkey(command) => super::people::passkey::decide(view, context, envelope, command),
        Later::Pointers(change) => super::pointers::decide(view, context, change),
        Later::Repair(change) => super::repair::decide(view, change),
        Later::HandOverAfterRestore(command) => super::island::hand_over::after_restore(view, context, command),
        Later::IndexExpiry(command) => super::retention::index::decide(view, context, command),
        Later::AdvancePurge(command) => super::retention::progress::advance(view, context, envelope, command),
        Later::ClosePurge(command) => super::retention::progress::close(view, context, command),
        Later::EnterPass(command) => super::retention::progress::enter(view, command),
        Later::ChangeItemHold(command) => super::retention::items::change_hold(view, context, envelope, command),
        Later::ExpireItem(command) => super::retention::items::expire(view, context, envelope, command),
        Later::Propose(command) => super::proposal::propose(view, context, envelope, command),
        Later::ApproveProposal(command) => super::proposal::approve(view, context, envelope, command),
        Later::CloseProposal(command) => super::proposal::close(view, context, envelope, command),
    }
}
