//! What checks find. The verdict, the audit event, the referral case and the recheck read only this.

use model::base::ids::RecordId;
use model::records::record::StoredRecord;
use model::screening::entry::{Notice, Traveller};
use model::screening::screen::Hit;
use model::screening::verdict::Flag;
use proto::v1 as message;

use crate::services::crossings::VisibleCrossing;
use crate::services::documents::Papers;
use crate::services::manifests::lane::ShownMeeting;
use crate::services::partners::encounter::PartnerFindings;
use crate::services::primary::answer::LookedUp;
use crate::services::primary::lane::Party;
use crate::services::requests::shown::Fetched;
use crate::services::stays::History;
use crate::services::verdict::Flags;

/// One result of a check, about a traveller or the vehicle.
pub enum Finding {
    /// Sets the verdict to at least [`Flag::state`].
    Flag(Flag),
    Unchecked(Gap),
    /// A record that the answer shows, so that its release need not read it again.
    Shown(Box<StoredRecord>),
    Hits(Vec<Hit>),
    /// The document's status. A traveller who shows a document is not clear without this finding.
    Document(message::DocumentStanding),
    /// A record that is neither a visa nor an application, so that the search for papers need not read it again.
    NonPaper(RecordId),
    Scans {
        chip: Option<message::ChipCheck>,
        seals: Vec<message::SealCheck>,
    },
    Stay {
        visa: Option<message::VisaStanding>,
        is_visa_hidden: bool,
        stay: Option<message::StayStanding>,
    },
    /// What the entry rules need of the records that were read.
    Travels {
        papers: Papers,
        history: Box<History>,
    },
    /// The facts to which the entry rules were applied.
    Entry(Box<Traveller>),
    /// The result of the entry rules as a line of the verdict, with the visa or authorisation that the line names.
    EntryLine {
        notice: Notice,
        paper: Option<RecordId>,
    },
    /// The earlier crossings. No traveller is clear without this finding, though the list may be empty.
    Crossings(Vec<VisibleCrossing>),
    Manifest {
        entry: Option<message::ManifestMatch>,
        meetings: Vec<ShownMeeting>,
    },
    /// The answers behind the partners' flags, for the referral case.
    Partners(PartnerFindings),
    /// An entry rule accepts the visa that was shown, although it has expired. This withdraws `Flag::VisaExpired`, and
    /// is the only finding that withdraws a flag.
    VisaRevalidated,
}

/// What could not be checked.
#[derive(PartialEq, Eq)]
pub enum Gap {
    /// A gap that the officer is told of by a flag. The flag's state must not be GO.
    Flagged(Flag),
    /// A group did not answer the search. Nobody is clear.
    Lookouts,
    /// Reading the document failed, so there is no [`Finding::Document`].
    Document,
    /// A record that could refer this traveller is damaged or cannot be decrypted. The traveller is not clear. Not for
    /// a source that is out of reach.
    Unreadable,
    /// The document is not reported, but its issuer's record was out of reach. **Allows GO**, and is checked later.
    IssuerRecord,
    /// Some crossings or stays were not read. **Allows GO**, and causes a recheck.
    History,
    /// As [`Self::History`], and the answer names this group or list.
    Missing(String),
    /// An audit log with undelivered decisions did not answer. **Allows GO**, and the answer names the log. It causes no
    /// recheck, which could not find an unreadable decision and would add work to a slow log.
    Log(String),
    /// A partner did not answer. Holds the line that tells the officer; a flag is raised separately.
    Partner(String),
}

/// The findings of all checks.
#[derive(Default)]
pub struct Report {
    /// Each traveller, then the vehicle.
    pub members: Vec<LookedUp>,
    pub flags: Flags,
    pub gaps: Vec<Gap>,
    pub shown: Fetched,
    pub partners: PartnerFindings,
    /// See [`Finding::NonPaper`].
    pub non_papers: Vec<RecordId>,
}

