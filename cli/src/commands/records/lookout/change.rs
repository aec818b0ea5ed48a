//! `lookout create`, `lookout update`, `lookout remove`.

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, ClientError, v1};
use model::access::function::Function;
use model::access::labels::Label;
use model::audit::event::ChangeKind;
use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::identity::ssn;

use super::fields::Fields;
use crate::context::Globals;
use crate::view::lookout::Lookout;
use crate::view::record::{Change, Removal};

/// Flags of `lookout create`.
#[derive(Debug, clap::Args)]
#[command(after_help = CREATE_HELP)]
pub struct Create {
    #[command(flatten)]
    pub fields: Fields,
    /// Access level: 1, 3 or 4 [default: 1].
    #[arg(long, value_name = "L", default_value = "", hide_default_value = true)]
    pub level: String,
    /// Visibility label (repeatable). Level 3: a class in your agency, such as `C:CBP/gangs`, or the whole agency,
    /// `C:agency:CBP` (the default). Level 4: a user besides you, such as `U:smith`. Not allowed at level 1.
    #[arg(long, value_name = "LABEL")]
    pub label: Vec<String>,
    /// Keep off primary until `lookout submit`. By default a lookout is active immediately, and provisional until
    /// approved.
    #[arg(long)]
    pub draft: bool,
    #[command(flatten)]
    pub once: Once,
}

const CREATE_HELP: &str = r#"Examples:
  portcullis lookout create --name "Ivan Petrov" --alias "Vanya" --dob 1970-01-02 --nationality RUS \
    --document passport:P1234567:RUS --action refer --reason "warrant 17/2025"
  portcullis lookout create --subject vehicle --plate "AB 1234:TX" --action refer --reason stolen
  portcullis lookout create --name "Anna Eriksson" --document passport:L898902C3:SWE:stolen --action refer --reason "stolen passport"
  portcullis lookout create --name "Ivan Petrov" --action refer --reason "case 17/2025" --level 3 --label C:CBP/gangs
JSON: {"id","version","change","request_id"} and, where a VIN, IMO number, MMSI or Mode S address looks wrong,
"warnings":[{"field","text"}]; it is stored anyway. Exit code 5 means that the outcome is unknown: repeat the command with
--request-id and the id shown; it is applied once."#;

/// Flags of `lookout update`.
#[derive(Debug, clap::Args)]
#[command(after_help = UPDATE_HELP)]
pub struct Update {
    /// The lookout's id.
    pub id: String,
    /// Fail with exit code 7 unless this is the current version.
    #[arg(long, value_name = "V")]
    pub expected_version: u64,
    #[command(flatten)]
    pub fields: Fields,
    #[command(flatten)]
    pub once: Once,
}

const UPDATE_HELP: &str = r#"A flag that is given replaces all values of its field; the others stay. On an approved lookout, additions apply at
once. A change that lowers the action, drops an instruction or could lose a hit is answered with `submitted` and waits
for a second person: see `lookout pending`.

Example:
  portcullis lookout update ID --expected-version 1 --action armed-and-dangerous"#;

/// Flags of `lookout remove`.
#[derive(Debug, clap::Args)]
#[command(after_help = REMOVE_HELP)]
pub struct Remove {
    /// The lookout's id.
    pub id: String,
    /// Fail unless this is the current version [default: any version].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub expected_version: u64,
    /// Reason, recorded in the audit log.
    #[arg(long, value_name = "R", default_value = "", hide_default_value = true)]
    pub reason: String,
    #[command(flatten)]
    pub once: Once,
}

const REMOVE_HELP: &str = r#"Removal requires two people: one requests it and another runs the same command. If the context has several
identities, as in a playground, both steps run at once; with --as NAME only that user acts.
JSON: {"id","version","change","request_id","state"}; state is removed, or removal-requested while another must still agree.
Entries of a source list come back with its next import."#;

/// The request id, which makes a write idempotent.
#[derive(Debug, Default, clap::Args)]
pub struct Once {
    /// Request ID for retrying a write whose outcome is unknown: 32 hexadecimal digits.
    #[arg(long, value_name = "HEX")]
    pub request_id: Option<RequestId>,
}

impl Once {
    /// The given request id, or a new one.
    pub fn id(&self, client: &Client) -> String {
        self.request_id.unwrap_or_else(|| client.new_request_id()).to_string()
    }
}

