//! A case command as data: its call and its flags. Help, requests and error messages are derived from it.

use clap::{Arg, ArgMatches};
use cli_base::error::CliError;
use cli_base::system::SystemClock;
use client::ClientError;
use model::base::ids::RequestId;
use model::base::limits::PAGE_MAX;
use model::base::time::Clock;
use model::records::case::{Day, StepKind};
use model::records::record::RecordKind;
use serde_json::Value;

use super::correct;
use super::flag::{Flag, Shape, optional_text, place, required_text, switch};

/// The commands for one kind of case.
#[derive(Debug)]
pub struct Kind {
    pub name: &'static str,
    pub kind: RecordKind,
    pub about: &'static str,
    pub help: &'static str,
    pub verbs: &'static [Verb],
}

/// What a command does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Create,
    Step(StepKind),
    /// A supervisor's step.
    Review(StepKind),
    Override,
    Escalate,
    DecideHit,
    CorrectRecord,
    Show,
    List,
    Overstays,
    Queue,
    Parties,
    Escalations,
    Stops,
    Letter,
    Timeline,
}

/// One subcommand of a kind of case, such as `show` or `sign-off`.
#[derive(Debug, Clone, Copy)]
pub struct Verb {
    pub name: &'static str,
    pub action: Action,
    about: &'static str,
    flags: &'static [Flag],
}

pub const fn verb(name: &'static str, action: Action, about: &'static str, flags: &'static [Flag]) -> Verb {
    Verb { name, action, about, flags }
}

const PERSON: &[Flag] = &[
    optional_text("name", "N", "Name of the person or business"),
    optional_text("dob", "D", "Date of birth").field("birth_date"),
    optional_text("nationality", "C", "Nationality"),
    optional_text("document", "NO", "Travel document, as NUMBER[:COUNTRY]"),
    optional_text("address", "T", "Postal address"),
];
const PEOPLE: &[Flag] = &[optional_text("person", "NAME", "One of several people, instead of --name")
    .field("people")
    .shape(Shape::Rows(PERSON))];
const FILING: &[Flag] = &[
    optional_text("parent", "CASE", "The case that this follows from; supplies the people, encounter and level"),
    optional_text("encounter", "ID", "The primary inspection"),
    optional_text("level", "L", "Access level: 1, 3 or 4; only 3 or 4 for redress and record checks"),
    optional_text("label", "LABEL", "Visibility label (repeatable); see `lookout create`")
        .field("labels")
        .shape(Shape::List),
];
const PAGING: &[Flag] = &[
    optional_text("page-size", "N", "Rows per page [default: 20]").shape(Shape::Number(PAGE_MAX as u32)),
    optional_text("page-token", "TOKEN", "Token from the previous page"),
];

pub const PORT: Flag = optional_text("port", "PORT", "Only cases of this port");
pub const WHY: Flag = required_text("reason", "R", "Reason, for the case's log");
pub const LOOKOUT: Flag = optional_text("lookout", "ID", "The lookout [default: the case's only match]");
/// The flags of a step whose whole value is one string.
pub const REASON: &[Flag] = &[WHY.field("")];
pub const REMARK: &[Flag] = &[optional_text("remark", "T", "Remark for the case's log").field("")];

pub const SHOW: Verb = verb(
    "show",
    Action::Show,
    "Show a case with its log",
    &[optional_text("version", "V", "An earlier version").shape(Shape::Number(u32::MAX))],
);
pub const LIST: Verb = verb(
    "list",
    Action::List,
    "List cases, newest first",
    &[
        optional_text("state", "S", "Only this state; `open` means any unfinished one"),
        PORT,
        optional_text("parent", "CASE", "Only cases that follow from this one"),
        optional_text("from", "TIME", "Created at this time or later: YYYY-MM-DD, or RFC 3339"),
        optional_text("to", "TIME", "Created before this time"),
    ],
);
pub const NOTE: Verb = verb(
    "note",
    Action::Step(StepKind::Note),
    "Add a note to the log",
    &[required_text("text", "T", "The note").field("")],
);
pub const CORRECT_PERSON: Verb =
    verb("correct-person", Action::Step(StepKind::Correct), "Correct who the case is about; other fields stay", &[WHY]);
pub const VOID: Verb =
    verb("void", Action::Step(StepKind::Void), "Void a case entered in error; it stays readable", REASON);
pub const VOID_BY_REVIEW: Verb =
    verb("void", Action::Review(StepKind::Void), "Void a case entered in error (supervisor)", REASON);
pub const LINK: Verb = verb(
    "link",
    Action::Step(StepKind::Link),
    "Add a lookout to the case",
    &[required_text("lookout", "ID", "The lookout"), WHY],
);
pub const CONFIRM: Verb =
    verb("confirm", Action::Step(StepKind::Confirm), "Confirm that a match is true", &[LOOKOUT, WHY]);
pub const REJECT: Verb =
    verb("reject", Action::Step(StepKind::Reject), "Record that a match is false", &[LOOKOUT, WHY]);
pub const OVERRIDE: Verb = verb(
    "override",
    Action::Override,
    "Reject a match, and keep that lookout from stopping this person again",
    &[LOOKOUT, WHY, optional_text("expires", "DAY", "When the override ends [default: in one year]")],
);
pub const SIGN_OFF: Verb =
    verb("sign-off", Action::Review(StepKind::SignOff), "Approve and close a submitted case (supervisor)", REMARK);
pub const SEND_BACK: Verb = verb(
    "send-back",
    Action::Review(StepKind::SendBack),
    "Return a submitted case to its officer (supervisor)",
    REASON,
);

