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

/// The part of a group's state that is about people. All of it is the directory's, but for the floors, which every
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
    /// How many memoranda there are for a grantee, ended ones with them, counted up to a limit.
    fn memoranda_count(&self, grantee: &Party, limit: usize) -> Read<usize>;
    /// The newest version of a role.
    fn role(&self, id: &RoleId) -> Read<Option<Role>>;
    /// An account.
    fn profile(&self, user: &UserId) -> Read<Option<Profile>>;
    /// Whether there is any account, closed ones with them.
    fn any_profile(&self) -> Read<bool>;
    /// The denials of an account that still count.
    fn scores(&self, user: &UserId) -> Read<Scores>;
    /// The floor of a party; 0 where there is none.
    fn floor(&self, party: &Party) -> Read<u64>;
    /// The account that a certificate is of.
    fn certificate(&self, key: CertificateKey) -> Read<Option<UserId>>;
    /// A session by the SHA-256 of its handle.
    fn session(&self, handle: &Hash) -> Read<Option<Session>>;
    /// The sessions of a user, those that are over with them.
    fn sessions_of(&self, user: &UserId) -> Read<Vec<Session>>;
    /// The path of a password of an account; none: nothing was ever set or tried.
    fn credential(&self, user: &UserId) -> Read<Option<Credential>>;
    /// The key by which the holder of an account signs.
    fn signing_key(&self, user: &UserId) -> Read<Option<SigningKey>>;
    /// Since when everybody must sign; none: only who has a key.
    fn signatures(&self) -> Read<Option<Signatures>>;
    /// What the founding ceremony must prove.
    fn ceremony(&self) -> Read<Option<Ceremony>>;
    /// The access policies in force; none: those that are built in.
    fn policy_bundle(&self) -> Read<Option<PolicyBundle>>;
    /// The access policies that wait for approval.
    fn proposed_bundle(&self) -> Read<Option<ProposedBundle>>;
    /// A case of disclosure.
    fn disclosure_case(&self, id: RecordId) -> Read<Option<DisclosureCase>>;
    /// For whom the accounting of disclosures is kept; none: nobody has set it.
    fn accounting(&self) -> Read<Option<Accounting>>;
    /// What the holder of a budget was shown.
    fn shown(&self, holder: &Holder, way: Way) -> Read<Shown>;
    /// What the next holder was, in order of key.
    fn shown_after(&self, holder: &Holder, way: Way) -> Read<Option<Shown>>;
    /// The budgets that somebody put; none: those that are built in.
    fn budgets(&self) -> Read<Option<BudgetsInForce>>;
}
