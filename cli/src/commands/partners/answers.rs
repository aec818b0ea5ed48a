//! Shows a local result at once, then partners' answers as they arrive, then the node's verdict on both.

use std::collections::BTreeSet;
use std::time::Duration;

use batch::answer::Answer;
use batch::answer::verdict::{Advised, Verdict};
use cli_base::error::CliError;
use cli_base::output::{Colour, Form, Output};
use client::federation::{WAIT_MS_MAX, left_out, status};
use client::{Client, v1};
use serde::Serialize;
use tokio::time::Instant;

use crate::view::partners::Federated;
use crate::view::primary::{AdvisedInspection, Inspection};

/// Longer than any partner's deadline.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause after a poll that brought no update. A busy node returns from a poll at once.
const PAUSE: Duration = Duration::from_millis(250);
const OLD_NODE: &str = "This node does not include partners in its advice; upgrade it";

#[derive(Serialize)]
struct Combined<'a, T> {
    #[serde(flatten)]
    local: &'a T,
    federated: &'a Federated,
}

/// Polls for the partners' answers to one query, and prints them as they arrive.
pub struct Follower {
    output: Output,
    pub result: Federated,
    printed: BTreeSet<String>,
    /// The node's latest verdict for the party, and for each traveller.
    verdicts: Option<(Verdict, Vec<v1::Verdict>)>,
}

/// What a [`Follower`] polls: a query by its id, or a pending verdict.
enum Source {
    Query(String),
    /// The token of an answer whose verdict waits for partners.
    Verdict(String),
}

impl Follower {
    pub fn new(output: Output, result: Federated) -> Self {
        Self { output, result, printed: BTreeSet::new(), verdicts: None }
    }

    /// Waits until no partner is pending.
    pub async fn follow(&mut self, client: &Client, id: String) -> Result<(), CliError> {
        self.poll(client, &Source::Query(id)).await
    }

    async fn read(&mut self, client: &Client, source: &Source, seen: u32) -> Result<v1::FederatedResult, CliError> {
        let wait_ms = WAIT_MS_MAX;
        match source {
            Source::Query(id) => {
                Ok(client.federated_result(v1::GetFederatedRequest { id: id.clone(), wait_ms, seen }).await?)
            }
            Source::Verdict(token) => {
                let it =
                    client.follow_partners(v1::FollowPartnersRequest { token: token.clone(), wait_ms, seen }).await?;
                self.verdicts = it.verdict.map(|verdict| (verdict.into(), it.travellers));
                Ok(it.partners.unwrap_or_default())
            }
        }
    }

    async fn poll(&mut self, client: &Client, source: &Source) -> Result<(), CliError> {
        let (end, mut seen) = (Instant::now() + WAIT_MAX, 0);
        while Instant::now() < end {
            let result = self.read(client, source, seen).await?;
            let has_progressed = std::mem::replace(&mut seen, result.progress) != result.progress;
            self.result = result.into();
            self.print_updates()?;
            if !self.result.pending {
                return Ok(());
            }
            if !has_progressed {
                tokio::time::sleep(PAUSE).await;
            }
        }
        self.result.give_up(status::TIMEOUT, "");
        self.print_updates()
    }

    /// Waits for the final verdict. If the cluster fails, the partners are marked unchecked and the local result
    /// remains.
    async fn await_verdict(&mut self, client: &Client, token: String, obstacle: Option<&str>) -> Result<(), CliError> {
        if token.is_empty() {
            self.result.give_up(obstacle.unwrap_or(status::FAILED), "");
            return self.print_updates();
        }
        let followed = self.poll(client, &Source::Verdict(token)).await;
        let Err(CliError::Client(error)) = &followed else { return followed };
        self.result.give_up(status::FAILED, &error.text);
        self.print_updates()
    }

    fn print_updates(&mut self) -> Result<(), CliError> {
        for text in self.result.partners.iter().filter(|it| it.status != status::PENDING).map(|it| it.to_text()) {
            if self.output.form() == Form::Text && self.printed.insert(text.clone()) {
                self.output.line(text.trim_end())?;
            }
        }
        Ok(())
    }

    /// Prints the last JSON document, or the verdict.
    pub fn conclude(&self, json: &impl Serialize, (head, colour): (String, Colour)) -> Result<(), CliError> {
        self.output.show_headed(json, colour, |_| format!("{head}\n{}", self.result.footer()))
    }
}

