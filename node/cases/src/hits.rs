//! The hits of an inspection that not everyone may see: who sees them, escalates them and decides them.

use model::access::function::Function;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::RecordId;
use model::cluster::feature::Feature;
use model::records::case::{CaseFile, HitId, MatchVerdict};
use node_core::gate::Admitted;
use node_core::records::Heading;
use node_core::runtime::error::ApiError;
use node_core::services::cases::summary::was_shown_here;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::cases::write::optional_id;
use node_core::services::primary::open_referrals::unchecked_partners;
use node_core::services::reading::record_id;
use node_core::services::requests::request_id;
use node_core::services::writing::change_answer;
use node_core::services::writing::handlers::Reply;
use proto::convert::cases::reason;
use proto::v1 as message;

use crate::change::{actor, is_current, must_be_here};
use crate::service::CaseService;

fn hit_named(lookout: &str, partner_hit: u32) -> Result<HitId, Invalid> {
    match (optional_id("lookout", lookout)?, partner_hit) {
        (Some(id), 0) => Ok(HitId::Lookout(id)),
        (None, 1..) => Ok(HitId::Partner(partner_hit)),
        _ => Err(Invalid::new("lookout", "give either a lookout or the number of a partner hit".into())),
    }
}

fn invalid(field: &str, reason: &str) -> ApiError {
    Invalid::new(field, reason.into()).into()
}

impl CaseService {
    /// Whether the caller may see the record behind a hit.
    pub(crate) async fn sees_hit(&self, admitted: &Admitted, hit: HitId) -> Result<bool, ApiError> {
        Ok(match hit {
            HitId::Partner(_) => self.case_reader.can_use(admitted, Function::NcicQuery),
            HitId::Lookout(id) => {
                self.case_reader.can_use(admitted, Function::RecordView)
                    && self.case_reader.named_record(&self.case_reader.as_viewer(admitted), id).await?.is_some()
            }
        })
    }

