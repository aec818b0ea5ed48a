//! The search for misuse (T01, F61, F80). Runs the rules of `crates/model/src/audit/misuse/` over all audit logs, user by
//! user, because rules depend on a user's earlier events. Nothing is stored: each search recomputes its findings.
//!
//! The built-in rules see whole events. The caller's own rules see only what the caller may see, because the caller
//! could otherwise put a person's name in a rule to learn whether a hidden record is about that person.
//!
//! Callers cannot learn whether there are findings about themselves: their own events are not scanned. No metric or
//! event reveals the number of findings.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use model::access::people::{Profile, Viewer};
use model::audit::event::EventKind;
use model::audit::found_by::FoundBy;
use model::audit::groups::told;
use model::audit::leaf::StoredLeaf;
use model::audit::misuse::rules::Rule;
use model::audit::misuse::{Finding, Rules, Watch};
use model::base::error::Invalid;
use model::base::ids::{GroupId, UserId};
use model::base::limits::{MISUSE_RULES_BYTES_MAX, PAGE_MAX};
use model::base::time::UnixMillis;
use proto::v1 as message;
use tokio::time::Instant;

use crate::audit::{Receipt, Released, Unreleased};
use crate::gate::Admitted;
use crate::records::near::{Circle, Circles};
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::Redaction;
use crate::services::audit_log::evidence::Gatherer;
use crate::services::audit_log::withheld::UNDISCLOSED;
use crate::services::audit_log::{AuditService, FINDINGS};
use crate::services::shards::log_reads::{LogPeriod, Order};
use crate::services::shards::logs::{Logs, MergedLeaf};

/// Limits on the events and time of one call; the next call continues.
const SCANNED_MAX: usize = 20_000;
const TIME_MAX: Duration = Duration::from_millis(500);
/// Accounts per read.
const ACCOUNTS: usize = 256;

/// Search criteria.
struct Wanted {
    rules: Rules,
    /// Whether the rules in use have their built-in settings.
    is_built_in: bool,
    /// Whether the caller asked for some rules only.
    is_filtered: bool,
    /// Restricts the search to one user.
    user: Option<UserId>,
}

/// A search cursor: the current user, and a position in each log.
#[derive(Debug, Clone, PartialEq, Eq)]
struct ScanCursor {
    /// The range of events scanned for each user.
    from: Vec<u64>,
    end: Vec<u64>,
    /// The current user and their next event in each log. None at the start.
    at: Option<(UserId, Vec<u64>)>,
}

type Found = Vec<message::Finding>;

