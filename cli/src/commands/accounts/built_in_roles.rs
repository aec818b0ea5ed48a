//! `access role built-in`: the roles that `user add` offers in every cluster.

use cli_base::error::CliError;
use cli_base::text::wrapped;
use model::access::team::BuiltInRole;
use serde::Serialize;
use serde_json::json;

use crate::context::Globals;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List the built-in roles with their functions and datasets; needs no cluster.
    BuiltIn,
}

#[derive(Serialize)]
struct Role {
    role: &'static str,
    description: &'static str,
    category: &'static str,
    needs_port: bool,
    datasets: Vec<&'static str>,
    functions: Vec<&'static str>,
}

impl Role {
    fn new(role: BuiltInRole) -> Self {
        Self {
            role: role.code(),
            description: role.description(),
            category: role.category().code(),
            needs_port: role.needs_port(),
            datasets: role.datasets().into_iter().map(|dataset| dataset.code()).collect(),
            functions: role.functions().into_iter().map(|function| function.code()).collect(),
        }
    }

    fn to_text(&self) -> String {
        let port = if self.needs_port { "; works at a port" } else { "" };
        let lines = [
            format!("Category: {}{port}", self.category),
            format!("Datasets: {}", self.datasets.join(", ")),
            format!("Functions: {}", self.functions.join(", ")),
        ];
        format!("{}: {}\n{}", self.role, self.description, lines.map(|line| wrapped(2, &line)).concat())
    }
}

pub(crate) async fn run(globals: &Globals, Command::BuiltIn: Command) -> Result<(), CliError> {
    let roles = Vec::from_iter(BuiltInRole::ALL.iter().copied().map(Role::new));
    let text = Vec::from_iter(roles.iter().map(Role::to_text)).join("\n");
    globals.output.show(&json!({ "roles": roles }), |_| text)
}
