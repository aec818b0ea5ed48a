//! portcullis: the command line of officers, operators and auditors.

use std::process::ExitCode;

use cli_base::error::{CliError, Exit};
use cli_base::output::{Form, note};
use portcullis_cli::playground::suspension;
use portcullis_cli::{command_line, commands};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// With glibc's allocator, a third of an import's work in this program was allocation.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Containers start with a soft limit of 1,024 open files, and the portal, the gateway and the authority need one for
/// each connection.
fn allow_all_descriptors() {
    let hard_limit = getrlimit(Resource::Nofile).maximum;
    // If the limit cannot be raised, the program still works with fewer connections.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: hard_limit, maximum: hard_limit });
}

fn main() -> ExitCode {
    allow_all_descriptors();
    let invocation = command_line::with_layout(std::env::args_os())
        .and_then(command_line::parse_invocation)
        .unwrap_or_else(|error| error.exit());
    let (context, form) = (invocation.context.clone(), invocation.output);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let result = match runtime {
        Ok(runtime) => {
            let result = runtime.block_on(commands::run_invocation(invocation));
            // A reader of a list may still sit in a blocking read; the process need not wait for it.
            runtime.shutdown_background();
            result
        }
        Err(error) => Err(CliError::io("runtime", error)),
    };
    match result {
        Ok(()) => ExitCode::from(Exit::Ok as u8),
        Err(CliError::BrokenPipe) => ExitCode::from(Exit::Ok as u8),
        Err(error) => {
            let arguments: Vec<String> = std::env::args_os().filter_map(|word| word.into_string().ok()).collect();
            note(if form == Form::Text { error.line_with_flags(&arguments) } else { error.line() });
            if let Some(advice) = suspension::advice(context.as_deref(), &error) {
                note(advice);
            }
            ExitCode::from(error.exit() as u8)
        }
    }
}