impl AuditService {
    pub(super) async fn find_misuse(
        &self,
        admitted: &Admitted,
        request: message::FindingsRequest,
    ) -> Result<Released<message::FindingsResponse>, ApiError> {
        let chosen = rules(&request)?;
        let wanted = Wanted {
            is_built_in: chosen
                == rules(&message::FindingsRequest { only: request.only.clone(), ..Default::default() })?,
            is_filtered: !request.only.is_empty(),
            rules: chosen,
            user: if request.user.is_empty() { None } else { Some(UserId::new(&request.user)?) },
        };
        let logs = match request.group.as_str() {
            "" => self.shards.current_logs(admitted).await?,
            group => {
                self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
                Logs::only(self.audit_group(group)?, admitted).await?
            }
        };
        let cursor = match request.page_token.as_str() {
            "" => begin(&logs, &request).await?,
            token => ScanCursor::read(token)
                .ok_or_else(|| Invalid::new("page_token", "is not a token from this search".into()))?,
        };
        let (mut ends, behind) = (cursor.end.clone().into_iter(), logs.lagging_names());
        let searches = self.searches.enter(admitted.left()?).await?;
        let (service, reader) = (self.clone(), admitted.clone());
        let scan = async move {
            let _searches = searches;
            service.scan_users(&reader, &logs, &wanted, cursor).await
        };
        let scanned = self.work.drive(Box::pin(scan)).await;
        let (findings, next) =
            scanned.unwrap_or_else(|| Err(ApiError::Internal("a search for misuse panicked".into())))?;
        let body = message::FindingsResponse {
            findings,
            next_page_token: next.map(|next| next.to_string()).unwrap_or_default(),
            end: ends.next().unwrap_or_default(),
            end_added: ends.collect(),
            behind,
            audit: None,
        };
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(FINDINGS.kind), admitted.payload()))
            .await
    }

    /// Scans users from a cursor until the page is full.
    async fn scan_users(
        &self,
        reader: &Admitted,
        logs: &Logs,
        wanted: &Wanted,
        cursor: ScanCursor,
    ) -> Result<(Found, Option<ScanCursor>), ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let tables: &search::Tables = &self.tables;
        let mut scan = MisuseScan {
            service: self,
            wanted,
            gatherer: Gatherer::new(self),
            circles: Circles::new(directory, &self.records, tables, &self.colleagues, &wanted.rules, reader.at),
            redaction: self.redactor.redaction(reader),
            found: Vec::new(),
            looked_at: 0,
            begun: Instant::now(),
        };
        let ScanCursor { from, end, at } = cursor;
        let mut after = at.as_ref().map(|(user, _)| user.clone());
        let mut accounts: VecDeque<Profile> = VecDeque::new();
        if let Some(user) = wanted.user.as_ref().or(after.as_ref()) {
            accounts.extend(directory.read(|state| state.profile(user))?);
        }
        loop {
            if accounts.is_empty() && wanted.user.is_none() {
                accounts.extend(directory.read(|state| state.profiles(after.as_ref(), ACCOUNTS))?.rows);
            }
            let Some(profile) = accounts.pop_front() else { return Ok((scan.found, None)) };
            after = Some(profile.user.clone());
            // A page must not end on a hidden user, because the next page's token would name them.
            if !is_shown(reader, &profile) {
                continue;
            }
            let resume_at = at.as_ref().filter(|(user, _)| *user == profile.user);
            let left = scan.scan_user(logs, &profile, resume_at.map_or(&from, |(_, next)| next), &end).await?;
            if left.is_some() || scan.is_enough() {
                let at = Some((profile.user, left.unwrap_or_else(|| end.clone())));
                return Ok((scan.found, Some(ScanCursor { from, end, at })));
            }
        }
    }
}

/// Whether the caller may see an account's findings: only for visible accounts, and never their own.
pub(super) fn is_shown(reader: &Admitted, profile: &Profile) -> bool {
    let sees = reader
        .authorised
        .as_ref()
        .is_none_or(|on| Viewer { principal: &on.known.principal, agency: &on.known.agency }.sees_account(profile));
    sees && profile.user != reader.caller.user
}

/// The requested rules.
fn rules(request: &message::FindingsRequest) -> Result<Rules, ApiError> {
    if request.rules.len() > MISUSE_RULES_BYTES_MAX {
        let text = format!("have {} bytes, at most {MISUSE_RULES_BYTES_MAX} are allowed", request.rules.len());
        return Err(Invalid::new("rules", text).into());
    }
    let rules = match request.rules.as_str() {
        "" => Rules::default(),
        text => serde_json::from_str(text).map_err(|error| Invalid::new("rules", error.to_string()))?,
    };
    rules.validate().map_err(|error| error.within("rules"))?;
    let known = |code: &String| {
        Rule::from_code(code).ok_or_else(|| Invalid::new("only", format!("`{code}` is not a rule: {}", codes())))
    };
    let only: BTreeSet<Rule> = request.only.iter().map(known).collect::<Result<_, _>>()?;
    Ok(if only.is_empty() { rules } else { rules.only(&only) })
}

fn codes() -> String {
    Rule::ALL.iter().map(|rule| rule.code()).collect::<Vec<_>>().join(", ")
}

/// The initial cursor for the logs as they are now.
async fn begin(logs: &Logs, request: &message::FindingsRequest) -> Result<ScanCursor, ApiError> {
    let time = |field: &str, text: &str| {
        if text.trim().is_empty() { Ok(None) } else { UnixMillis::read(field, text).map(Some) }
    };
    let (since, until) = (time("since", &request.since)?, time("until", &request.until)?);
    let ranges = logs.ranges(LogPeriod { since, until, with_late: false }).await?;
    let mut resumed = [request.from.unwrap_or(0)].into_iter().chain(request.from_added.iter().copied());
    let mut cursor = ScanCursor { from: Vec::new(), end: Vec::new(), at: None };
    for (group, range) in logs.groups.iter().zip(ranges) {
        let from = range.start.max(resumed.next().unwrap_or(0));
        cursor.from.push(from);
        // Give an unavailable log an empty range, so that the next search resumes that log at `from` and skips no
        // event.
        cursor.end.push(if logs.lost.contains(&group.id()) { from } else { range.end });
    }
    Ok(cursor)
}

