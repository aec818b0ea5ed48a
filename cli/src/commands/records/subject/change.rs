//! `record subject create`, `record subject update`, `record subject remove`.

use cli_base::error::CliError;
use cli_base::system::SystemClock;
use client::convert::subjects::{Writer, subject_from};
use client::v1;
use model::access::function::Function;
use model::base::ids::{AgencyId, UserId};
use model::base::time::Clock;

use super::fields::SubjectFields;
use crate::commands::records::lookout::change::{Once, any_number_for_masked, label_of};
use crate::context::Globals;
use crate::view::record::Change;
use crate::view::subject::Subject;

/// Flags of `record subject create`.
#[derive(Debug, clap::Args)]
#[command(after_help = CREATE_HELP)]
pub struct Create {
    #[command(flatten)]
    pub fields: SubjectFields,
    /// Access level: 1, 3 or 4 [default: 1].
    #[arg(long, value_name = "L", default_value = "", hide_default_value = true)]
    pub level: String,
    /// Visibility label (repeatable); see `lookout create`.
    #[arg(long, value_name = "LABEL")]
    pub label: Vec<String>,
    #[command(flatten)]
    pub once: Once,
}

const CREATE_HELP: &str = r#"Examples:
  portcullis record subject create --name "Ivan Petrov" --dob 1970-01-02 --nationality RUS --document passport:P1234567:RUS \
    --eyes BRO --height 510 --narrative "Was calm, and knew the names of his hosts."
  portcullis record subject create --subject vehicle --plate "AB 1234:TX" --registration vin:1M8GDM9AXKP042788 \
    --make FORD --colour BLU/WHI
  portcullis record subject create --from vessel.json
  {"subject":"vessel","names":[{"kind":"primary","full":"Ever Given"}],"countries":[{"role":"flag","code":"PAN"}],
   "registrations":[{"kind":"imo","number":"9811000"}],"vessel":{"gross_tonnage":220940,"next_port":"NLRTM"}}
Fields that do not apply to the subject's class, such as a vessel's height, are rejected by name.
JSON: {"id","version","change","request_id"} and "warnings":[{"field","text"}] where a registration looks wrong; it is
stored anyway. Exit code 5 means that the outcome is unknown: repeat the command with --request-id and the id
shown; it is applied once."#;

/// Flags of `record subject update`.
#[derive(Debug, clap::Args)]
#[command(after_help = UPDATE_HELP)]
pub struct Update {
    /// The record's id.
    pub id: String,
    /// Fail with exit code 7 unless this is the current version.
    #[arg(long, value_name = "V")]
    pub expected_version: u64,
    #[command(flatten)]
    pub fields: SubjectFields,
    #[command(flatten)]
    pub once: Once,
}

const UPDATE_HELP: &str = r#"A flag that is given replaces all values of its field; the others stay. --violation and
--narrative append entries, which cannot be edited or withdrawn.
Examples:
  portcullis record subject update ID --expected-version 1 --eyes GRN
  portcullis record subject show ID --output json > it.json
  portcullis record subject update ID --expected-version 1 --from it.json   (once it is edited)"#;

/// Flags of `record subject remove`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "If removal requires two people, the record stays active until a second person runs this command. Its history \
     stays readable."
)]
pub struct Remove {
    /// The record's id.
    pub id: String,
    /// Fail unless this is the current version [default: any version].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub expected_version: u64,
    #[command(flatten)]
    pub once: Once,
}

pub async fn create(globals: &Globals, args: Create) -> Result<(), CliError> {
    let Create { fields, level, label: labels, once } = args;
    for label in &labels {
        label_of(label)?;
    }
    let mut subject = fields.file()?.unwrap_or_else(|| Subject { subject: "person".into(), ..Subject::default() });
    fields.apply(&mut subject)?;
    let subject = Some(checked(subject)?);
    let client = globals.client_for(Function::RecordCreate)?;
    let request_id = once.id(&client);
    let message = v1::CreateSubjectRequest { request_id: request_id.clone(), subject, level, labels };
    let change = Change::new(client.create_subject(message).await?, request_id);
    globals.output.show(&change, Change::to_text)
}