impl Report {
    pub(super) fn new(party: &Party) -> Self {
        Self { members: party.all().map(|_| LookedUp::default()).collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, position: u16, finding: Finding) {
        match finding {
            Finding::Flag(flag) => self.flags.raised.extend([(position, flag)]),
            Finding::Unchecked(gap) => {
                match &gap {
                    Gap::Flagged(flag) => self.flags.raised.extend([(position, *flag)]),
                    Gap::Partner(line) => self.flags.partner_gaps.push(line.clone()),
                    Gap::Unreadable => self.member(position).has_unreadable = true,
                    Gap::Lookouts
                    | Gap::Document
                    | Gap::IssuerRecord
                    | Gap::History
                    | Gap::Missing(_)
                    | Gap::Log(_) => {}
                }
                self.gaps.push(gap);
            }
            Finding::Shown(record) => self.shown.extend([(record.header.id, Some(*record))]),
            Finding::Hits(hits) => self.member(position).hits = hits,
            Finding::Document(standing) => self.member(position).standing = Some(standing),
            Finding::NonPaper(id) => self.non_papers.push(id),
            Finding::Scans { chip, seals } => {
                let evidence = &mut self.member(position).evidence;
                (evidence.chip, evidence.seals) = (chip, seals);
            }
            Finding::Stay { visa, is_visa_hidden, stay } => {
                let evidence = &mut self.member(position).evidence;
                (evidence.visa, evidence.is_visa_hidden, evidence.stay) = (visa, is_visa_hidden, stay);
            }
            Finding::Travels { papers, history } => {
                let member = self.member(position);
                (member.papers, member.history) = (papers, *history);
            }
            Finding::VisaRevalidated => self.flags.raised.retain(|it| *it != (position, Flag::VisaExpired)),
            Finding::Entry(traveller) => self.member(position).entry = Some(traveller),
            Finding::EntryLine { notice, paper } => {
                self.flags.entries.push(notice);
                self.member(position).entry_paper = paper;
            }
            Finding::Crossings(crossings) => self.member(position).crossings = Some(crossings),
            Finding::Manifest { entry, meetings } => {
                let member = self.member(position);
                (member.manifest, member.meetings) = (entry, meetings);
            }
            Finding::Partners(answers) => self.partners = answers,
        }
    }

    /// The vehicle has position 0, and comes last.
    fn member(&mut self, position: u16) -> &mut LookedUp {
        let at = usize::from(position).checked_sub(1).unwrap_or_else(|| self.members.len() - 1);
        &mut self.members[at]
    }

    /// What the answer names as missing.
    pub fn missing(&self) -> Vec<&str> {
        self.gaps
            .iter()
            .filter_map(|gap| if let Gap::Missing(name) | Gap::Log(name) = gap { Some(name.as_str()) } else { None })
            .collect()
    }

    /// Whether the checks must be repeated when everything can be read.
    pub fn needs_recheck(&self) -> bool {
        self.gaps.iter().any(|gap| matches!(gap, Gap::History | Gap::Missing(_)))
    }
}

impl Finding {
    /// The finding for `flag`: a gap if it equals `unchecked`, the check's flag for "could not check", and otherwise a
    /// plain flag.
    pub(super) fn of_flag(flag: Flag, unchecked: Flag) -> Self {
        if flag == unchecked { Self::Unchecked(Gap::Flagged(flag)) } else { Self::Flag(flag) }
    }
}

#[cfg(test)]
mod tests {
    use model::screening::primary::VEHICLE;

    use super::*;

    #[test]
    fn a_log_that_did_not_answer_is_named_and_causes_no_recheck() {
        let mut report = Report::default();
        report.add(VEHICLE, Finding::Unchecked(Gap::Log("audit-1".into())));
        assert_eq!(report.missing(), ["audit-1"]);
        assert!(!report.needs_recheck());
    }
}