/// The same query for partners.
pub fn request_of(query: v1::ScreenRequest) -> v1::AskPartnersRequest {
    let v1::ScreenRequest { name, birth_date, nationality, document, mrz, plate, registration, .. } = query;
    let has_person = [&name, &document, &mrz].iter().any(|it| !it.trim().is_empty());
    let person =
        has_person.then(|| v1::Traveller { name, birth_date, nationality, document, mrz, ..Default::default() });
    v1::AskPartnersRequest { travellers: Vec::from_iter(person), plate, registration, ..Default::default() }
}

fn token_of(as_of: Option<&v1::AsOf>) -> String {
    as_of.and_then(|it| it.partners.as_ref()).map(|it| it.follow.clone()).unwrap_or_default()
}

/// Prints the response to `screen`, then waits for the partners' answers and prints those and the final verdict.
pub async fn screened(output: Output, client: &Client, response: v1::ScreenResponse) -> Result<(), CliError> {
    let (partners, token) = (left_out(response.as_of.as_ref()), token_of(response.as_of.as_ref()));
    let local = Advised::<Answer>::from(response);
    let Some((names, obstacle)) = partners else { return output.show(&local, Advised::to_text) };
    // A script that is unaware of partners treats an answer without `hits` and `unchecked` as clear, so partners that
    // were not checked or have a hit are listed in `unchecked`.
    let with = |result: &Federated| {
        let mut answer = local.clone();
        answer.view.unchecked.retain(|line| !line.starts_with("partner"));
        answer.view.unchecked.extend(result.gaps());
        answer.view.unchecked.extend((result.outcome == "hit").then(|| "partners: there is a hit to review".into()));
        answer
    };
    let local_view = with(&Federated::default()).view;
    let text = format!("LOCAL RECORDS ONLY. Partners follow: {}.\n{}", names.join(", "), local_view.to_text());
    let mut follower = Follower::new(output, Federated::awaiting(names));
    output.show(&Combined { local: &with(&follower.result), federated: &follower.result }, |_| text)?;
    follower.await_verdict(client, token, obstacle).await?;
    let mut last = with(&follower.result);
    if let Some((verdict, _)) = follower.verdicts.take() {
        (last.advice, last.verdict) = (Some(verdict.advice.clone()), Some(verdict));
    }
    last.verdict.iter_mut().for_each(Verdict::stop_waiting);
    let head = match &last.verdict {
        Some(verdict) => (format!("{}\n{}", verdict.head().0, verdict.details().trim_end()), verdict.head().1),
        None => (follower.result.head().0, Colour::Yellow),
    };
    follower.conclude(&Combined { local: &last, federated: &follower.result }, head)
}

/// Prints the response to a lane inspection, then waits for the partners' answers and prints those. Returns the
/// inspection with the final advice.
pub async fn inspected(
    output: Output,
    client: &Client,
    travellers: &[v1::Traveller],
    plate: &str,
    response: v1::InspectResponse,
) -> Result<Inspection, CliError> {
    // Partners are not asked about flights and vessels.
    let partners = left_out(response.as_of.as_ref()).filter(|_| !travellers.is_empty() || !plate.is_empty());
    let token = token_of(response.as_of.as_ref());
    let mut shown = AdvisedInspection::new(response, travellers);
    let Some((names, obstacle)) = partners else {
        output.show_headed(&shown, shown.head().1, AdvisedInspection::to_text)?;
        return Ok(shown.view);
    };
    if shown.verdict.is_none() && !shown.view.refer {
        (shown.view.advice, shown.view.reason) = ("ask-again".into(), OLD_NODE.into());
    }
    let (mut follower, mut first) = (Follower::new(output, Federated::awaiting(names)), shown.clone());
    if first.verdict.as_ref().is_some_and(|verdict| verdict.state == "wait") {
        first.view.advice = "wait".into();
    }
    output
        .show_headed(&Combined { local: &first, federated: &follower.result }, first.head().1, |_| first.to_text())?;
    follower.await_verdict(client, token, obstacle).await?;
    if let Some((party, travellers)) = follower.verdicts.take() {
        shown.update(party, travellers);
    }
    shown.verdict.iter_mut().for_each(Verdict::stop_waiting);
    let (head, colour) = shown.head();
    let details = shown.verdict.as_ref().map_or_else(|| shown.view.reason.clone(), Verdict::details);
    let head = format!("{head}\n{}", details.trim_end());
    follower.conclude(&Combined { local: &shown, federated: &follower.result }, (head, colour))?;
    Ok(shown.view)
}