/// Read, modify, write. The expected version guards against concurrent changes.
pub async fn update(globals: &Globals, args: Update) -> Result<(), CliError> {
    globals.output.show(&updated(globals, args).await?, Change::to_text)
}

/// Performs the update without printing the result.
pub(crate) async fn updated(globals: &Globals, args: Update) -> Result<Change, CliError> {
    let Update { id, expected_version, fields, once } = args;
    let client = globals.client_for(Function::RecordUpdate)?;
    let mut subject = match fields.file()? {
        Some(subject) => subject,
        // Start from the version that the user saw, so that a repeated update after an unknown outcome sends the same
        // content.
        None => {
            let remedy = "it reads the record unless you give the whole content in a file";
            globals.require(&client, Function::RecordUpdate, Function::RecordView, remedy).await?;
            let message = v1::GetSubjectRequest { id: id.clone(), version: expected_version };
            client.get_subject(message).await?.subject.unwrap_or_default().into()
        }
    };
    fields.apply(&mut subject)?;
    let subject = Some(checked(subject)?);
    let request_id = once.id(&client);
    let message = v1::UpdateSubjectRequest { request_id: request_id.clone(), id, expected_version, subject };
    Ok(Change::new(client.update_subject(message).await?, request_id))
}

/// Removes a record, or requests its removal.
pub async fn remove(globals: &Globals, args: Remove) -> Result<(), CliError> {
    let Remove { id, expected_version, once } = args;
    let client = globals.client_for(Function::RecordRemove)?;
    let request_id = once.id(&client);
    let message = v1::RemoveSubjectRequest { request_id: request_id.clone(), id, expected_version };
    let change = Change::new(client.remove_subject(message).await?, request_id);
    globals.output.show(&change, removal)
}

fn removal(change: &Change) -> String {
    match change.change.as_str() {
        "removal-requested" => format!("removal of {} requested: another person must complete it", change.id),
        _ => change.to_text(),
    }
}

/// Validates content locally, so that a bad flag is reported by name.
fn checked(subject: Subject) -> Result<v1::Subject, CliError> {
    let message = v1::Subject::from(subject);
    let mut unmasked = message.clone();
    any_number_for_masked(&mut unmasked.documents);
    // The node fills in the author and the time.
    let (user, agency, now) = (UserId::new("you")?, AgencyId::new("yours")?, SystemClock.now());
    subject_from(unmasked, &Writer { user, agency, written: now, now })?;
    Ok(message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::lookout::Name;
    use crate::view::subject::PersonDetails;

    #[test]
    fn content_is_checked_before_anything_is_sent() {
        let named = |subject: &str, person: Option<PersonDetails>| {
            let names = vec![Name { kind: "primary".into(), full: "A".into(), ..Name::default() }];
            checked(Subject { subject: subject.into(), names, person, ..Subject::default() })
        };
        let tall = || Some(PersonDetails { height: "510".into(), ..PersonDetails::default() });
        assert!(named("person", tall()).is_ok());
        let error = named("vessel", tall()).expect_err("a height of a vessel").to_string();
        assert!(error.starts_with("person: is not allowed for"), "{error}");
        let short = Some(PersonDetails { height: "5.10".into(), ..PersonDetails::default() });
        assert!(named("person", short).expect_err("no height").to_string().starts_with("person.height: must be"));
    }

    #[test]
    fn a_removal_that_waits_for_another_person_says_so() {
        let change = |change: &str| {
            let answer = v1::ChangeResponse { id: "0b".into(), version: 2, change: change.into(), warnings: vec![] };
            removal(&Change::new(answer, "id".into()))
        };
        assert!(change("removal-requested").contains("another person must complete it"));
        assert_eq!(change("removed"), "removed 0b version 2");
    }
}