    pub(crate) async fn can_answer_an_escalation(
        &self,
        admitted: &Admitted,
        seen: &SeenCase,
    ) -> Result<bool, ApiError> {
        for escalation in seen.annex.escalations.iter().filter(|it| it.pending) {
            if self.sees_hit(admitted, escalation.hit).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds partner hits, instructions and escalations to the message of an inspection, and the lookouts that it quotes
    /// to `named`.
    pub(crate) async fn add_hits(
        &self,
        admitted: &Admitted,
        seen: &SeenCase,
        is_newest: bool,
        body: &mut message::CaseRecord,
        named: &mut Vec<RecordId>,
    ) -> Result<(), ApiError> {
        let file = seen.file();
        let is_assigned = is_newest
            && seen.case.port == admitted.caller.port
            && self.case_reader.can_use(admitted, Function::SecondaryInspect)
            && file.is_assigned(&actor(admitted, seen, Function::SecondaryInspect));
        let escalates = is_assigned && self.inspector.stores_annexes()?;
        let actions = |hit: HitId, is_seen: bool| {
            let escalation = file.escalated().find(|it| it.hit == hit).map(|it| &it.asked);
            Some(message::HitActions {
                escalated_by: escalation.map(|it| it.by.to_string()).unwrap_or_default(),
                escalated_at: escalation.map(|it| it.at.rfc3339_seconds()).unwrap_or_default(),
                can_decide: is_seen && (is_assigned || (is_newest && escalation.is_some())),
                can_escalate: !is_seen && escalates && escalation.is_none(),
            })
        };
        for found in &seen.case.matches {
            let id = found.lookout.to_string();
            let Some(shown) = body.matches.iter_mut().find(|it| it.lookout == id) else { continue };
            shown.actions = actions(HitId::Lookout(found.lookout), !shown.restricted);
            shown.instructions = self.case_reader.instructions_for(admitted, found)?;
            named.extend((!shown.instructions.is_empty()).then_some(found.lookout));
        }
        let is_certified = self.case_reader.can_use(admitted, Function::NcicQuery);
        for (number, hit) in (1..).zip(&seen.annex.partner_hits) {
            let mut shown = message::CasePartnerHit {
                number,
                partner: hit.partner.clone(),
                vehicle: hit.vehicle,
                dangerous: hit.dangerous,
                refers: hit.refers(),
                verdict: hit.verdict.to_string(),
                actions: actions(HitId::Partner(number), is_certified),
                ..Default::default()
            };
            if is_certified {
                let record = hit.record.clone();
                (shown.confirmation, shown.reason) = (hit.confirmation.clone(), hit.reason.clone());
                shown.record = Some(message::PartnerHit {
                    subject: 0,
                    reference: record.reference,
                    category: record.category,
                    name: record.name,
                    birth_date: record.birth_date,
                    summary: record.summary,
                    agency: record.agency,
                    dangerous: hit.dangerous,
                    advisory: hit.advisory,
                });
            }
            body.partner_hits.push(shown);
        }
        body.unchecked_partners = unchecked_partners(&seen.annex);
        Ok(())
    }

    pub(crate) async fn escalate_hit(
        &self,
        admitted: &Admitted,
        request: message::EscalateHitRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, hit) =
            (request_id(&request.request_id)?, hit_named(&request.lookout, request.partner_hit)?);
        let why = reason("reason", &request.reason)?;
        let seen = self.case_reader.case_by_id(admitted, record_id(&request.id)?).await?;
        self.may_work(admitted, &seen, Function::SecondaryInspect)?;
        if !self.inspector.stores_annexes()? {
            let text = format!(
                "needs feature level {}: finish the upgrade (`portcullis cluster upgrade`)",
                Feature::InspectionAnnexes.level()
            );
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        let mut file = seen.file();
        if is_current(&seen, request.expected_version)? {
            if self.sees_known_hit(admitted, &file, hit).await? {
                return Err(invalid(hit.field(), "is a record that you can see: confirm or reject it"));
            }
            file.escalate(hit, &why, &actor(admitted, &seen, Function::SecondaryInspect))?;
        }
        let draft = self.case_writer.file_draft(admitted, Heading::after(seen.header), &file).await?;
        let records = vec![(draft, Some(request.expected_version))];
        change_answer(
            self.case_writer
                .write_cases(admitted, (id_of_request, self.case_writer.request_digest(&request)), records)
                .await?,
            Vec::new(),
        )
    }

    pub(crate) async fn decide_case_hit(
        &self,
        admitted: &Admitted,
        request: message::DecideHitRequest,
    ) -> Reply<message::ChangeResponse> {
        Box::pin(self.decide_hit_as(Function::SecondaryInspect, admitted, request)).await
    }

    pub(crate) async fn decide_escalated_hit(
        &self,
        admitted: &Admitted,
        request: message::DecideHitRequest,
    ) -> Reply<message::ChangeResponse> {
        Box::pin(self.decide_hit_as(Function::CaseApprove, admitted, request)).await
    }

    async fn decide_hit_as(
        &self,
        function: Function,
        admitted: &Admitted,
        request: message::DecideHitRequest,
    ) -> Reply<message::ChangeResponse> {
        let key = (request_id(&request.request_id)?, self.case_writer.request_digest(&request));
        let (hit, why) = (hit_named(&request.lookout, request.partner_hit)?, reason("reason", &request.reason)?);
        let verdict = MatchVerdict::from_code(&request.verdict).unwrap_or(MatchVerdict::Undecided);
        let seen = self.case_reader.case_by_id(admitted, record_id(&request.id)?).await?;
        self.may_work_anywhere(admitted, &seen, function)?;
        if seen.inspection().is_none() {
            return Err(invalid("id", "is not a secondary inspection"));
        }
        let (mut file, mut adopted) = (seen.file(), Vec::new());
        if is_current(&seen, request.expected_version)? {
            if !self.sees_known_hit(admitted, &file, hit).await? {
                return Err(invalid(hit.field(), "is a record that you cannot see: escalate it"));
            }
            if file.escalated().all(|it| it.hit != hit) {
                must_be_here(admitted, &seen)?;
            }
            if let (HitId::Lookout(id), MatchVerdict::Confirmed) = (hit, verdict)
                && self.case_reader.override_in_force(admitted, file.case.match_mut(id)?).await?.is_some()
            {
                return Err(invalid("lookout", "has an override from this case: end the override first"));
            }
            file.decide(hit, verdict, why, &actor(admitted, &seen, function))?;
            if has_vehicle_hit(&file) {
                let mut companions = self.companions(admitted, &seen).await.members;
                adopted = self.share_vehicle_verdicts(admitted, function, &seen, &file, &mut companions).await?;
            }
        }
        let draft = self.case_writer.file_draft(admitted, Heading::after(seen.header), &file).await?;
        adopted.insert(0, (draft, Some(request.expected_version)));
        let outcome = self.case_writer.write_cases(admitted, key, adopted).await?;
        let confirms = verdict == MatchVerdict::Confirmed && matches!(hit, HitId::Lookout(_));
        let warning = if confirms { self.notify_or_warn(admitted, &file.case).await } else { None };
        change_answer(outcome, Vec::from_iter(warning))
    }

    /// As [`Self::sees_hit`], but a lookout that the caller may not even know of reads as missing.
    async fn sees_known_hit(&self, admitted: &Admitted, file: &CaseFile, hit: HitId) -> Result<bool, ApiError> {
        let is_seen = self.sees_hit(admitted, hit).await?;
        let is_known = match hit {
            HitId::Partner(_) => file.verdict(&hit).is_some(),
            HitId::Lookout(id) => file
                .case
                .matches
                .iter()
                .any(|it| it.lookout == id && (is_seen || was_shown_here(admitted, &file.case, it))),
        };
        if is_known { Ok(is_seen) } else { Err(invalid(hit.field(), "is not a hit of this case")) }
    }
}

/// Whether a verdict in this inspection may concern its companions too.
pub(crate) fn has_vehicle_hit(file: &CaseFile) -> bool {
    file.case.matches.iter().any(|it| it.vehicle) || file.annex.partner_hits.iter().any(|it| it.vehicle)
}
