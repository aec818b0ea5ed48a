//! Checks the command tables against the API, and the flags' syntax and errors.

use clap::Subcommand;
use client::ClientError;
use model::base::error::Invalid;
use prost_reflect::{DescriptorPool, DynamicMessage};
use serde_json::{Value, json};

use super::flag::{Flag, Shape, place};
use super::verb::{Action, Typed};
use super::{Command, KINDS};

fn typed(line: &str) -> Typed {
    let command = Command::augment_subcommands(clap::Command::new("portcullis").no_binary_name(true));
    super::typed(&command.try_get_matches_from(line.split(' ')).expect(line)).expect(line)
}

fn sample(flag: &Flag) -> Value {
    match flag.shape {
        Shape::Text | Shape::Today => json!("text"),
        Shape::Number(_) => json!(1),
        Shape::Switch => json!(true),
        Shape::List => json!(["text"]),
        Shape::Rows(keys) => Value::Array(vec![keys.iter().map(|key| (key.path(""), sample(key))).collect()]),
    }
}

#[test]
fn every_flag_fills_a_field_and_every_step_has_a_command() {
    let pool = DescriptorPool::decode(client::v1::DESCRIPTORS).expect("decodes");
    let descriptor = |name: &str| pool.get_message_by_name(&format!("portcullis.v1.{name}"));
    let mut steps = Vec::new();
    for (kind, verb) in KINDS.iter().flat_map(|kind| kind.verbs.iter().map(move |verb| (kind, verb))) {
        let message = match verb.action {
            Action::Step(step) | Action::Review(step) => {
                steps.push(step.field());
                "ChangeCaseRequest"
            }
            Action::Create => "CreateCaseRequest",
            Action::Override => "OverrideMatchRequest",
            Action::List | Action::Overstays => "ListCasesRequest",
            Action::Escalate => "EscalateHitRequest",
            Action::DecideHit => "DecideHitRequest",
            Action::Queue | Action::Parties | Action::Escalations => "QueueRequest",
            _ => "GetCaseRequest",
        };
        for (path, flag) in verb.fields(kind.kind) {
            let mut request = json!({});
            *place(&mut request, &path) = sample(&flag);
            let parsed = DynamicMessage::deserialize(descriptor(message).expect(message), request);
            assert!(parsed.is_ok(), "{} {} --{}: {parsed:?}", kind.name, verb.name, flag.name);
        }
    }
    for step in descriptor("CaseStep").expect("exists").fields() {
        assert!(steps.iter().any(|it| it == step.name()), "no command for {}", step.name());
    }
}

#[test]
fn rows_keep_their_commas_and_refuse_wrong_keys() {
    let filled = |flags: &str| typed(&format!("cmir create --direction inbound {flags}")).fill(json!({}));
    let request =
        filled("--person Lee,Ann,dob=1970 --person Bo --amount 6,000,person=2,undeclared=true").expect("valid");
    assert_eq!(request["people"], json!([{"name": "Lee,Ann", "birth_date": "1970"}, {"name": "Bo"}]));
    assert_eq!(
        request["details"]["cmir"]["instruments"],
        json!([{"amount": "6,000", "person": 2, "undeclared": true}])
    );
    for (amount, text) in [
        ("1,curency=EUR", "unknown key `curency`"),
        ("1,usd=1,usd=2", "`usd` is given twice"),
        ("1,person=0", "`person` must be a number from 1"),
        ("1,undeclared=yes", "`undeclared` must be true or false"),
        ("amount=1", "leave out `amount=`"),
    ] {
        let error = filled(&format!("--amount {amount}")).expect_err(amount).to_string();
        assert!(error.starts_with(&format!("--amount: {text}")), "{error}");
    }
}

#[test]
fn errors_name_the_flag() {
    let cmir = "cmir create --direction inbound --amount 1";
    for (line, field, flag) in [
        (cmir, "details.cmir.instruments[1].usd", "--amount (no. 2, usd)"),
        (cmir, "people[0].birth_date", "--dob"),
        (cmir, "people", "--name"),
        (cmir, "request_id", "request_id"),
        ("cmir create --direction inbound --amount 1 --person A", "people[0].birth_date", "--person (no. 1, dob)"),
        ("secondary conclude C --disposition D", "steps[0].conclude.class_of_admission", "--class"),
        ("moir note C --text T", "steps[0].note", "--text"),
    ] {
        let error = ClientError::from(Invalid::new(field, "is wrong".into()));
        assert_eq!(typed(line).name_flag(error).to_string(), format!("{flag}: is wrong"));
    }
}
