//! What a rule may read about accounts and access.

use crate::access::budget::{BudgetsInForce, Holder, Shown, Way};
use crate::access::people::CertificateKey;
use crate::access::people::{
    Agency, Agreement, Ceremony, Credential, Memorandum, Party, Profile, Role, Scores, Signatures, SigningKey,
};
use crate::access::policy_bundle::{PolicyBundle, ProposedBundle};
use crate::access::session::Session;
use crate::audit::disclosure::{Accounting, DisclosureCase};
use crate::base::ids::{AgencyId, AgreementId, MemorandumId, RecordId, RoleId, UserId};
use crate::crypto::merkle::Hash;
use crate::storage::view::Read;

/// The part of a group's state that concerns accounts. All of it is in the directory, except the floors, which every
/// group has.
pub trait PeopleView {
    /// An agency.
    fn agency(&self, agency: &AgencyId) -> Read<Option<Agency>>;
    /// An agreement of an agency.
    fn agreement(&self, agency: &AgencyId, id: &AgreementId) -> Read<Option<Agreement>>;
    /// All agreements of an agency, in order of id.
    fn agreements(&self, agency: &AgencyId) -> Read<Vec<Agreement>>;
    /// A memorandum.
    fn memorandum(&self, id: &MemorandumId) -> Read<Option<Memorandum>>;
    /// The number of memoranda for a grantee, including ended ones, up to a limit.
    fn memoranda_count(&self, grantee: &Party, limit: usize) -> Read<usize>;
    /// The newest version of a role.
    fn role(&self, id: &RoleId) -> Read<Option<Role>>;
    /// An account.
    fn profile(&self, user: &UserId) -> Read<Option<Profile>>;
    /// Whether any account exists, including closed ones.
    fn any_profile(&self) -> Read<bool>;
    /// The denials of an account that still count.
    fn scores(&self, user: &UserId) -> Read<Scores>;
    /// The revocation floor of a party: access decisions from a lower epoch are refused. 0 if there is none.
    fn floor(&self, party: &Party) -> Read<u64>;
    /// The account that a certificate belongs to.
    fn certificate(&self, key: CertificateKey) -> Read<Option<UserId>>;
    /// A session by the SHA-256 of its handle.
    fn session(&self, handle: &Hash) -> Read<Option<Session>>;
    /// The sessions of a user, including expired ones.
    fn sessions_of(&self, user: &UserId) -> Read<Vec<Session>>;
    /// An account's password credentials. `None` if nothing was ever set or attempted.
    fn credential(&self, user: &UserId) -> Read<Option<Credential>>;
    /// An account holder's public signing key.
    fn signing_key(&self, user: &UserId) -> Read<Option<SigningKey>>;
    /// Since when everyone must sign. If `None`, only users with a key must.
    fn signatures(&self) -> Read<Option<Signatures>>;
    /// The digest that verifies the one-time secret for creating the cluster's first accounts.
    fn ceremony(&self) -> Read<Option<Ceremony>>;
    /// The access policies in force. `None` means the built-in ones.
    fn policy_bundle(&self) -> Read<Option<PolicyBundle>>;
    /// The access policies that wait for approval.
    fn proposed_bundle(&self) -> Read<Option<ProposedBundle>>;
    /// A disclosure request and its decision.
    fn disclosure_case(&self, id: RecordId) -> Read<Option<DisclosureCase>>;
    /// The scope of the accounting of disclosures, if it has been set.
    fn accounting(&self) -> Read<Option<Accounting>>;
    /// The records shown to a quota holder through one channel (`way`): desk, lane or vetting.
    fn shown(&self, holder: &Holder, way: Way) -> Read<Shown>;
    /// The records shown to the quota holder that follows this one in key order.
    fn shown_after(&self, holder: &Holder, way: Way) -> Read<Option<Shown>>;
    /// The configured quotas. `None` means the built-in ones.
    fn budgets(&self) -> Read<Option<BudgetsInForce>>;
}
