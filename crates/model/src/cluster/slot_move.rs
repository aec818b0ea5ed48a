//! Moves a slot between records groups: what each group may do at each step, and which one serves queries meanwhile.
//!
//! ```text
//! owner:  begin ──> freeze ──> hand over ──> drop      (call off: any time before it handed over)
//! taker:          stage ... ──> seal ──> adopt         (clear: after the owner called off)
//! ```
//!
//! Only the owner's log decides the outcome, without two-phase commit: the owner can cancel until it hands over, and
//! not afterwards. The mover that relays the steps may fail, repeat or delay any of them, because each names its move
//! and relies on a fact that stays true, such as *this move was sealed with this digest* or *this move was called off*.
//! The mover must not invent such a fact.
//!
//! Everything that a slot's rules read moves with it: every version of its records with their tokens, deadlines and
//! links, their overrides, its request ids, the cursors of its incoming queues, the last sequence numbers of its
//! outgoing queues, and the owner's log time (decision 16). Messages still in the owner's outbox are delivered from
//! there. [`crate::command::move_slots`] takes the steps, and `chaos/models/slot_move.rs` checks the rules.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::GroupId;
use crate::crypto::merkle::Hash;

/// One attempt to move a slot. A slot's moves are ordered, so leftovers of an older one can be recognised.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MoveId {
    /// The ownership epoch that the move would end. It starts at 1 and is incremented with each new owner.
    pub epoch: u64,
    /// The attempt number within that epoch.
    pub attempt: u64,
    /// The destination group. No other group accepts any part of the move.
    pub to: GroupId,
}

impl fmt::Debug for MoveId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{} to {}", self.epoch, self.attempt, self.to)
    }
}

/// A group's state for one slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Holding {
    /// The last epoch in which this group owned the slot, or 0 if it never did.
    pub epoch: u64,
    /// The newest finished move to this group. Late steps of it or of older moves are refused.
    pub over: Option<MoveId>,
    pub role: Role,
}

/// A group's role for a slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Role {
    /// It has no data of the slot. A former owner records the slot's destination.
    Without { to: Option<GroupId> },
    /// It owns the slot. `leaving` is set during a move.
    Owner { attempts: u64, leaving: Option<Leaving> },
    /// It has handed the slot over, but keeps the data so that queries still find it until the destination confirms its
    /// ownership.
    Keeper { to: GroupId },
    /// It is receiving the slot. Once sealed, the copy is complete and no more parts are accepted.
    Taker { id: MoveId, sealed: Option<Hash> },
}

/// The owner's side of a move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Leaving {
    pub to: GroupId,
    /// The slot no longer changes, so its digest is final.
    pub frozen: bool,
}

/// Why a step was refused. The state is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotTaken {
    #[error("the move is over here, or was never begun")]
    Over,
    #[error("the step does not fit what the group is to the slot")]
    Unfit,
    #[error("what was copied is not what the owner has")]
    Differs,
}

/// A group's response to a write or a message for the slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    Take,
    /// The slot is moving. This group or the next owner will accept the request soon.
    Wait,
    Elsewhere(GroupId),
    /// It does not have the slot yet, or never had it. The directory's map names the owner.
    NotMine,
}

/// A group's claim on a slot in a query that reads several groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Claim {
    Never,
    /// It owned the slot until this epoch, and no longer has its data.
    Dropped(u64),
    Keeps(u64),
    Owns(u64),
}

impl Claim {
    fn epoch(self) -> u64 {
        match self {
            Self::Never => 0,
            Self::Dropped(epoch) | Self::Keeps(epoch) | Self::Owns(epoch) => epoch,
        }
    }
}

/// The group whose records of a slot answer a query: the one with the newest epoch among the claims, each made when its
/// group was read. Returns `None` if no group still has those records, in which case the answer is partial.
pub fn answers(claims: &[(GroupId, Claim)]) -> Option<GroupId> {
    let newest = claims.iter().max_by_key(|(_, claim)| claim.epoch())?;
    matches!(newest.1, Claim::Keeps(_) | Claim::Owns(_)).then_some(newest.0)
}

impl Holding {
    /// A group that never had the slot.
    pub fn never() -> Self {
        Self { epoch: 0, over: None, role: Role::Without { to: None } }
    }

    /// The group to which the first slot map of a cluster gave the slot.
    pub fn first() -> Self {
        Self { epoch: 1, over: None, role: Role::Owner { attempts: 0, leaving: None } }
    }

    /// The response to a write or a message.
    pub fn answer(&self) -> Answer {
        match self.role {
            Role::Owner { leaving: Some(Leaving { frozen: true, .. }), .. } => Answer::Wait,
            Role::Owner { .. } => Answer::Take,
            Role::Keeper { to } | Role::Without { to: Some(to) } => Answer::Elsewhere(to),
            Role::Without { to: None } | Role::Taker { .. } => Answer::NotMine,
        }
    }

