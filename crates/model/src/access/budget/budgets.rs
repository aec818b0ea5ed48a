//! Daily quotas on the records shown to callers. The configuration is replaced as a whole, and omitted values take
//! their defaults.
//!
//! The defaults are high enough that normal work never reaches them. Subject queries: a hundred travellers in a long
//! shift with ten hits each make a thousand records. The lane: a hundred travellers an hour for twelve hours, with four
//! records each. An agency of the department: 3% of a million daily travellers go to secondary inspection, with five
//! records each. An external agency: a thousand officers with ten records each.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::access::function::Function;
use crate::access::people::Agency;
use crate::access::people::agency::check_count;
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, RecordId, RoleId, check_code};
use crate::base::limits::{BUDGET_EXCEPTIONS_MAX, BUDGET_MAX};
use crate::records::record::Stamp;

crate::coded! {
    /// A channel through which records are shown. Each has its own quota and its own behaviour when that is spent.
    pub enum Way {
        /// Subject queries, views and lists. Over quota, the caller is refused until some records age out of the count.
        1 "desk" => Desk,
        /// Lane queries, which are never refused. Over quota, a hit shows only its action and minimal identifiers.
        2 "lane" => Lane,
        /// Batch queries, comparisons, and systems that act for many users. Over quota, they continue at a throttled
        /// rate.
        3 "vetting" => Vetting,
    }
}

impl Way {
    /// The channel that a function uses. `None` if it shows no records, or shows them only as evidence for oversight.
    pub fn of(function: Function, is_system: bool) -> Option<Self> {
        use Function as F;
        match function {
            F::PrimaryQuery | F::SecondaryInspect => Some(Self::Lane),
            F::BatchVetting | F::MatchingCompare | F::ManifestView => Some(Self::Vetting),
            // A carrier is shown no record. A feed is limited by its declaration, which two people signed.
            F::ManifestSubmit | F::InterfaceExchange => None,
            F::SubjectQuery
            | F::NcicQuery
            | F::RecordView
            | F::RecordHistory
            | F::RecordList
            | F::OverrideList
            | F::QueryHistory
            | F::Print
            | F::RedressCase
            | F::ManagementReport
            | F::LegalHold
            | F::RetentionManage
            | F::InterfaceManage
            | F::Export => Some(if is_system { Self::Vetting } else { Self::Desk }),
            F::LookoutCreate
            | F::LookoutUpdate
            | F::LookoutRemove
            | F::LookoutApprove
            | F::ListImport
            | F::OverrideRecord
            | F::OverrideEnd
            | F::MatchingPolicies
            | F::AuditRead
            | F::FindingsRead
            | F::ClusterStatus
            | F::ClusterAdministration
            | F::UserRequest
            | F::UserApprove
            | F::StandingRecord
            | F::UserCertify
            | F::UserSuspend
            | F::UserReinstate
            | F::UserClose
            | F::UserView
            | F::FunctionGrant
            | F::AgencyAdministration
            | F::AgreementDraft
            | F::AgreementReview
            | F::AgreementApprove
            | F::MemorandumAccept
            | F::AccessPolicies
            | F::SessionEnd
            | F::DisclosureCase
            | F::DisclosureApprove
            | F::DisclosureRead
            | F::RecordCreate
            | F::RecordUpdate
            | F::RecordRemove
            | F::DocumentFeed
            | F::CrossingRecord
            | F::ReferenceTables
            | F::CaseWrite
            | F::CaseApprove
            | F::IslandAuthorise => None,
        }
    }
}

/// Quotas, in distinct records per day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Budgets {
    /// Per account, for subject queries.
    pub desk: u32,
    /// Per account, at the lane.
    pub lane: u32,
    /// Per account for batch vetting, and per system.
    pub vetting: u32,
    /// For the subject queries of all accounts of one agency of the department together.
    pub agency: u32,
    /// Like `agency`, but for an external agency.
    pub agency_outside: u32,
    /// The subject query quota that every account is guaranteed. When an agency has spent its quota, only accounts that
    /// have used more than this are refused.
    pub sparing: u32,
    /// Subject query quotas by role, which replace `desk`. A user with several roles gets the highest.
    pub roles: BTreeMap<RoleId, u32>,
    /// Quotas of individual agencies.
    pub agencies: BTreeMap<AgencyId, u32>,
}

