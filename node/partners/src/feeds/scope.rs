//! Which records an agreement and a declaration cover, judged by their headers.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::access::interface::{DataType, Declaration, ItemKind, interface_of};
use model::access::lists;
use model::access::people::{Agreement, Memorandum};
use model::access::principal::ClassId;
use model::base::ids::{AgencyId, GroupId, SourceList, UserId};
use model::base::limits::DEADLINE_MAX_MS;
use model::base::time::UnixMillis;
use model::records::change_log::Purged;
use model::records::labels::Labels;
use model::records::record::{Dataset, RecordHeader, RecordKind};
use model::storage::tables::INTERFACES;
use node_core::gate::Admitted;
use node_core::gate::cut::Visibility;
use node_core::records::rights::Rights;
use node_core::runtime::error::ApiError;
use node_core::services::partners::link::Link;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::feeds::FeedService;
use crate::manifests::partner;

impl FeedService {
    /// The caller, with its visibility set to everything that its feed may send, so that `Requests::release` accounts
    /// for every record that is sent.
    pub(crate) fn as_feed_reader(&self, link: &Link) -> Result<Admitted, ApiError> {
        let (mut reader, rights) = (link.admitted.clone(), self.rights_under(&link.admitted, &link.agreement)?);
        reader.visibility =
            Visibility::Gated { grants: rights.grants().into(), function: Function::InterfaceExchange, second: None };
        Ok(reader)
    }

    /// The last moment at which a page can have been read under a wider scope than today's.
    pub(super) fn last_narrowed(
        &self,
        Link { declaration, agreement, admitted, .. }: &Link,
    ) -> Result<UnixMillis, ApiError> {
        let (interface, memoranda) = self.groups.get(GroupId::Directory)?.read(|state| {
            let memoranda = state.memoranda_for(&admitted.caller.user, &declaration.partner)?;
            Ok((INTERFACES.get(state.0, &declaration.name)?, memoranda))
        })?;
        let ended =
            |it: Memorandum| it.until().filter(|until| *until <= admitted.at).or(it.ended.map(|stamp| stamp.at));
        let changes = memoranda.into_iter().filter_map(ended).chain(interface.map(|it| it.updated.at));
        Ok(changes.fold(agreement.drafted.at, UnixMillis::max).after(DEADLINE_MAX_MS))
    }

    /// The caller's rights under an agreement, with the memoranda that name its agency and interface-exchange.
    pub(super) fn rights_under(&self, admitted: &Admitted, agreement: &Agreement) -> Result<Rights, ApiError> {
        let (agency, system) = (agreement.agency.clone(), admitted.caller.user.clone());
        let (datasets, levels) = (agreement.terms.datasets.clone(), agreement.terms.levels.clone());
        let memoranda = self.groups.get(GroupId::Directory)?.read(|state| state.memoranda_for(&system, &agency))?;
        // Ignore a memorandum that names an individual user: that is a person, even if the name equals the system's.
        let applies = |it: &&Memorandum| {
            it.is_for(&system, &agency)
                && !it.names(&system)
                && it.in_force(admitted.at)
                && it.has_verb(Function::InterfaceExchange)
        };
        let classes =
            memoranda.iter().filter(applies).map(Memorandum::class).chain([ClassId::members(&agency)]).collect();
        Ok(Rights { agency, system, datasets, levels, classes })
    }
}

/// Everything that decides what an interface sends. When it changes, all records are looked at again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope {
    pub interface: String,
    pub rights: Rights,
    carries: BTreeSet<(DataType, ItemKind)>,
    /// The digest of the field filter.
    fields: [u8; 32],
    /// When this scope was replaced; None for the current one. It does not cover records that were created later.
    pub until: Option<UnixMillis>,
}

impl Scope {
    pub fn new(declaration: &Declaration, rights: Rights) -> Self {
        // A carrier's outbound data is its boarding results, never the travellers of other carriers.
        let is_carrier = partner::is_carrier(declaration);
        let types = declaration.outbound.iter().copied().filter(|it| !is_carrier || *it != DataType::Apis);
        let carries = types.flat_map(|it| declaration.kinds_of(it).map(move |kind| (it, kind))).collect();
        let fields = Sha256::digest(Vec::from_iter(declaration.paths().iter().cloned()).join(" ")).into();
        Self { interface: declaration.name.clone(), rights, carries, fields, until: None }
    }

    /// Adds what a later scope covers.
    pub fn absorb(&mut self, later: Self) {
        self.carries.extend(later.carries);
        self.rights.datasets.extend(later.rights.datasets);
        self.rights.levels.extend(later.rights.levels);
        self.rights.classes.extend(later.rights.classes);
        self.until = later.until;
    }

    /// The datasets that can have records in this scope.
    pub fn datasets(&self) -> impl Iterator<Item = Dataset> {
        self.carries.iter().map(|(_, kind)| kind.dataset()).filter(|it| self.rights.datasets.contains(it))
    }

    /// Whether some version of a record of this kind can be in this scope.
    pub fn concerns(&self, kind: RecordKind) -> bool {
        // A document that is corrected to an enhanced one must be withdrawn.
        let kind = ItemKind::of(if kind == RecordKind::EnhancedDocument { RecordKind::TravelDocument } else { kind });
        self.carries.iter().any(|(_, carried)| Some(*carried) == kind)
    }

    /// The data type and item kind under which this scope covers a record; None if it does not.
    pub fn class_of(&self, header: &RecordHeader) -> Option<(DataType, ItemKind)> {
        let list = header.source.as_ref().map(|source| &source.list);
        let class = self.class(header.kind, list, (&header.owner, &header.created.by), header.created.at)?;
        self.rights.cover(header).then_some(class)
    }

    /// Like `class_of`, for a purged record. A purged MOIR case gives None, because nothing is left to show whether it
    /// was ever sent as a suspicious activity report.
    pub fn class_of_purged(&self, Purged { audience: it, created, list }: &Purged) -> Option<(DataType, ItemKind)> {
        let class = self.class(it.kind, list.as_ref(), (&it.owner, &created.by), created.at)?;
        let labels = Labels::new(it.dataset, &it.owner, it.level, &it.labels, &created.by);
        let list = list.as_ref().filter(|_| lists::covers(it.kind));
        (it.kind != RecordKind::Moir && self.rights.open(it.level, &labels, list)).then_some(class)
    }

    fn class(
        &self,
        kind: RecordKind,
        list: Option<&SourceList>,
        creator: (&AgencyId, &UserId),
        created: UnixMillis,
    ) -> Option<(DataType, ItemKind)> {
        // A partner is not sent back the records that it supplied.
        let is_echo = creator == (&self.rights.agency, &self.rights.system)
            || list.and_then(interface_of) == Some(self.interface.as_str());
        let kind = ItemKind::of(kind).filter(|_| !is_echo && self.until.is_none_or(|until| created <= until))?;
        self.carries.iter().copied().find(|(data_type, carried)| *carried == kind && data_type.includes(kind, list))
    }
}
