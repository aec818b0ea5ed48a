//! `user personal`: an account holder's personal details and associates.

use cli_base::error::CliError;
use client::{convert, v1};
use model::access::function::Function;
use model::identity::ssn;

use super::Versioned;
use crate::context::Globals;

/// Further details of an account's holder (F44).
#[derive(Debug, Clone, Default, clap::Args)]
pub struct HolderFlags {
    /// Contact details.
    #[arg(long, value_name = "TEXT")]
    pub contact: Option<String>,
    /// The holder's badge number.
    #[arg(long, value_name = "NO")]
    pub badge: Option<String>,
    /// Family name.
    #[arg(long, value_name = "N")]
    pub family: Option<String>,
    /// Given name.
    #[arg(long, value_name = "N")]
    pub given: Option<String>,
    /// The middle name or its initial.
    #[arg(long, value_name = "N")]
    pub middle: Option<String>,
    /// Home address.
    #[arg(long, value_name = "TEXT")]
    pub home_address: Option<String>,
    /// Work address.
    #[arg(long, value_name = "TEXT")]
    pub work_address: Option<String>,
    /// Telephone number (repeatable).
    #[arg(long, value_name = "NO")]
    pub telephone: Vec<String>,
    /// Occupation.
    #[arg(long, value_name = "TEXT")]
    pub occupation: Option<String>,
    /// Security clearance: confidential, secret or top-secret.
    #[arg(long, value_name = "C")]
    pub clearance: Option<String>,
    /// Social Security number (SSN); only the last four digits are shown.
    #[arg(long, value_name = "NO")]
    pub ssn: Option<String>,
    /// Federal identifier, if the SSN is not used.
    #[arg(long, value_name = "NO")]
    pub federal_id: Option<String>,
}

impl HolderFlags {
    /// Applies the given flags. Telephone numbers are replaced as a whole.
    pub fn write(self, personal: &mut v1::Personal) {
        let fields = [
            (self.contact, &mut personal.contact),
            (self.badge, &mut personal.badge),
            (self.family, &mut personal.family),
            (self.given, &mut personal.given),
            (self.middle, &mut personal.middle),
            (self.home_address, &mut personal.home_address),
            (self.work_address, &mut personal.work_address),
            (self.occupation, &mut personal.occupation),
            (self.clearance, &mut personal.clearance),
            (self.ssn, &mut personal.social_security),
            (self.federal_id, &mut personal.federal_id),
        ];
        for (given, field) in fields {
            if let Some(given) = given {
                *field = given;
            }
        }
        if !self.telephone.is_empty() {
            personal.telephones = self.telephone;
        }
    }
}

/// Validates personal data locally, so that a bad flag is reported by name. A masked Social Security number stands for
/// the stored one, and is not validated.
pub fn check(mut personal: v1::Personal) -> Result<(), CliError> {
    if ssn::is_masked(&personal.social_security) {
        personal.social_security.clear();
    }
    convert::people::personal_from(Some(personal))?;
    Ok(())
}

/// Details that distinguish the holder from namesakes, and the holder's associates.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct NearFlags {
    /// Date of birth, to distinguish the holder from namesakes.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D")]
    pub dob: Option<String>,
    /// Holder's document or plate number (repeatable).
    #[arg(long, value_name = "NO")]
    pub number: Vec<String>,
    /// KIND:NAME[:DOB[:PASSPORT]] of a relative or associate (repeatable): spouse, former-spouse, parent, child,
    /// sibling, kin, household, neighbour, friend.
    #[arg(long, value_name = "R")]
    pub relation: Vec<String>,
}

impl NearFlags {
    /// Applies the given flags. Lists are replaced as a whole.
    pub fn write(self, personal: &mut v1::Personal) -> Result<(), CliError> {
        let Self { dob, number, relation } = self;
        personal.birth_date = dob.unwrap_or(std::mem::take(&mut personal.birth_date));
        if !number.is_empty() {
            personal.numbers = number;
        }
        if !relation.is_empty() {
            personal.relations = relation.iter().map(|text| read_relation(text)).collect::<Result<_, _>>()?;
        }
        Ok(())
    }
}

