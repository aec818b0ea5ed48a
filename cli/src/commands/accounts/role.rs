//! `role`: named sets of functions.

use cli_base::error::CliError;
use client::{convert, v1};
use model::access::function::Function;

use super::{Paging, Versioned, or_none};
use crate::context::Globals;
use crate::view::people::Page;
use crate::view::people::powers::Role;

/// The commands about roles.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Create or replace a role; affects all its holders.
    #[command(after_help = put_help())]
    Put(Put),
    /// Show one role.
    Show {
        /// The role.
        role: String,
        /// An earlier version [default: the newest].
        #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
        version: u64,
    },
    /// List all roles.
    List(Paging),
}

fn put_help() -> String {
    let functions: Vec<&str> = Function::ALL.iter().map(|function| function.code()).collect();
    format!(
        "Restricted to the operating agency (function access-policies). You cannot add functions to a role that you hold. Every version is kept. Removed functions are revoked immediately.\nExample:\n  portcullis access role put lane --function primary-query --function record-view\nFunctions: {}.",
        functions.join(", ")
    )
}

/// Flags of `access role put`.
#[derive(Debug, clap::Args)]
pub struct Put {
    /// The role's code.
    pub role: String,
    /// Function that the role grants (repeatable); replaces the current list.
    #[arg(long, value_name = "F", required = true)]
    pub function: Vec<String>,
    #[command(flatten)]
    pub versioned: Versioned,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Put(args) => put(globals, args).await,
        Command::Show { role, version } => {
            let v1::RoleRecord { role, audit } =
                globals.client_for(Function::UserView)?.get_role(v1::GetRoleRequest { role, version }).await?;
            globals.output.show(&Role::new(role.unwrap_or_default(), audit), Role::to_text)
        }
        Command::List(paging) => {
            let (client, page_size) = (globals.client_for(Function::UserView)?, paging.size());
            let read = async |page_token| {
                let message = v1::ListRolesRequest { page_size, page_token };
                let v1::ListRolesResponse { roles, next_page_token, audit } = client.list_roles(message).await?;
                Ok(Page::new(roles.into_iter().map(|role| Role::new(role, None)), next_page_token, audit))
            };
            paging.show(globals, read, Role::to_line).await
        }
    }
}

async fn put(globals: &Globals, args: Put) -> Result<(), CliError> {
    let Put { role, function, versioned } = args;
    convert::people::functions("--function", &function)?;
    let client = versioned.client(globals, Function::AccessPolicies, Function::UserView).await?;
    let read = async || {
        let found = client.get_role(v1::GetRoleRequest { role: role.clone(), version: 0 }).await;
        or_none(found, |found| found.role.map_or(0, |role| role.version))
    };
    let expected_version = versioned.or_read(read).await?;
    let send = async |request_id| {
        let (role, functions) = (role.clone(), function);
        client.put_role(v1::PutRoleRequest { request_id, role, functions, expected_version }).await
    };
    versioned
        .send(globals, &client, expected_version, send, |put| format!("{} {role}, version {}", put.change, put.version))
        .await
}
