//! The signed statements that propose and approve a bundle (the changes of one proposal). Both contain the same
//! description of the bundle.

use std::collections::BTreeSet;
use std::fmt::Display;

use super::Act;
use crate::access::governance::Item;
use crate::access::proposal::{Account, Bundle, Eligibility, Partner, When, fingerprint};
use crate::access::reference::entry_rules::{OFF, ON, RulesChange};
use crate::access::screening_profile::needs_no_attestation;
use crate::access::team::BuiltInRole;
use crate::access::trust_roots::Root;
use crate::access::waiting::{self, Power};
use crate::base::ids::{RecordId, to_hex};
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::command::governance::Change;
use crate::command::people::common::request_digest;
use crate::screening::policy::{Policy, Weighing};
use crate::storage::proposals::Proposal;

// Like all statements, these texts can never change: entries are verified again whenever they are applied again.
const ATTESTED: &str = "the signer who records standing vouches for each investigation, course and nationality below, \
                        and attests those without a date as of the day of their signature";
const VOUCHED: &str = "the signers vouch for each person below";
const ADMINISTRATOR: &str = "administrator and national control officer, who may assign every function";
const FINGERPRINT_COMPARED: &str =
    "the approver has compared the fingerprint with its holder, in person or by telephone";
const HANDED_OVER: &str = "the successor becomes the control officer of the leaving administrator's accounts, with their \
                           grants; the leaving account is closed for good, and its open proposals are withdrawn";
const CREDENTIALS_CHECKED: &str = "the proposer has made the successor's signing key, certificate and invitation; the approver has \
                    checked that the successor alone holds them";
const AUTHENTIC: &str = "each signer has compared these SHA-256 fingerprints with an independent source";

/// What the signers state about the holders of new accounts.
fn standing_of<'a>(accounts: impl IntoIterator<Item = &'a Account>, level: Level) -> &'static str {
    let mut accounts = accounts.into_iter().peekable();
    if accounts.peek().is_some() && accounts.all(|it| Act::omits_standing(it, level)) { VOUCHED } else { ATTESTED }
}

impl Act {
    /// Proposes a bundle. A new signing key is proposed without a signature, since its holder may have no other key.
    #[doc(hidden)]
    pub fn propose(bundle: &Bundle) -> Option<Self> {
        Self::propose_at(bundle, Level::NEWEST)
    }

    /// Like [`Self::propose`], with the text that applies at a given feature level.
    pub(super) fn propose_at(bundle: &Bundle, level: Level) -> Option<Self> {
        match bundle {
            Bundle::SigningKey(_) => None,
            _ => Some(Self::new("make a proposal").bundle(bundle, level)),
        }
    }

    /// Approves a proposal by its text. Replicas refuse any text but that of [`Self::proposal_text`].
    #[doc(hidden)]
    pub fn approve_proposal(id: RecordId, text: &str) -> Self {
        let mut act = Self::new("approve a proposal").with("proposal", id);
        act.0.push_str(text);
        act
    }

    /// The text that a proposal's approvers read and sign at a feature level.
    #[doc(hidden)]
    pub fn proposal_text(proposal: &Proposal, level: Level) -> String {
        Self(String::new()).with("proposed by", &proposal.proposed.by).bundle(&proposal.bundle, level).0
    }

    /// Whether the text leaves out an account's standing: its investigation, courses and nationality. This depends on
    /// the feature level, because earlier releases require standing even for accounts at the station `no-port`, and
    /// their replicas must verify the same text.
    #[doc(hidden)]
    pub fn omits_standing(account: &Account, level: Level) -> bool {
        level.has(Feature::ScreeningProfile) && needs_no_attestation(account)
    }

    fn bundle(self, bundle: &Bundle, level: Level) -> Self {
        match bundle {
            Bundle::Accounts(accounts) => {
                let act = self.with("change", "create accounts").with("accounts", accounts.len());
                let act = act.with("standing", standing_of(accounts.iter(), level));
                accounts.iter().fold(act, |act, account| act.account(account, level))
            }
            Bundle::Replacement(it) => self
                .with("change", "replace an administrator")
                .with("leaving", &it.leaving)
                .with("effect", HANDED_OVER)
                .with("standing", standing_of([&it.successor], level))
                .account(&it.successor, level)
                .with("  key", to_hex(&it.key))
                .with("  fingerprint", fingerprint(&it.key))
                .with("check", CREDENTIALS_CHECKED),
            Bundle::Partner(partner) => self.with("change", "add a partner").partner(partner),
            Bundle::SigningKey((user, key)) => self
                .with("change", "register a signing key")
                .with("user", user)
                .with("key", to_hex(key))
                .with("fingerprint", fingerprint(key))
                .with("check", FINGERPRINT_COMPARED),
            Bundle::Invitation((user, digest)) => self
                .with("change", "issue an invitation, with which its bearer sets the account's password")
                .with("user", user)
                .with("invitation digest", to_hex(digest)),
            Bundle::Delegation(users) => {
                self.with("change", "appoint administrators, who may assign every function").all("users", users)
            }
            Bundle::Profile(on) => {
                self.with("change", "set the profile").with("profile", if *on { "small-team" } else { "standard" })
            }
            Bundle::Passkeys(required) => self
                .with("change", "set whether approvers who sign in by password need a passkey")
                .with("passkeys", if *required { "required" } else { "optional" }),
            Bundle::TrustRoots(roots) => {
                let act =
                    self.with("change", "trust certificates for chips and seals").with("certificates", roots.len());
                roots.iter().fold(act.with("check", AUTHENTIC), |act, Root { fingerprint, state, name, reinstates }| {
                    let verb = if *reinstates { "reinstate" } else { "root" };
                    act.with(verb, format!("{} {state} {name}", to_hex(fingerprint)))
                })
            }
            Bundle::Change(change) => self.waiting(change),
        }
    }