fn read_relation(text: &str) -> Result<v1::Relation, CliError> {
    let parts: Vec<&str> = text.split(':').collect();
    let part = |at: usize| parts.get(at).copied().unwrap_or_default().trim().to_string();
    let relation = v1::Relation { kind: part(0), name: part(1), birth_date: part(2), document: part(3) };
    if relation.name.is_empty() || parts.len() > 4 {
        return Err(CliError::flag("--relation", format!("`{text}` is not KIND:NAME[:DOB[:PASSPORT]]")));
    }
    Ok(relation)
}

/// Flags of `user personal`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct ChangedPersonal {
    /// The user.
    pub user: String,
    /// Full name.
    #[arg(long, value_name = "N")]
    pub name: Option<String>,
    #[command(flatten)]
    pub holder: HolderFlags,
    #[command(flatten)]
    pub near: NearFlags,
    #[command(flatten)]
    pub versioned: Versioned,
}

const HELP: &str = r#"Requires the functions standing-record and user-view; you cannot change your own account. Omitted fields are
unchanged. Numbers, telephones and relations replace their whole lists.
Example:
  portcullis user personal officer --dob 1980-03-04 --number P1234567 --relation "spouse:Tom Lee:1979-05-06" \
    --relation "neighbour:Rosa Klein""#;

pub async fn change(globals: &Globals, args: ChangedPersonal) -> Result<(), CliError> {
    let ChangedPersonal { user, name, holder, near, mut versioned } = args;
    let client = globals.client_with(Function::StandingRecord, Function::UserView).await?;
    let found = client.get_user(v1::GetUserRequest { user: user.clone() }).await?;
    let mut personal = found.personal.unwrap_or_default();
    personal.name = name.unwrap_or(personal.name);
    holder.write(&mut personal);
    near.write(&mut personal)?;
    check(personal.clone())?;
    let expected_version = *versioned.expected_version.get_or_insert(found.version);
    let holder_id = user.clone();
    let send = async |request_id| {
        let message = v1::SetPersonalRequest { request_id, user, expected_version, personal: Some(personal) };
        client.set_personal(message).await
    };
    let confirmation = |change: &crate::view::record::Change| {
        format!("recorded personal details of {holder_id}, version {}", change.version)
    };
    versioned.send(globals, &client, expected_version, send, confirmation).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relations_need_a_kind_and_a_name_and_omitted_fields_are_kept() {
        let read = read_relation("spouse:Tom Lee:1979-05-06").expect("reads");
        assert_eq!(
            (read.kind.as_str(), read.name.as_str(), read.birth_date.as_str()),
            ("spouse", "Tom Lee", "1979-05-06")
        );
        assert_eq!(read_relation("friend:Tom Lee").expect("reads").birth_date, "");
        assert_eq!(read_relation("friend:Tom Lee::T1").expect("reads").document, "T1");
        for text in ["", "spouse", "spouse:", "spouse::1979", "Tom Lee", "friend:Tom Lee:1979:T1:x"] {
            assert!(read_relation(text).is_err(), "{text}");
        }
        let before = v1::Personal { birth_date: "1980".into(), numbers: vec!["P1".into()], ..Default::default() };
        let mut personal = before.clone();
        NearFlags::default().write(&mut personal).expect("writes");
        assert_eq!(personal, before);
        let number = vec!["P2".to_string()];
        NearFlags { number, ..NearFlags::default() }.write(&mut personal).expect("writes");
        assert_eq!((personal.numbers, personal.birth_date), (vec!["P2".to_string()], "1980".to_string()));
    }

    #[test]
    fn other_personal_fields_are_written_and_displayed_values_round_trip() {
        let shown = v1::Personal {
            name: "Ann Lee".into(),
            badge: "17".into(),
            telephones: vec!["1".into()],
            social_security: "***-**-6789".into(),
            ..Default::default()
        };
        let mut personal = shown.clone();
        let given =
            HolderFlags { occupation: Some("inspector".into()), badge: Some("18".into()), ..Default::default() };
        given.write(&mut personal);
        assert_eq!(personal, v1::Personal { occupation: "inspector".into(), badge: "18".into(), ..shown });
        check(personal.clone()).expect("a masked SSN stands for the stored one, and is accepted");
        HolderFlags { ssn: Some("12".into()), ..Default::default() }.write(&mut personal);
        let error = check(personal).expect_err("an SSN of two digits is invalid").to_string();
        assert!(error.contains("personal.social_security"), "{error}");
    }
}