impl Default for Budgets {
    fn default() -> Self {
        Self {
            desk: 2_000,
            lane: 5_000,
            vetting: 20_000,
            agency: 200_000,
            agency_outside: 10_000,
            sparing: 200,
            roles: BTreeMap::new(),
            agencies: BTreeMap::new(),
        }
    }
}

/// The configured quotas. The defaults apply until some are set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetsInForce {
    pub budgets: Budgets,
    pub put: Stamp,
    pub version: u64,
}

impl Stored for BudgetsInForce {
    const TAG: u16 = 81;
    const VERSION: u8 = 1;
}

/// One caller's quota on one channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Allowance {
    /// The caller's own quota.
    pub own: u32,
    /// The agency's quota, if it applies.
    pub agency: Option<u32>,
    /// The guaranteed minimum.
    pub sparing: u32,
}

impl Budgets {
    /// The id of the quota configuration in request deduplication and audit events.
    pub fn object() -> RecordId {
        RecordId::of_object("budgets", "")
    }

    /// Checks every field; an error names it, as `roles.steward`.
    pub fn validate(&self) -> Result<(), Invalid> {
        let Self { desk, lane, vetting, agency, agency_outside, sparing, roles, agencies } = self;
        let defaults = [("desk", desk), ("lane", lane), ("vetting", vetting), ("agency", agency)];
        let defaults = defaults.into_iter().chain([("agency_outside", agency_outside), ("sparing", sparing)]);
        defaults.into_iter().try_for_each(|(field, budget)| check(field, *budget))?;
        check_count("roles", roles.len(), BUDGET_EXCEPTIONS_MAX)?;
        check_count("agencies", agencies.len(), BUDGET_EXCEPTIONS_MAX)?;
        for (role, budget) in roles {
            check_code("role", role.as_str()).map_err(|error| error.within("roles"))?;
            check(&format!("roles.{role}"), *budget)?;
        }
        for (agency, budget) in agencies {
            check_code("agency", agency.as_str()).map_err(|error| error.within("agencies"))?;
            check(&format!("agencies.{agency}"), *budget)?;
        }
        Ok(())
    }

    /// The quota of a user of an agency with these roles, scaled by a factor.
    pub fn allowance<'a>(
        &self,
        way: Way,
        agency: &Agency,
        roles: impl IntoIterator<Item = &'a RoleId>,
        times: u32,
    ) -> Allowance {
        let own = match way {
            Way::Desk => roles.into_iter().filter_map(|role| self.roles.get(role)).copied().max().unwrap_or(self.desk),
            Way::Lane => self.lane,
            Way::Vetting => self.vetting,
        };
        let usual = if agency.external { self.agency_outside } else { self.agency };
        let agency_quota = self.agencies.get(&agency.id).copied().unwrap_or(usual);
        let times = |budget: u32| budget.saturating_mul(times.max(1));
        // One bot must not slow down the lanes or the vetting of a whole agency.
        let agency = (way == Way::Desk).then_some(times(agency_quota));
        Allowance { own: times(own), agency, sparing: times(self.sparing) }
    }
}

impl Allowance {
    /// Whether these counts for the caller and the agency are within the quota.
    pub fn allows(&self, own: u32, agency: u32) -> bool {
        own <= self.own && (own <= self.sparing || self.agency.is_none_or(|most| agency <= most))
    }

    /// Whether these counts use up the quota.
    pub fn is_spent(&self, own: u32, agency: u32) -> bool {
        !self.allows(own.saturating_add(1), agency.saturating_add(1))
    }
}