pub async fn create(globals: &Globals, args: Create) -> Result<(), CliError> {
    let Create { fields, level, label: labels, draft, once } = args;
    for label in &labels {
        label_of(label)?;
    }
    let mut lookout = fields.file()?.unwrap_or_else(|| Lookout { subject: "person".into(), ..Lookout::default() });
    fields.apply(&mut lookout)?;
    let lookout = checked(lookout)?;
    let client = globals.client_for(Function::LookoutCreate)?;
    // The request id decides which records group stores the lookout. If the user gave no id, the client chooses one
    // whose group is available.
    let (request_id, lookout) = (once.request_id.map(|id| id.to_string()).unwrap_or_default(), Some(lookout));
    let mut message =
        v1::CreateLookoutRequest { request_id, lookout, level: level.clone(), labels: labels.clone(), draft };
    let created = client.create_lookout_in_place(&mut message).await?;
    let change = Change::new(created, message.request_id);
    globals.output.show(&change, Change::to_text)?;
    // The lookout exists by now, so a failure to check its labels must not fail the command.
    if matches!(level.as_str(), "3" | "4")
        && let Ok(creator) = client.who_am_i().await
        && let Some(warning) = visibility_warning(&level, &labels, &creator)
    {
        note(warning);
    }
    Ok(())
}

/// Warns if a new lookout's labels hide it from its creator or from every possible approver.
fn visibility_warning(level: &str, labels: &[String], creator: &v1::WhoAmIResponse) -> Option<&'static str> {
    let in_class = creator.classes.iter().any(|class| labels.contains(&format!("C:{class}")));
    let own_label = format!("U:{}", creator.user);
    match level {
        "3" if !labels.is_empty() && !in_class => Some(
            "warning: you are not in any of this lookout's classes, so you may be unable to read or change it; \
             `portcullis account whoami` lists your classes",
        ),
        "4" if labels.iter().all(|label| *label == own_label) => Some(
            "warning: this lookout names only you, so no supervisor can approve it and it will lapse after 24 hours \
             on primary; create it with --label U:SUPERVISOR instead",
        ),
        _ => None,
    }
}

/// Read, modify, write. The expected version guards against concurrent changes.
pub async fn update(globals: &Globals, args: Update) -> Result<(), CliError> {
    globals.output.show(&updated(globals, args).await?, Change::to_text)
}

/// Performs the update without printing the result.
pub(crate) async fn updated(globals: &Globals, args: Update) -> Result<Change, CliError> {
    let Update { id, expected_version, fields, once } = args;
    let client = globals.client_for(Function::LookoutUpdate)?;
    let mut lookout = match fields.file()? {
        Some(lookout) => lookout,
        // Start from the version that the user saw, so that a repeated update after an unknown outcome sends the same
        // content.
        None => {
            let remedy = "it reads the record unless you give the whole content in a file";
            globals.require(&client, Function::LookoutUpdate, Function::RecordView, remedy).await?;
            let message = v1::GetLookoutRequest { id: id.clone(), version: expected_version };
            client.get_lookout(message).await?.lookout.unwrap_or_default().into()
        }
    };
    fields.apply(&mut lookout)?;
    let lookout = Some(checked(lookout)?);
    let request_id = once.id(&client);
    let message = v1::UpdateLookoutRequest { request_id: request_id.clone(), id, expected_version, lookout };
    Ok(Change::new(client.update_lookout(message).await?, request_id))
}

/// Requests the removal, and completes it as a second user if the context has one.
pub async fn remove(globals: &Globals, args: Remove) -> Result<(), CliError> {
    let Remove { id, expected_version, reason, once } = args;
    let (first, second) = globals.two_for(Function::LookoutRemove)?;
    let path = globals.context_path()?;
    let client = first.client(path)?;
    let request = once.request_id.unwrap_or_else(|| client.new_request_id());
    let mut message = v1::RemoveLookoutRequest { request_id: request.to_string(), id, expected_version, reason };
    let mut answer = client.remove_lookout(message.clone()).await?;
    if answer.change != ChangeKind::Removed.code() {
        note(format!("{} requested the removal", first.user));
        match second {
            None => note(format!("another person must complete it: portcullis lookout remove {}", message.id)),
            Some(second) => {
                (message.request_id, message.expected_version) =
                    (second_request_id(request).to_string(), answer.version);
                let completed = second.client(path)?.remove_lookout(message).await;
                // Report the first request id: the second is derived from it.
                answer = completed.map_err(|error| ClientError { request_id: Some(request), ..error })?;
                note(format!("{} completes it", second.user));
            }
        }
    }
    let removal = Removal::new(Change::new(answer, request.to_string()));
    globals.output.show(&removal, |removal| removal.change.to_text())
}