impl Verb {
    /// Where the command's own flags go in its request.
    pub fn root(&self, kind: RecordKind) -> String {
        match self.action {
            Action::Create => format!("details.{kind}"),
            Action::Step(StepKind::Revise) => format!("steps[0].revise.{kind}"),
            Action::Step(step) | Action::Review(step) => format!("steps[0].{}", step.field()),
            _ => String::new(),
        }
    }

    /// Every flag that fills a field, with the path of that field.
    pub fn fields(&self, kind: RecordKind) -> Vec<(String, Flag)> {
        let root = self.root(kind);
        let has_party = kind.case_spec().is_some_and(|spec| spec.has_several_people());
        let people = if has_party { PEOPLE } else { &[] };
        let mut groups = vec![(root.as_str(), self.flags)];
        match self.action {
            Action::Create => groups.extend([("people[0]", PERSON), ("", people), ("", FILING)]),
            Action::Step(StepKind::Correct) => {
                groups.extend([("steps[0].correct.people[0]", PERSON), ("steps[0].correct", people)])
            }
            Action::List
            | Action::Overstays
            | Action::Queue
            | Action::Parties
            | Action::Escalations
            | Action::Timeline => groups.push(("", PAGING)),
            _ => {}
        }
        let edits = self.action == Action::Step(StepKind::Revise);
        let mut fields = Vec::new();
        for (root, flags) in groups {
            fields.extend(flags.iter().map(|flag| (flag.path(root), if edits { flag.editing() } else { *flag })));
        }
        fields
    }

    pub fn command(&self, kind: RecordKind) -> clap::Command {
        let flags = self.fields(kind).into_iter().map(|(_, flag)| match flag.name {
            "person" => flag.arg().conflicts_with_all(PERSON.iter().map(|it| it.name)),
            _ => flag.arg(),
        });
        let command = clap::Command::new(self.name).args(flags);
        let case = Arg::new("case").value_name("CASE").required(true).help("The case's number or id");
        let version = optional_text(
            "expected-version",
            "V",
            "Fail with exit code 7 unless this is the current version [default: the newest]",
        );
        let version = version.arg().value_parser(clap::value_parser!(u64).range(1..));
        let request_id = optional_text("request-id", "HEX", "Request ID for retrying a write whose outcome is unknown");
        let request_id = request_id.arg().value_parser(clap::value_parser!(RequestId));
        let command = match self.action {
            Action::Create => command.arg(request_id),
            // `--request-id` needs `--expected-version`: a retry that read a newer version would be a different
            // request.
            Action::Step(_) | Action::Review(_) | Action::Override | Action::Escalate | Action::DecideHit => {
                command.args([case, version, request_id.requires("expected-version")])
            }
            Action::CorrectRecord => correct::subcommands(command.args([case, version])),
            Action::Show | Action::Stops | Action::Letter => command.arg(case),
            Action::List
            | Action::Overstays
            | Action::Queue
            | Action::Parties
            | Action::Escalations
            | Action::Timeline => command,
        };
        let party = switch("party", "Do the same for everyone in the traveller's party for whom it is possible");
        command.args(self.applies_to_party(kind).then(|| party.arg().conflicts_with("request-id"))).about(self.about)
    }

    fn applies_to_party(&self, kind: RecordKind) -> bool {
        use StepKind::{Conclude, Release, SendBack, SignOff, Take};
        let (Action::Step(step) | Action::Review(step)) = self.action else { return false };
        kind.case_spec().is_some_and(|spec| spec.has_party_steps)
            && matches!(step, Take | Release | Conclude | SignOff | SendBack)
    }
}

/// A command with its parsed arguments.
#[derive(Debug)]
pub struct Typed {
    pub kind: RecordKind,
    pub verb: Verb,
    pub matches: ArgMatches,
}

impl Typed {
    /// The value of an argument, if the command has it and it was given.
    pub fn get<T: Clone + Send + Sync + 'static>(&self, name: &str) -> Option<T> {
        self.matches.try_get_one::<T>(name).ok().flatten().cloned()
    }

    /// Writes the flags over a request.
    pub fn fill(&self, mut request: Value) -> Result<Value, CliError> {
        let today = Day::of(SystemClock.now());
        for (path, flag) in self.verb.fields(self.kind) {
            if let Some(value) = flag.value(&self.matches, today)? {
                *place(&mut request, &path) = value;
            }
        }
        Ok(request)
    }

    /// Names the flag instead of the API field in an error.
    pub fn name_flag(&self, error: ClientError) -> ClientError {
        match error.field.as_deref().and_then(|field| self.flag_of(field)) {
            Some(flag) => renamed(error, flag),
            None => error,
        }
    }

    fn flag_of(&self, field: &str) -> Option<String> {
        let by_person = self.get::<String>("person").is_some();
        let field =
            if field.ends_with("people") && !by_person { format!("{field}[0].name") } else { field.to_string() };
        self.verb.fields(self.kind).into_iter().find_map(|(path, flag)| {
            let rest = field.strip_prefix(&path).filter(|rest| rest.is_empty() || rest.starts_with(['.', '[']))?;
            if by_person && path.contains("people[0]") {
                return None;
            }
            let (Shape::Rows(keys), Some((index, key))) = (flag.shape, rest.split_once("].")) else {
                return Some(format!("--{}", flag.name));
            };
            let number = index.trim_start_matches('[').parse::<usize>().ok()? + 1;
            let key = keys.iter().find(|it| it.path("") == key).map_or(key, |it| it.name);
            Some(format!("--{} (no. {number}, {key})", flag.name))
        })
    }
}

/// The error with another name for its field.
pub fn renamed(error: ClientError, name: String) -> ClientError {
    let prefix = format!("{}: ", error.field.as_deref().unwrap_or_default());
    let text = format!("{name}: {}", error.text.strip_prefix(&prefix).unwrap_or(&error.text));
    ClientError { field: Some(name), text, ..error }
}