    /// The claim for a query.
    pub fn claim(&self) -> Claim {
        match self.role {
            Role::Owner { .. } => Claim::Owns(self.epoch),
            Role::Keeper { .. } => Claim::Keeps(self.epoch),
            Role::Without { .. } | Role::Taker { .. } if self.epoch == 0 => Claim::Never,
            Role::Without { .. } | Role::Taker { .. } => Claim::Dropped(self.epoch),
        }
    }

    /// The outgoing move in progress.
    pub fn leaving(&self) -> Option<(MoveId, Leaving)> {
        match self.role {
            Role::Owner { attempts, leaving: Some(leaving) } => {
                Some((MoveId { epoch: self.epoch, attempt: attempts, to: leaving.to }, leaving))
            }
            _ => None,
        }
    }

    fn with(self, role: Role) -> Self {
        Self { role, ..self }
    }

    /// Checks that this is the outgoing move in progress.
    fn require_outgoing(&self, id: MoveId) -> Result<(u64, Leaving), NotTaken> {
        match self.leaving() {
            Some((current, leaving)) if current == id => Ok((id.attempt, leaving)),
            _ => Err(NotTaken::Over),
        }
    }

    /// Owner: begins a move, or continues the current one to the same group.
    pub fn begin(self, to: GroupId) -> Result<Self, NotTaken> {
        match self.role {
            Role::Owner { attempts, leaving: None } => {
                let leaving = Some(Leaving { to, frozen: false });
                Ok(self.with(Role::Owner { attempts: attempts + 1, leaving }))
            }
            Role::Owner { leaving: Some(leaving), .. } if leaving.to == to => Ok(self),
            _ => Err(NotTaken::Unfit),
        }
    }

    /// Owner: stops accepting writes and messages, so that any later copy is final.
    pub fn freeze(self, id: MoveId) -> Result<Self, NotTaken> {
        let (attempts, leaving) = self.require_outgoing(id)?;
        Ok(self.with(Role::Owner { attempts, leaving: Some(Leaving { frozen: true, ..leaving }) }))
    }

    /// Owner: cancels the move and returns to its previous state. The destination may then be told to clear.
    pub fn call_off(self, id: MoveId) -> Result<Self, NotTaken> {
        let (attempts, _) = self.require_outgoing(id)?;
        Ok(self.with(Role::Owner { attempts, leaving: None }))
    }

    /// Owner: the irreversible step. `own` is the digest of its rows, and `sealed` is the digest that the destination
    /// sealed.
    pub fn hand_over(self, id: MoveId, own: Hash, sealed: Hash) -> Result<Self, NotTaken> {
        let (_, leaving) = self.require_outgoing(id)?;
        if !leaving.frozen {
            return Err(NotTaken::Unfit);
        }
        if own != sealed {
            return Err(NotTaken::Differs);
        }
        Ok(self.with(Role::Keeper { to: leaving.to }))
    }

    /// Keeper: drops the slot once the destination is known to own it and the outbox has none of its messages.
    pub fn drop_kept(self, owned: MoveId, outbox_is_empty: bool) -> Result<Self, NotTaken> {
        match self.role {
            Role::Keeper { to } if owned.epoch == self.epoch && outbox_is_empty => {
                Ok(self.with(Role::Without { to: Some(to) }))
            }
            _ => Err(NotTaken::Unfit),
        }
    }

    /// Destination: accepts a part of a move to this group. A part of a newer move implies that the older one was
    /// cancelled, so its staged rows must be discarded (`Begins::Anew`).
    pub fn stage(self, this_group: GroupId, id: MoveId) -> Result<(Self, Begins), NotTaken> {
        let fresh = (self.with(Role::Taker { id, sealed: None }), Begins::Anew);
        match self.role {
            _ if id.to != this_group => Err(NotTaken::Unfit),
            _ if Some(id) <= self.over => Err(NotTaken::Over),
            Role::Without { .. } => Ok(fresh),
            Role::Taker { id: current, .. } if current < id => Ok(fresh),
            Role::Taker { id: current, sealed: None } if current == id => Ok((self, Begins::GoesOn)),
            Role::Taker { id: current, .. } if current > id => Err(NotTaken::Over),
            Role::Taker { .. } | Role::Owner { .. } | Role::Keeper { .. } => Err(NotTaken::Unfit),
        }
    }

    /// Destination: seals the copy if its digest is the one that the frozen owner announced.
    pub fn seal(self, id: MoveId, staged: Hash, announced: Hash) -> Result<Self, NotTaken> {
        match self.role {
            Role::Taker { id: current, sealed: None } if current == id => {
                let sealed = (staged == announced).then_some(announced).ok_or(NotTaken::Differs)?;
                Ok(self.with(Role::Taker { id, sealed: Some(sealed) }))
            }
            _ => Err(NotTaken::Over),
        }
    }

    /// Destination: takes ownership, only after the owner has handed over. The group's log time must be raised to at
    /// least the owner's, or it would accept a request id that the owner had already dropped as too old.
    pub fn adopt(self, id: MoveId) -> Result<Self, NotTaken> {
        match self.role {
            Role::Taker { id: current, sealed: Some(_) } if current == id => {
                Ok(Self { epoch: id.epoch + 1, over: Some(id), role: Role::Owner { attempts: 0, leaving: None } })
            }
            _ => Err(NotTaken::Over),
        }
    }