/// Derives the second user's request id, so that retrying the command repeats both requests.
fn second_request_id(RequestId(mut id): RequestId) -> RequestId {
    id[15] ^= 1;
    RequestId(id)
}

/// Parses a label. The node checks that it fits the level and the agency.
pub fn label_of(text: &str) -> Result<Label, Invalid> {
    let wrong = |reason: String| Invalid::new("label", format!("`{text}` {reason}"));
    match text.parse() {
        Ok(label @ (Label::Class(_) | Label::User(_))) => Ok(label),
        _ => Err(wrong("is neither a class, such as C:CBP/gangs, nor a user, such as U:smith".into())),
    }
}

/// A well-formed Social Security number.
const ANY_SSN: &str = "123456789";

/// A masked Social Security number stands for the number that the node has stored. Replaces it with a well-formed one,
/// so that the rest of the record can be validated locally.
pub fn any_number_for_masked(documents: &mut [v1::Document]) {
    let masked = documents.iter_mut().filter(|document| ssn::is_masked(&document.number));
    masked.for_each(|document| document.number = ANY_SSN.to_string());
}

/// Validates content locally, so that a bad flag is reported by name.
fn checked(lookout: Lookout) -> Result<v1::Lookout, CliError> {
    let message = v1::Lookout::from(lookout);
    let mut unmasked = message.clone();
    any_number_for_masked(&mut unmasked.documents);
    client::convert::lookout_from(unmasked).map_err(|invalid| {
        if invalid.field == "action" && message.action.is_empty() {
            CliError::flag("--action", "is required, for example `--action refer`; --help lists all actions")
        } else {
            CliError::from(invalid)
        }
    })?;
    Ok(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_classes_and_users() {
        for label in ["C:CBP/gangs", "C:agency:CBP", "U:smith"] {
            assert_eq!(label_of(label).map(|label| label.to_string()), Ok(label.to_string()));
        }
        for label in ["", "CBP/gangs", "L1", "D:tecs", "C:", "U:a b", "c:CBP"] {
            let error = label_of(label).expect_err(label).to_string();
            assert!(error.starts_with(&format!("label: `{label}` is neither a class")), "{error}");
        }
    }

    #[test]
    fn the_second_users_request_id_is_distinct_and_deterministic() {
        let first: RequestId = "00112233445566778899aabbccddeeff".parse().expect("an id");
        let second = second_request_id(first);
        assert_eq!(second.to_string(), "00112233445566778899aabbccddeefe");
        assert_eq!((second_request_id(first), second.time()), (second, first.time()));
    }

    #[test]
    fn content_is_checked_before_anything_is_sent() {
        let wrong = |change: fn(&mut Lookout)| {
            let mut lookout = Lookout { subject: "person".into(), action: "refer".into(), ..Lookout::default() };
            lookout.reason = "r".into();
            lookout.names.push(crate::view::lookout::Name {
                kind: "primary".into(),
                full: "A".into(),
                ..Default::default()
            });
            change(&mut lookout);
            checked(lookout).map(|_| ()).map_err(|error| error.to_string())
        };
        assert_eq!(wrong(|_| {}), Ok(()));
        for (change, text) in [
            ((|lookout| lookout.action = "shoot".into()) as fn(&mut Lookout), "action: unknown code; use one of refer"),
            (|lookout| lookout.birth_dates.push("1970-13-01".into()), "month 13"),
            (|lookout| lookout.reason = String::new(), "reason: is empty"),
            (|lookout| lookout.action.clear(), "--action: is required"),
            (|lookout| lookout.names.clear(), "a lookout needs a name"),
        ] {
            let error = wrong(change).expect_err(text);
            assert!(error.contains(text), "{error}");
        }
    }

    #[test]
    fn labels_that_exclude_the_creator_or_all_approvers_cause_a_warning() {
        let creator =
            v1::WhoAmIResponse { user: "ann".into(), classes: vec!["agency:CBP".into()], ..Default::default() };
        for (level, labels, warns) in [
            ("3", "", false),
            ("3", "C:CBP/gangs", true),
            ("3", "C:CBP/gangs C:agency:CBP", false),
            ("4", "", true),
            ("4", "U:ann", true),
            ("4", "U:boss", false),
        ] {
            let labels: Vec<String> = labels.split_whitespace().map(String::from).collect();
            assert_eq!(visibility_warning(level, &labels, &creator).is_some(), warns, "{level} {labels:?}");
        }
    }
}
