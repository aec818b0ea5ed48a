//! `join`: creates the folder of a new node from a token.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{read_all, read_up_to};

use crate::context::Globals;
use crate::install::config::Kind;
use crate::joining::join::{self, Choices, NewNode};
use crate::joining::token::Token;

const TOKEN_FILE_BYTES_MAX: u64 = 1 << 20;

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Set up a new node of a cluster with a token from `node add`.
    #[command(after_help = HELP)]
    Join(Args),
}

const HELP: &str = "\
It makes a key, gets the node's ID, certificate, root key and settings from the cluster's authority, and writes
portcullis.toml. It also sets up a portal and, on a core node, an authority and a list refresh, unless the token excludes
them. `portcullis serve` then makes the node a member. If the command is interrupted, run it again in the same folder.
Other users of a machine can see a command's arguments, so on a shared one give the token as a file or as -.

JSON: {\"node\",\"address\",\"port\",\"sections\",\"portal\"}.

Examples:
  portcullis join pcl1_...
  portcullis join --token-file token.txt --spool-dir /mnt/a/spool --spool-dir /mnt/b/spool";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The token, or - to read it from standard input.
    #[arg(required_unless_present = "token_file", conflicts_with = "token_file")]
    token: Option<String>,
    /// A file that holds the token.
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// The node's folder.
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
    /// A directory or s3://BUCKET/PREFIX under which this node keeps its backups [default: the cluster's place, or else
    /// node/backup; none for a port].
    #[arg(long, value_name = "PLACE")]
    backup_place: Option<String>,
    /// A directory for a port's offline audit events; give two, on separate devices [default: two in the folder].
    #[arg(long, value_name = "DIR")]
    spool_dir: Vec<String>,
}

pub(crate) async fn run(globals: &Globals, Command::Join(args): Command) -> Result<(), CliError> {
    let Args { token, token_file, dir, backup_place, spool_dir } = args;
    if ![0, 2].contains(&spool_dir.len()) {
        return Err(CliError::flag("--spool-dir", "give it twice, with two different directories"));
    }
    let text = read_token(token, token_file.as_deref())?;
    let token = Token::parse(&text).map_err(|error| CliError::flag("token", error))?;
    let node = join::run(&dir, &token, &Choices { backup_place, spools: spool_dir, api_port: None }).await?;
    globals.output.show(&node, |NewNode { node, address, sections, portal, .. }| {
        let mut lines = vec![format!("This is node {node} at {address}.")];
        lines.extend(portal.iter().map(|url| format!("Its portal is at {url}.")));
        if sections.contains(&Kind::Authority.name()) {
            lines.push("Its folder `authority` holds the CA's key, which can issue any certificate.".into());
        }
        lines.push(format!("Run `portcullis serve` in {} to make it a member.", folder_text(&dir)));
        lines.join("\n")
    })
}

fn folder_text(dir: &Path) -> String {
    if dir == Path::new(".") { "this folder".to_string() } else { dir.display().to_string() }
}

fn read_token(token: Option<String>, file: Option<&Path>) -> Result<String, CliError> {
    let bytes = match (token, file) {
        (Some(token), _) if token != "-" => return Ok(token),
        (_, Some(file)) => read_up_to(file, TOKEN_FILE_BYTES_MAX).map_err(|error| CliError::path(file, error))?,
        _ => {
            read_all(std::io::stdin().lock(), 0, TOKEN_FILE_BYTES_MAX).map_err(|error| CliError::io("stdin", error))?
        }
    };
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
