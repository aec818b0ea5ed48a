//! Shows a local result at once, then partners' answers as they arrive, then what both mean together.

use std::collections::BTreeSet;
use std::time::Duration;

use client::federation::{WAIT_MS_MAX, left_out, status};
use client::{Client, v1};
use serde::Serialize;
use tokio::time::Instant;

use crate::error::CliError;
use crate::output::{Colour, Form, Output};
use crate::view::answer::Answer;
use crate::view::partners::Federated;
use crate::view::primary::Inspection;

/// Longer than any partner's deadline.
const PATIENCE: Duration = Duration::from_secs(60);
/// After a node returned without news, as a busy one does at once.
const PAUSE: Duration = Duration::from_millis(250);
const HIT: &str = "A partner system reports a hit";
const DANGEROUS: &str = "armed-and-dangerous";

#[derive(Serialize)]
struct Combined<'a, T> {
    #[serde(flatten)]
    local: &'a T,
    federated: &'a Federated,
}

/// Follows one query.
pub struct Follower {
    output: Output,
    pub result: Federated,
    printed: BTreeSet<String>,
}

impl Follower {
    pub fn new(output: Output, result: Federated) -> Self {
        Self { output, result, printed: BTreeSet::new() }
    }

    /// Waits until no partner is pending.
    pub async fn follow(&mut self, client: &Client, id: String) -> Result<(), CliError> {
        let mut request = v1::GetFederatedRequest { id, wait_ms: WAIT_MS_MAX, seen: 0 };
        let end = Instant::now() + PATIENCE;
        while Instant::now() < end {
            let result = client.federated_result(request.clone()).await?;
            let has_news = std::mem::replace(&mut request.seen, result.progress) != result.progress;
            self.result = result.into();
            self.print_news()?;
            if !self.result.pending {
                return Ok(());
            }
            if !has_news {
                tokio::time::sleep(PAUSE).await;
            }
        }
        self.result.give_up(status::TIMEOUT, "");
        self.print_news()
    }

    /// A failure of the cluster leaves the partners unchecked, and the local result standing.
    async fn ask(
        &mut self,
        client: &Client,
        request: v1::AskPartnersRequest,
        obstacle: Option<&str>,
    ) -> Result<(), CliError> {
        if let Some(status) = obstacle {
            self.result.give_up(status, "");
            return self.print_news();
        }
        let followed = match client.ask_partners(request).await {
            Ok(asked) => self.follow(client, asked.id).await,
            Err(error) => Err(error.into()),
        };
        let Err(CliError::Client(error)) = &followed else { return followed };
        self.result.give_up(status::FAILED, &error.text);
        self.print_news()
    }

    fn print_news(&mut self) -> Result<(), CliError> {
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

/// The same question for partners.
pub fn request_of(question: v1::ScreenRequest) -> v1::AskPartnersRequest {
    let v1::ScreenRequest { name, birth_date, nationality, document, mrz, plate, registration, .. } = question;
    let has_person = [&name, &document, &mrz].iter().any(|it| !it.trim().is_empty());
    let person =
        has_person.then(|| v1::Traveller { name, birth_date, nationality, document, mrz, ..Default::default() });
    v1::AskPartnersRequest { travellers: Vec::from_iter(person), plate, registration, ..Default::default() }
}

/// Prints the answer of `screen`.
pub async fn screened(
    output: Output,
    client: &Client,
    question: v1::ScreenRequest,
    response: v1::ScreenResponse,
) -> Result<(), CliError> {
    let (partners, local) = (left_out(response.as_of.as_ref()), Answer::from(response));
    let Some((names, obstacle)) = partners else { return output.show(&local, Answer::to_text) };
    // A script that knows nothing of partners takes an answer without `hits` and `unchecked` as clear.
    let with = |result: &Federated| {
        let mut answer = local.clone();
        answer.unchecked.extend(result.gaps());
        answer.unchecked.extend((result.outcome == "hit").then(|| "partners: there is a hit to review".into()));
        answer
    };
    let text = format!("LOCAL RECORDS ONLY. Partners follow: {}.\n{}", names.join(", "), local.to_text());
    let mut follower = Follower::new(output, Federated::awaiting(names));
    output.show(&Combined { local: &with(&follower.result), federated: &follower.result }, |_| text)?;
    follower.ask(client, request_of(question), obstacle).await?;
    let (head, colour) = follower.result.head();
    let head =
        if colour == Colour::Green { (head + " See the local result above.", Colour::Yellow) } else { (head, colour) };
    follower.conclude(&Combined { local: &with(&follower.result), federated: &follower.result }, head)
}

/// Prints the answer at a lane, and returns it with the partners' part.
pub async fn inspected(
    output: Output,
    client: &Client,
    travellers: &[v1::Traveller],
    plate: &str,
    response: v1::InspectResponse,
) -> Result<Inspection, CliError> {
    // Partners are not asked about flights and vessels.
    let partners = left_out(response.as_of.as_ref()).filter(|_| !travellers.is_empty() || !plate.is_empty());
    let local = Inspection::new(response, travellers);
    let Some((names, obstacle)) = partners else {
        output.show_headed(&local, local.head().1, Inspection::to_text)?;
        return Ok(local);
    };
    let mut follower = Follower::new(output, Federated::awaiting(names));
    let first = combine(local.clone(), &follower.result);
    output
        .show_headed(&Combined { local: &first, federated: &follower.result }, first.head().1, |_| first.to_text())?;
    let request = v1::AskPartnersRequest { travellers: travellers.to_vec(), plate: plate.into(), ..Default::default() };
    follower.ask(client, request, obstacle).await?;
    let last = combine(local, &follower.result);
    follower.conclude(&Combined { local: &last, federated: &follower.result }, last.head())?;
    Ok(last)
}

/// Partners can only make the advice stricter.
fn combine(mut all: Inspection, result: &Federated) -> Inspection {
    all.unchecked.extend(result.gaps());
    if result.hits().any(|it| it.dangerous) && !all.safety.iter().any(|it| it == DANGEROUS) {
        all.safety.push(DANGEROUS.into());
    }
    for (place, traveller) in (1..).zip(&mut all.travellers).filter(|(_, it)| !it.refer) {
        if result.hits().any(|it| it.traveller == place && it.refers()) {
            (traveller.refer, traveller.reason) = (true, HIT.into());
        }
    }
    let (advice, reason) = match (all.advice.as_str(), result.outcome.as_str()) {
        ("refer", _) | (_, "clear") => return all,
        (_, "hit") => ("refer", HIT),
        ("go", "pending") => ("wait", "No local reason to refer"),
        ("go", _) => ("ask-again", "No local reason to refer, but not all partners were checked"),
        _ => return all,
    };
    Inspection { refer: advice == "refer", advice: advice.into(), reason: reason.into(), ..all }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn go_needs_a_local_go_and_clear_partners() {
        for (local, expected) in [
            ("go", ["go", "refer", "wait", "ask-again", "ask-again"]),
            ("ask-again", ["ask-again", "refer", "ask-again", "ask-again", "ask-again"]),
            ("refer", ["refer"; 5]),
        ] {
            let local = Inspection::new(v1::InspectResponse { advice: local.into(), ..Default::default() }, &[]);
            let advice = ["clear", "hit", "pending", "incomplete", "unknown"]
                .map(|it| combine(local.clone(), &Federated { outcome: it.into(), ..Federated::default() }).advice);
            assert_eq!(advice, expected);
        }
    }
}