    /// Destination: discards the staged rows of a cancelled move.
    pub fn clear(self, id: MoveId) -> Result<Self, NotTaken> {
        let over = self.over.max(Some(id));
        match self.role {
            Role::Taker { id: current, .. } if current <= id => {
                Ok(Self { over, role: Role::Without { to: None }, ..self })
            }
            Role::Taker { .. } | Role::Without { .. } if Some(id) > self.over => Ok(Self { over, ..self }),
            _ => Err(NotTaken::Over),
        }
    }
}

/// Whether a part is the first of its move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Begins {
    /// This is a new move. Rows staged earlier belong to a move that has ended.
    Anew,
    GoesOn,
}

#[cfg(test)]
mod tests {
    use super::*;

    const X: GroupId = GroupId::Records(0);
    const Y: GroupId = GroupId::Records(1);
    const FIRST: MoveId = MoveId { epoch: 1, attempt: 1, to: Y };
    const SECOND: MoveId = MoveId { epoch: 1, attempt: 2, to: Y };

    fn staged(holding: Holding, id: MoveId) -> Holding {
        holding.stage(Y, id).expect("takes the part").0
    }

    #[test]
    fn a_move_changes_the_owner_and_each_step_is_idempotent() {
        let (mut x, mut y) = (Holding::first(), Holding::never());
        assert_eq!((x.answer(), y.answer()), (Answer::Take, Answer::NotMine));
        x = x.begin(Y).expect("begins");
        assert_eq!(x.begin(Y), Ok(x));
        assert_eq!(x.answer(), Answer::Take, "rows that were copied early are verified at the end");
        y = staged(y, FIRST);
        x = x.freeze(FIRST).expect("freezes");
        assert_eq!((x.freeze(FIRST), x.answer()), (Ok(x), Answer::Wait));
        y = y.seal(FIRST, [1; 32], [1; 32]).expect("seals");
        assert_eq!(y.stage(Y, FIRST), Err(NotTaken::Unfit), "a late part changes nothing that is sealed");
        assert_eq!(x.hand_over(FIRST, [2; 32], [1; 32]), Err(NotTaken::Differs));
        x = x.hand_over(FIRST, [1; 32], [1; 32]).expect("hands over");
        assert_eq!((x.answer(), y.answer()), (Answer::Elsewhere(Y), Answer::NotMine));
        assert_eq!(answers(&[(X, x.claim()), (Y, y.claim())]), Some(X), "X answers until Y adopts the slot");
        assert_eq!(x.call_off(FIRST), Err(NotTaken::Over), "a move cannot be cancelled after the hand-over");
        y = y.adopt(FIRST).expect("adopts");
        assert_eq!((y.epoch, y.answer()), (2, Answer::Take));
        assert_eq!(
            (y.adopt(FIRST), y.stage(Y, FIRST), y.clear(FIRST)),
            (Err(NotTaken::Over), Err(NotTaken::Over), Err(NotTaken::Over))
        );
        assert_eq!(answers(&[(X, x.claim()), (Y, y.claim())]), Some(Y));
        assert_eq!(x.drop_kept(FIRST, false), Err(NotTaken::Unfit), "the outbox still has the slot's messages");
        x = x.drop_kept(FIRST, true).expect("drops");
        assert_eq!((x.answer(), x.claim()), (Answer::Elsewhere(Y), Claim::Dropped(1)));
        assert_eq!(
            answers(&[(X, x.claim()), (Y, Claim::Never)]),
            None,
            "a lagging replica of the destination has no data"
        );
    }

    #[test]
    fn a_cancelled_move_leaves_the_owner_unchanged_and_its_late_steps_are_refused() {
        let mut x = Holding::first().begin(Y).expect("begins").freeze(FIRST).expect("freezes");
        let mut y = staged(Holding::never(), FIRST).seal(FIRST, [1; 32], [1; 32]).expect("seals");
        x = x.call_off(FIRST).expect("calls off");
        assert_eq!(x.answer(), Answer::Take);
        assert_eq!(x.hand_over(FIRST, [1; 32], [1; 32]), Err(NotTaken::Over));
        x = x.begin(Y).expect("begins again");
        assert_eq!(x.leaving().map(|(id, _)| id), Some(SECOND));
        assert_eq!(x.hand_over(FIRST, [1; 32], [1; 32]), Err(NotTaken::Over), "another move was sealed");
        y = y.clear(FIRST).expect("clears");
        assert_eq!((y.stage(Y, FIRST), y.clear(FIRST)), (Err(NotTaken::Over), Err(NotTaken::Over)));
        assert_eq!(Holding::never().stage(X, SECOND), Err(NotTaken::Unfit), "the move is to another group");
        let (y, begins) = y.stage(Y, SECOND).expect("takes the part");
        assert_eq!(begins, Begins::Anew);
        assert_eq!(y.clear(FIRST), Err(NotTaken::Over), "a late clear of an older move is refused");
        assert_eq!(y.adopt(SECOND), Err(NotTaken::Over), "not sealed");
    }
}