fn check(field: &str, budget: u32) -> Result<(), Invalid> {
    if (1..=BUDGET_MAX).contains(&budget) {
        return Ok(());
    }
    Err(Invalid::new(field, format!("is {budget}, must be 1 to {BUDGET_MAX}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::people::testing::{agency, an_agency, role_id};

    fn allowance(budgets: &Budgets, way: Way, of: &str, roles: &[&str]) -> Allowance {
        let of = Agency { external: of == "FBI", ..an_agency(of) };
        let roles: Vec<RoleId> = roles.iter().map(|role| role_id(role)).collect();
        budgets.allowance(way, &of, &roles, 1)
    }

    #[test]
    fn t02_a_role_and_an_agency_may_have_budgets_of_their_own() {
        let roles = [("steward", 9_000), ("trainee", 50)].map(|(role, budget)| (role_id(role), budget));
        let budgets = Budgets { roles: roles.into(), agencies: [(agency("ICE"), 7)].into(), ..Budgets::default() };
        let own = |way, roles: &[&str]| allowance(&budgets, way, "CBP", roles).own;
        assert_eq!(own(Way::Desk, &[]), 2_000);
        assert_eq!(own(Way::Desk, &["officer"]), 2_000, "a role without a quota is ignored");
        assert_eq!(own(Way::Desk, &["trainee", "officer"]), 50);
        assert_eq!(own(Way::Desk, &["trainee", "steward"]), 9_000);
        assert_eq!((own(Way::Lane, &["trainee"]), own(Way::Vetting, &["trainee"])), (5_000, 20_000));
        let agency_quota = |of| allowance(&budgets, Way::Desk, of, &[]).agency;
        assert_eq!(
            [agency_quota("CBP"), agency_quota("FBI"), agency_quota("ICE")],
            [Some(200_000), Some(10_000), Some(7)]
        );
        assert_eq!(allowance(&budgets, Way::Lane, "ICE", &[]).agency, None, "lanes share no agency quota");
        let many = budgets.allowance(Way::Desk, &an_agency("CBP"), [], 1_000);
        assert_eq!((many.own, many.agency, many.sparing), (2_000_000, Some(200_000_000), 200_000));
    }

    #[test]
    fn t02_a_light_user_continues_when_the_agency_has_spent_its_budget() {
        let allowance = Allowance { own: 20, agency: Some(100), sparing: 5 };
        assert!(allowance.allows(20, 100) && !allowance.allows(21, 100));
        assert!(!allowance.allows(6, 101) && allowance.allows(5, 101));
        assert!(!allowance.is_spent(19, 99) && allowance.is_spent(20, 99), "the user's quota");
        assert!(allowance.is_spent(19, 100) && !allowance.is_spent(4, 100), "the agency's quota");
        assert!(allowance.is_spent(5, 5_000) && !allowance.is_spent(4, 5_000));
        let alone = Allowance { agency: None, ..allowance };
        assert!(alone.allows(20, u32::MAX) && alone.is_spent(20, 0));
    }

    #[test]
    fn a_wrong_budget_is_refused_by_its_field() {
        assert_eq!(Budgets::default().validate(), Ok(()));
        let field = |change: &dyn Fn(&mut Budgets)| {
            let mut budgets = Budgets::default();
            change(&mut budgets);
            budgets.validate().expect_err("refused").field
        };
        assert_eq!(field(&|budgets| budgets.desk = 0), "desk");
        assert_eq!(field(&|budgets| budgets.agency_outside = BUDGET_MAX + 1), "agency_outside");
        assert_eq!(field(&|budgets| budgets.roles = [(role_id("trainee"), 0)].into()), "roles.trainee");
        assert_eq!(field(&|budgets| budgets.agencies = [(agency("ICE"), 0)].into()), "agencies.ICE");
    }

    #[test]
    fn t02_all_desk_functions_count_and_the_lane_and_evidence_are_never_refused() {
        assert_eq!(Way::of(Function::PrimaryQuery, false), Some(Way::Lane));
        assert_eq!(Way::of(Function::PrimaryQuery, true), Some(Way::Lane));
        for function in [Function::SubjectQuery, Function::RecordView, Function::RecordHistory, Function::RecordList] {
            assert_eq!(Way::of(function, false), Some(Way::Desk), "{function}");
            assert_eq!(Way::of(function, true), Some(Way::Vetting), "{function} by a system");
        }
        assert_eq!(Way::of(Function::BatchVetting, false), Some(Way::Vetting));
        assert_eq!(Way::of(Function::AuditRead, false), None);
    }
}
