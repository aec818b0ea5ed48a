//! Which accounts, agreements and memoranda a reader can see (F36). The reader must also hold the function that the
//! call requires. A hidden object is reported as nonexistent.

use crate::access::function::Function;
use crate::access::people::memorandum::Grantee;
use crate::access::people::{Agency, Memorandum, Profile};
use crate::access::principal::Principal;
use crate::base::ids::AgencyId;
use crate::base::time::UnixMillis;

/// The reader.
#[derive(Debug, Clone, Copy)]
pub struct Viewer<'a> {
    pub principal: &'a Principal,
    pub agency: &'a Agency,
}

impl Viewer<'_> {
    /// Whether the reader sees an agency's objects. The operating agency is responsible for all accounts and
    /// agreements; any other agency sees only its own.
    pub fn sees_own_of(&self, agency: &AgencyId) -> bool {
        self.agency.operator || self.agency.id == *agency
    }

    /// Whether the reader sees an account, through its agency or as one of its superiors. A control officer may manage
    /// accounts of another agency.
    pub fn sees_account(&self, account: &Profile) -> bool {
        let user = &self.principal.user;
        self.sees_own_of(&account.agency)
            || account.control_officer.as_ref() == Some(user)
            || account.supervisors.contains(user)
    }

    /// Whether the reader sees a memorandum, through its owner or grantees, or as a custodian.
    pub fn sees_memorandum(&self, memorandum: &Memorandum, now: UnixMillis) -> bool {
        let is_grantee = match &memorandum.terms.grantee {
            Grantee::Agency(agency) => self.agency.id == *agency,
            Grantee::Users(users) => users.contains(&self.principal.user),
        };
        is_grantee || self.sees_own_of(&memorandum.terms.owner) || self.principal.holds(Function::MemorandumAccept, now)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::access::people::memorandum::{MemorandumStage, MemorandumSubject, MemorandumTerms};
    use crate::access::people::principal;
    use crate::base::ids::MemorandumId;
    use crate::command::people::testing::*;
    use crate::command::testing::World;
    use crate::storage::tables::{AGENCIES, PROFILES};

    fn seen(world: &World, reader: &str, sees: impl Fn(Viewer<'_>) -> bool) -> bool {
        let profile = world.account(reader);
        let agency = world.all(AGENCIES).get(&profile.agency).cloned().expect("an agency");
        let principal = principal(&profile, &agency, &[], &[], &[], world.time);
        sees(Viewer { principal: &principal, agency: &agency })
    }

    /// Checks every test reader against every test account.
    #[test]
    fn an_account_is_visible_to_its_agency_the_operator_and_its_superiors() {
        let mut world = World::with_people();
        // A control officer outside the operating agency manages an account of a third agency.
        world.edit("agent", |agent| agent.control_officer = Some(user("custodian")));
        let names: Vec<String> = world.all(PROFILES).keys().map(ToString::to_string).collect();
        for reader in &names {
            for holder in &names {
                let account = world.account(holder);
                let expected = match (world.account(reader).agency.as_str(), account.agency.as_str()) {
                    ("CBP", _) | ("ICE", "ICE") | ("FBI", "FBI") => true,
                    _ => reader == "custodian" && holder == "agent",
                };
                assert_eq!(seen(&world, reader, |viewer| viewer.sees_account(&account)), expected, "{reader} {holder}");
            }
        }
        world.edit("agent", |agent| {
            agent.control_officer = None;
            agent.supervisors = BTreeSet::from([user("custodian")]);
        });
        let agent = world.account("agent");
        assert!(seen(&world, "custodian", |viewer| viewer.sees_account(&agent)), "a supervisor sees the account");
        world.edit("agent", |agent| agent.supervisors.clear());
        let agent = world.account("agent");
        assert!(!seen(&world, "custodian", |viewer| viewer.sees_account(&agent)), "no longer the account's superior");
    }

    #[test]
    fn a_memorandum_is_seen_by_owner_and_grantee_custodian_and_operator() {
        let mut world = World::with_people();
        let now = world.time;
        let mut third = an_account("third", "ICE", crate::access::principal::Category::General, &[], now);
        third.agency = agency("ICE");
        world.set(PROFILES, third.user.clone(), third);
        let mut memorandum = Memorandum {
            id: MemorandumId::new("m-1").expect("code"),
            terms: MemorandumTerms {
                owner: agency("FBI"),
                subject: MemorandumSubject::LevelFour(()),
                grantee: Grantee::Users(BTreeSet::from([user("third")])),
                verbs: BTreeSet::from([Function::RecordView]),
                from: now,
                to: UnixMillis(now.0 + 1),
            },
            stage: MemorandumStage::Drafted,
            drafted: by("agent", now),
            accepted: None,
            ended: None,
            version: 1,
        };
        let sees =
            |memorandum: &Memorandum, who: &str| seen(&world, who, |viewer| viewer.sees_memorandum(memorandum, now));
        assert!(["agent", "fsco", "third", "custodian", "officer"].iter().all(|who| sees(&memorandum, who)));
        memorandum.terms.grantee = Grantee::Users(BTreeSet::from([user("officer")]));
        assert!(!sees(&memorandum, "third"), "the memorandum names another user");
        memorandum.terms.grantee = Grantee::Agency(agency("ICE"));
        assert!(sees(&memorandum, "third"));
        assert!(
            seen(&world, "third", |viewer| !viewer.sees_own_of(&agency("FBI")) && viewer.sees_own_of(&agency("ICE")))
        );
    }
}