impl std::fmt::Display for ScanCursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let list = |indexes: &[u64]| indexes.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
        write!(f, "{} {}", list(&self.from), list(&self.end))?;
        self.at.as_ref().map_or(Ok(()), |(user, next)| write!(f, " {} {user}", list(next)))
    }
}

impl ScanCursor {
    /// Parses the `Display` format.
    fn read(text: &str) -> Option<Self> {
        let mut parts = text.split(' ');
        let mut list = || parts.next()?.split(',').map(|index| index.parse().ok()).collect::<Option<Vec<u64>>>();
        let (from, end, next) = (list()?, list()?, list()?);
        let user = UserId::new(parts.next()?).ok()?;
        let is_whole = parts.next().is_none() && from.len() == end.len() && next.len() == end.len();
        is_whole.then_some(Self { from, end, at: Some((user, next)) })
    }
}

/// A finding as an API message. `group` is the audit group whose log has the finding's event.
pub(super) fn finding_message(group: GroupId, finding: Finding) -> message::Finding {
    let Finding { rule, index, receipt, recorded, user, port, kind, why } = finding;
    message::Finding {
        rule: rule.to_string(),
        user,
        group: told(group),
        index,
        receipt: Receipt(receipt).to_string(),
        recorded_at: recorded.rfc3339(),
        kind: EventKind::from_number(kind).map_or(kind.to_string(), |kind| kind.to_string()),
        port,
        why,
    }
}

/// The scan of one call.
struct MisuseScan<'a> {
    service: &'a AuditService,
    wanted: &'a Wanted,
    gatherer: Gatherer<'a>,
    circles: Circles<'a>,
    redaction: Redaction<'a>,
    found: Found,
    looked_at: usize,
    begun: Instant,
}

