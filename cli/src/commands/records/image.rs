//! `image`: attach images to a record, see which it has, fetch one.

use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};

use batch::answer::AuditRef;
use cli_base::error::CliError;
use cli_base::files::write_secret;
use client::v1;
use model::access::function::Function;
use model::base::limits::IMAGE_BYTES_MAX;

use super::lookout::change::Once;
use crate::context::Globals;
use crate::view::image::{Fetched, Image};
use crate::view::people::Page;
use crate::view::record::Change;

/// The commands about images.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Attach a JPEG, PNG or JPEG 2000 file of at most 768 KiB to a record.
    Attach {
        /// The id of a lookout, subject record, travel document, crossing, MOIR or seizure.
        record: String,
        /// The image.
        file: PathBuf,
        /// What it shows.
        #[arg(long, value_name = "TEXT")]
        caption: String,
        #[command(flatten)]
        once: Once,
    },
    /// List a record's images.
    List {
        /// The record's id.
        record: String,
    },
    /// Fetch an image.
    Get {
        /// The record's id.
        record: String,
        /// The image's id.
        image: String,
        /// New file, readable only by you; `-` for standard output.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Take an image off a record; it stays readable by its id.
    Detach {
        /// The record's id.
        record: String,
        /// The image's id.
        image: String,
        #[command(flatten)]
        once: Once,
    },
}

const HELP: &str = r#"You can view the images of any record you can see, and attach or detach them if you can change it. A record holds at
most 20 images.
Examples:
  portcullis record image attach ID face.jpg --caption "at the lane, 2026-11-27"
  portcullis record image get ID IMAGE --out face.jpg
JSON of an image: {"id","state","caption","media_type","width","height","bytes","sha256","attached_at","attached_by"}; `list` has
them under "rows"."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Attach { record, file, caption, once } => {
            let content = content_of(&file)?;
            let client = globals.client_for(Function::RecordUpdate)?;
            let request_id = once.id(&client);
            let message = v1::AttachImageRequest { request_id: request_id.clone(), record, caption, content };
            globals.output.show(&Change::new(client.attach_image(message).await?, request_id), Change::to_text)
        }
        Command::List { record } => {
            let client = globals.client_for(Function::RecordView)?;
            let v1::ListImagesResponse { images, audit } = client.list_images(v1::ListImagesRequest { record }).await?;
            let page = Page::new(images.into_iter().map(Image::from), String::new(), audit);
            globals.output.show(&page, |page| page.to_text(Image::to_line))
        }
        Command::Get { record, image, out } => get(globals, v1::GetImageRequest { record, image }, &out).await,
        Command::Detach { record, image, once } => {
            let client = globals.client_for(Function::RecordUpdate)?;
            let request_id = once.id(&client);
            let message = v1::DetachImageRequest { request_id: request_id.clone(), record, image };
            globals.output.show(&Change::new(client.detach_image(message).await?, request_id), Change::to_text)
        }
    }
}

/// Reads one byte beyond the limit, so that an oversized file is refused as such.
fn content_of(file: &Path) -> Result<Vec<u8>, CliError> {
    let mut content = Vec::new();
    let read = std::fs::File::open(file).and_then(|it| it.take(IMAGE_BYTES_MAX as u64 + 1).read_to_end(&mut content));
    read.map_err(|error| CliError::path(file, error))?;
    Ok(content)
}

async fn get(globals: &Globals, message: v1::GetImageRequest, out: &Path) -> Result<(), CliError> {
    // Check before fetching: each view is audited, and may be a disclosure.
    let piped = out.as_os_str() == "-";
    if piped && std::io::stdout().is_terminal() {
        return Err(CliError::flag("--out", "cannot write an image to a terminal: name a file or pipe it to a viewer"));
    }
    if !piped && out.exists() {
        return Err(CliError::flag("--out", format!("{} already exists: name a new file", out.display())));
    }
    let v1::GetImageResponse { image, content, audit } =
        globals.client_for(Function::RecordView)?.get_image(message).await?;
    if piped {
        return globals.output.bytes(&content);
    }
    write_secret(out, &content)?;
    let fetched = Fetched { image: image.unwrap_or_default().into(), audit: audit.map(AuditRef::from) };
    globals.output.show(&fetched, |fetched| format!("{}\nwritten to {}", fetched.image.to_line(), out.display()))
}
