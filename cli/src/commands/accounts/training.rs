//! `training`: the caller's own courses, tests and notices.

use cli_base::error::CliError;
use client::v1;
use model::access::governance::UserNotice;
use serde_json::{Value, json};

use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::people::governance;
use crate::view::record::Change;

/// The commands about training.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "These commands need no function, and work after your course has lapsed.")]
pub enum Command {
    /// Show your results, the courses on offer and the notices to users.
    Show {
        /// Continue the history below this entry.
        #[arg(long, value_name = "N")]
        before: Option<u64>,
    },
    /// Read a course and its questions.
    Read {
        /// awareness or ncic.
        course: String,
    },
    /// Submit your answers; three attempts in 24 hours. A failed test also exits with 0.
    Take {
        /// awareness or ncic.
        course: String,
        /// The version that you read.
        #[arg(long, value_name = "V")]
        course_version: u64,
        /// Your choice for each question, such as 2,1,3.
        #[arg(long, value_delimiter = ',', required = true)]
        answers: Vec<u32>,
        /// You have read the course's notice about your data.
        #[arg(long, required = true)]
        notice_read: bool,
        #[command(flatten)]
        once: Once,
    },
    /// Acknowledge a notice that `account training show` prints.
    Acknowledge {
        /// own-data or level-one.
        notice: String,
    },
    /// List the systems of records and the OMB numbers of information collections.
    Systems,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client()?;
    let get = |before| client.training(v1::GetTrainingRequest { before });
    match command {
        Command::Show { before } => {
            globals.output.show(&governance::training(get(before.unwrap_or_default()).await?), governance::file_text)
        }
        Command::Read { course } => read(globals, get(0).await?, &course),
        Command::Take { course, course_version, answers, notice_read, once } => {
            let request =
                v1::TakeTestRequest { request_id: once.id(&client), course, course_version, answers, notice_read };
            let number = client.take_test(request).await?.version;
            let result = get(number + 1).await?.history.into_iter().next();
            let result =
                result.ok_or_else(|| CliError::Failed("the test is marked: see `account training show`".into()))?;
            globals.output.show(&governance::history(&result), |_| result.summary.clone())
        }
        Command::Acknowledge { notice } => {
            let (id, text) =
                (client.new_request_id().to_string(), UserNotice::from_code(&notice).map(UserNotice::text));
            let answer =
                client.acknowledge_notice(v1::AcknowledgeNoticeRequest { request_id: id.clone(), notice }).await?;
            globals.output.show(&Change::new(answer, id), |_| format!("acknowledged: {}", text.unwrap_or_default()))
        }
        Command::Systems => {
            let v1::TrainingRecord { systems, collections, .. } = get(0).await?;
            let rows = |all: &[v1::PublishedNumber]| {
                Value::from_iter(all.iter().map(|it| json!({ "number": it.number, "title": it.title })))
            };
            let line = |it: &v1::PublishedNumber| format!("  {:<12} {}\n", it.number, it.title);
            let [first, second] = [&systems, &collections].map(|all| all.iter().map(line).collect::<String>());
            let shown = json!({ "systems": rows(&systems), "collections": rows(&collections) });
            globals
                .output
                .show(&shown, |_| format!("Systems of records\n{first}Information collections (OMB)\n{second}"))
        }
    }
}

fn read(globals: &Globals, training: v1::TrainingRecord, kind: &str) -> Result<(), CliError> {
    let mut offered = training.courses.into_iter().filter_map(|it| Some((it.course?, it.version)));
    let found = offered.find(|(course, _)| course.kind == kind);
    let (course, version) =
        found.ok_or_else(|| CliError::flag("course", "is not offered here; see `account training show`"))?;
    let notice = UserNotice::OwnData.text();
    let mut lines = vec![format!("{}\n\n{}\n\nNotice: {notice}", course.title, course.lesson)];
    for (number, question) in (1..).zip(&course.questions) {
        lines.push(format!("\nQuestion {number}: {}", question.text));
        lines.extend((1..).zip(&question.choices).map(|(number, choice)| format!("  {number}. {choice}")));
    }
    lines.push(format!("\nThe pass mark is {}%. To submit your choices:", course.pass_mark));
    lines.push(format!(
        "  portcullis account training take {kind} --course-version {version} --notice-read --answers N,N,..."
    ));
    let questions = course.questions.iter().map(|it| json!({ "text": it.text, "choices": it.choices }));
    let shown = json!({
        "kind": kind, "version": version, "title": course.title, "lesson": course.lesson, "notice": notice,
        "pass_mark": course.pass_mark, "questions": Value::from_iter(questions),
    });
    globals.output.show(&shown, |_| lines.join("\n"))
}