impl MisuseScan<'_> {
    fn is_enough(&self) -> bool {
        self.found.len() >= PAGE_MAX || self.looked_at >= SCANNED_MAX || self.begun.elapsed() >= TIME_MAX
    }

    /// Scans a range of a user's events in each log. Returns where to resume if some are left.
    async fn scan_user(
        &mut self,
        logs: &Logs,
        profile: &Profile,
        from: &[u64],
        end: &[u64],
    ) -> Result<Option<Vec<u64>>, ApiError> {
        let ways = [FoundBy::User(profile.user.to_string())];
        let read =
            |from: &[u64]| logs.read(&ways, from.iter().zip(end).map(|(from, end)| *from..*end), Order::OldestFirst);
        let Some(first) = read(from).next().await? else { return Ok(None) };
        let circle = self.circles.of(profile)?;
        let rules = &self.wanted.rules;
        let mut watch = Watch::new(rules, &circle.near);
        let time = UnixMillis(self.service.reader.decrypt_event(first.index, &first.stored)?.0.recorded_ms);
        let (back, mut begins) = (rules.looks_back_to(time), from.to_vec());
        if back < time {
            begins =
                logs.within(Some(back), None).await?.iter().zip(from).map(|(all, from)| all.start.min(*from)).collect();
        }
        let (mut reading, mut has_progressed) = (read(&begins), false);
        loop {
            let positions = reading.places();
            let Some(MergedLeaf { group, log, index, stored }) = reading.next().await? else { return Ok(None) };
            // Scan at least one event, so that the search makes progress.
            if has_progressed && self.is_enough() {
                return Ok(Some(positions.iter().zip(from).map(|(next, from)| *next.max(from)).collect()));
            }
            let is_in_period = from.get(log).is_some_and(|from| index >= *from);
            self.event(&mut watch, &circle, group, index, &stored, is_in_period).await?;
            has_progressed |= is_in_period;
        }
    }

    /// Passes an event to the rules. Events before the search period are context only.
    async fn event(
        &mut self,
        watch: &mut Watch<'_>,
        circle: &Circle,
        group: GroupId,
        index: u64,
        stored: &StoredLeaf,
        is_in_period: bool,
    ) -> Result<(), ApiError> {
        let (wanted, mut evidence) = (self.wanted, self.gatherer.open(index, stored)?);
        if evidence.is_of_system() {
            return Ok(());
        }
        let mut is_reason_hidden = false;
        if !wanted.is_built_in {
            let (header, payload) = (&evidence.leaf.header, &mut evidence.payload);
            is_reason_hidden =
                self.redaction.hides_unsaved(payload).await? || self.redaction.hides_subject(header, payload).await?;
            self.redaction.redact(header, payload).await?;
        }
        self.gatherer.add_others(&mut evidence, &wanted.rules).await?;
        if !is_in_period {
            watch.pass(&evidence.event());
            return Ok(());
        }
        self.looked_at += 1;
        if is_reason_hidden {
            self.gatherer.add_shown(&mut evidence).await?;
        } else {
            self.gatherer.add_subject(&mut evidence).await?;
        }
        for finding in evidence.findings(watch, circle, &wanted.rules, &self.service.tables) {
            let mut finding = finding_message(group, finding);
            if wanted.is_built_in {
                self.redaction.redact_finding(&mut finding, Some((&evidence.leaf.header, &evidence.payload))).await?;
            }
            // A search for one rule must not reveal which rule was withheld.
            let is_wanted = !wanted.is_filtered || finding.rule != UNDISCLOSED;
            if is_wanted && self.redaction.may_know_of(&finding).await? {
                self.found.push(finding);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scan_cursor_round_trips_and_invalid_text_is_rejected() {
        let cursor = ScanCursor {
            from: vec![3, 0],
            end: vec![90, 5],
            at: Some((UserId::new("officer-1").expect("code"), vec![17, 2])),
        };
        assert_eq!(ScanCursor::read(&cursor.to_string()), Some(cursor));
        for text in ["", "1 2", "1 2 3", "1 2 x officer", "1 2 3 officer 4", "-1 2 3 officer", "1,1 2,2 3 officer"] {
            assert_eq!(ScanCursor::read(text), None, "{text}");
        }
    }

    #[test]
    fn rules_parse_from_text_and_errors_name_the_cause() {
        let parse_rules = |rules: &str, only: &[&str]| {
            let only = only.iter().map(|code| code.to_string()).collect();
            rules_of(message::FindingsRequest { rules: rules.into(), only, ..Default::default() })
        };
        assert_eq!(parse_rules("", &[]), Ok(Rules::default()));
        assert_eq!(parse_rules("{}", &[]), Ok(Rules::default()), "omitted settings have their defaults");
        let off = parse_rules(r#"{"fishing": null, "returning": {"times": 3}}"#, &[]).expect("reads");
        assert_eq!((off.fishing, off.returning.map(|rule| (rule.days, rule.times))), (None, Some((7, 3))));
        let whole = serde_json::to_string(&Rules::default()).expect("writes");
        assert_eq!(parse_rules(&whole, &[]), Ok(Rules::default()), "the rules round-trip");
        assert_eq!(parse_rules("", &["self"]).expect("reads").relation, None);
        for (rules, only, part) in [
            ("{", &[][..], "rules: EOF"),
            (r#"{"fishin": null}"#, &[], "unknown field `fishin`"),
            (r#"{"fishing": {"minutes": 0}}"#, &[], "rules.fishing.minutes: is 0, must be 1 to 1440"),
            (r#"{"protected": {"people": [{"names": ["A"], "birth_date": "soon"}]}}"#, &[], "expected YYYY"),
            (r#"{"hours": {"stations": {"2404": {"from": "5", "to": "06:00"}}}}"#, &[], "`5` is not a time of day"),
            ("", &["selfie"], "only: `selfie` is not a rule: self, relation"),
        ] {
            let error = parse_rules(rules, only).expect_err(rules);
            assert!(error.contains(part), "{rules}: {error}");
        }
    }

    fn rules_of(request: message::FindingsRequest) -> Result<Rules, String> {
        rules(&request).map_err(|error| error.to_string())
    }
}