    fn waiting(self, change: &waiting::Change) -> Self {
        use waiting::Change as C;
        match change {
            C::Policies(it) => {
                let act = self.with("change", "set the matching policies").with("version", it.version);
                it.policies.iter().fold(act, Self::matching_policy)
            }
            C::Classes((entries, version)) => self
                .with("change", "replace the classes of admission")
                .with("from version", version)
                .with("classes", entries.len())
                .each("digest", request_digest(entries).ok().map(|digest| to_hex(&digest.0))),
            C::EntryRules((RulesChange::Replace(entries), version)) => self
                .with("change", "replace the entry rules")
                .with("from version", version)
                .with("rows", entries.len())
                .each("digest", request_digest(entries).ok().map(|digest| to_hex(&digest.0))),
            C::EntryRules((RulesChange::Switch(is_on), version)) => self
                .with("change", "switch the entry rules")
                .with("from version", version)
                .with("position", if *is_on { ON } else { OFF }),
            C::EntryRules((RulesChange::Clear(kinds), version)) => self
                .with("change", "clear a mark of the entry rules")
                .with("from version", version)
                .with("mark", kinds.to_string()),
            C::EntryRules((RulesChange::Declare(kinds), version)) => self
                .with("change", "set a mark of the entry rules")
                .with("from version", version)
                .with("mark", kinds.to_string()),
            C::SourceLimit((agency, source, percent)) => self
                .with("change", "raise the change limit of a source")
                .with("agency", agency)
                .with("source", source)
                .with("percent", percent),
            C::Grant((user, power)) => {
                let act = self.with("change", "grant access").with("user", user);
                match power {
                    Power::Role(role) => act.with("role", role),
                    Power::Function(function) => act.with("function", function),
                    Power::Assignment((function, from, to)) => act.window(*function, *from, *to),
                }
            }
            C::Role((role, functions, version)) => {
                self.with("change", "widen a role").part(Self::put_role(role, functions, *version))
            }
        }
    }

    fn matching_policy(self, policy: &Policy) -> Self {
        let Policy { name, lists, purposes, threshold, weighing: Weighing { birth_date, nationality, weak_aliases } } =
            policy;
        self.with("policy", name)
            .any("  lists", lists)
            .any("  purposes", purposes)
            .with("  threshold in millionths", threshold.parts())
            .with("  birth date", birth_date)
            .with("  nationality", nationality)
            .with("  weak aliases", weak_aliases)
    }

    /// Adds one line of codes, unless there are none.
    fn any<T: Display>(self, name: &str, codes: &BTreeSet<T>) -> Self {
        if codes.is_empty() { self } else { self.all(name, codes) }
    }

    fn account(self, account: &Account, level: Level) -> Self {
        // No `..`, so that a new field must be handled here.
        let Account {
            user,
            agency,
            category,
            control_officer,
            supervisors,
            stations,
            datasets,
            certificates,
            eligibility: Eligibility { investigation, completed, course, ncic, foreign_service_national },
            built_in_role,
            roles,
            justification,
            invitation,
        } = account;
        let when = |when: When| match when {
            When::Attested(()) => "attested".to_string(),
            When::At(at) => at.to_string(),
        };
        let mut act = self
            .with("account", user)
            .with("  agency", agency)
            .with("  category", category)
            .each("  built-in role", built_in_role)
            .each("  appointment", (*built_in_role == Some(BuiltInRole::Administrator)).then_some(ADMINISTRATOR))
            .any("  roles", roles)
            .any("  stations", stations)
            .any("  datasets", datasets)
            .with("  control officer", control_officer)
            .any("  supervisors", supervisors)
            .each("  certificate", certificates);
        if !Self::omits_standing(account, level) {
            act = act
                .with("  investigation", format!("{investigation}, adjudicated favourably"))
                .with("  investigation completed", when(*completed))
                .each("  course passed", course.map(when))
                .each("  ncic test passed", ncic.map(when))
                .with("  nationality", if *foreign_service_national { "foreign service national" } else { "national" });
        }
        act.each("  need to know", justification).each("  invitation digest", invitation.map(|digest| to_hex(&digest)))
    }

    /// Describes a new partner. Its agreement, charter, interfaces and API key each have the same text as when they are
    /// signed separately.
    fn partner(self, partner: &Partner) -> Self {
        let Partner { agency, accepts_level_one, agreement, terms, charter, interfaces, api_key } = partner;
        let head = self
            .with("agency", &agency.id)
            .with("name, if it is new", &agency.name)
            .with("kind, if none is on record", agency.kind)
            .each("the agency accepts", accepts_level_one.then_some("that all users see its level 1 records"))
            .with("agreement", "drafted, reviewed and approved by the signers")
            .each("API key", api_key.as_ref().map(|_| "issued by the signers; the proposer has its secret"));
        let charter = charter.iter().map(|it| Self::describe(&Change::Put((Item::Charter(it.clone()), 0))));
        std::iter::once(Self::draft_agreement((&agency.id, agreement), terms, 0))
            .chain(charter)
            .chain(interfaces.iter().map(|it| Self::put_interface(it, 0)))
            .chain(api_key.iter().map(Self::issue_api_key))
            .fold(head, Self::part)
    }

    fn part(mut self, part: Self) -> Self {
        for (at, line) in part.0.split_inclusive('\n').enumerate() {
            self.0.push_str(if at == 0 { "" } else { "  " });
            self.0.push_str(line);
        }
        self
    }
}
