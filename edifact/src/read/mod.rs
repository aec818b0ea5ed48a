//! Interprets the messages of an input.

mod cusres;
mod draft;
mod paxlst;
mod pnrgov;
mod reservation;
mod route;

use self::draft::Draft;
use crate::problem::check_limit;
use crate::syntax::{decode, frame, is_message_type};
use crate::{MAX_BYTES, MAX_TRAVELLERS, MessageType, ReadError, Response, Transmission};

/// Reads every PAXLST and PNRGOV in `bytes`. Fails only if none can be read or a limit is exceeded.
pub fn read(bytes: &[u8]) -> Result<Transmission, ReadError> {
    check_limit(bytes.len(), MAX_BYTES, "bytes")?;
    let text = decode(bytes);
    let (messages, lost) = frame(&text)?;
    let (mut manifests, mut unreadable, mut travellers) = (Vec::new(), Vec::new(), 0);
    for message in &messages {
        let draft = match message.header.code(2, 0).as_str() {
            "PAXLST" => paxlst::read(Draft::new(message, MessageType::Paxlst), &message.body)?,
            "PNRGOV" => pnrgov::read(Draft::new(message, MessageType::Pnrgov), &message.body)?,
            _ => {
                unreadable.push(message.header.problem("the message type is neither PAXLST nor PNRGOV"));
                continue;
            }
        };
        unreadable.extend(draft.cut.clone());
        travellers += draft.manifest.travellers.len();
        check_limit(travellers, MAX_TRAVELLERS, "travellers")?;
        manifests.push(draft.finish());
    }
    if manifests.is_empty() {
        return Err(unreadable.into_iter().next().map_or(ReadError::NoMessage, ReadError::Unreadable));
    }
    unreadable.extend(lost);
    Ok(Transmission { manifests, unreadable })
}

/// Reads every CUSRES in `bytes`. Any damage is an error, because it could give one traveller another's result.
pub fn read_cusres(bytes: &[u8]) -> Result<Vec<Response>, ReadError> {
    check_limit(bytes.len(), MAX_BYTES, "bytes")?;
    let text = decode(bytes);
    let (messages, lost) = frame(&text)?;
    let responses = messages.iter().map(cusres::read).collect::<Result<_, _>>()?;
    lost.into_iter().next().map_or(Ok(responses), |problem| Err(ReadError::Unreadable(problem)))
}

/// Whether a message of one of the three types starts in the first 64 KiB. It need not be readable.
pub fn is_edifact(bytes: &[u8]) -> bool {
    let text = decode(&bytes[..bytes.len().min(64 << 10)]);
    frame(&text).is_ok_and(|(messages, _)| messages.iter().any(|message| is_message_type(&message.header.code(2, 0))))
}
