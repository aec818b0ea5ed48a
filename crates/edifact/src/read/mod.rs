//! Interprets the messages of an input.

mod cusres;
mod draft;
mod paxlst;
mod pnrgov;
mod report;
mod reservation;
mod route;

use self::draft::Draft;
use crate::problem::check_limit;
use crate::syntax::{decode, frame, is_message_type};
use crate::{Input, MAX_BYTES, MAX_TRAVELLERS, MessageType, ReadError, Received, Response, Transmission};

/// Reads every PAXLST and PNRGOV in `bytes`. Fails only if none can be read or a limit is exceeded.
pub fn read(bytes: &[u8]) -> Result<Transmission, ReadError> {
    let Input { messages, unreadable, .. } = read_messages(bytes, false)?;
    if messages.is_empty() {
        return Err(unreadable.into_iter().next().map_or(ReadError::NoMessage, ReadError::Unreadable));
    }
    Ok(Transmission { manifests: messages.into_iter().map(|received| received.manifest).collect(), unreadable })
}

/// Reads everything that a carrier may send. Fails only if there is no message or a limit is exceeded.
pub fn read_input(bytes: &[u8]) -> Result<Input, ReadError> {
    read_messages(bytes, true)
}

fn read_messages(bytes: &[u8], takes_reports: bool) -> Result<Input, ReadError> {
    check_limit(bytes.len(), MAX_BYTES, "bytes")?;
    let text = decode(bytes);
    let (messages, lost) = frame(&text)?;
    let (mut input, mut travellers) = (Input::default(), 0);
    for message in &messages {
        input.parties.clone_from(&message.parties);
        let mut draft = match message.header.code(2, 0).as_str() {
            "PAXLST" => paxlst::read(Draft::new(message, MessageType::Paxlst), &message.body)?,
            "PNRGOV" => pnrgov::read(Draft::new(message, MessageType::Pnrgov), &message.body)?,
            "CONTRL" | "CUSRES" | "ACKRES" if takes_reports => {
                input.reports += 1;
                input.rejections.extend(report::check(message).err());
                continue;
            }
            _ => {
                input.unreadable.push(message.header.problem("the message type is neither PAXLST nor PNRGOV"));
                continue;
            }
        };
        input.unreadable.extend(draft.cut.clone());
        travellers += draft.manifest.travellers.len();
        check_limit(travellers, MAX_TRAVELLERS, "travellers")?;
        let (is_full_push, cancelled) = (draft.is_full_push, std::mem::take(&mut draft.cancelled));
        let parties = message.parties.clone();
        input.messages.push(Received { manifest: draft.finish(), parties, is_full_push, cancelled });
    }
    input.unreadable.extend(lost);
    Ok(input)
}

/// Reads every CUSRES in `bytes`. Any damage is an error, because it could give one traveller another's result.
pub fn read_cusres(bytes: &[u8]) -> Result<Vec<Response>, ReadError> {
    check_limit(bytes.len(), MAX_BYTES, "bytes")?;
    let text = decode(bytes);
    let (messages, lost) = frame(&text)?;
    let responses = messages.iter().map(cusres::read).collect::<Result<_, _>>()?;
    lost.into_iter().next().map_or(Ok(responses), |problem| Err(ReadError::Unreadable(problem)))
}

/// Whether a message of a known type starts in the first 64 KiB. It need not be readable.
pub fn is_edifact(bytes: &[u8]) -> bool {
    let text = decode(&bytes[..bytes.len().min(64 << 10)]);
    frame(&text).is_ok_and(|(messages, _)| messages.iter().any(|message| is_message_type(&message.header.code(2, 0))))
}
