//! Searches the text of narratives and cases for a phrase in quotation marks, and addresses.

use client::{rpc, v1};
use model::access::function::Function;
use model::records::record::RecordKind;

use super::reading::BOX;
use super::results::{Passage, Results, Row};
use crate::web::{Cx, Error};

const QUOTATION_MARKS: [char; 4] = ['"', '“', '”', '„'];

/// The words between the marks, if the whole text is one quotation.
pub fn quoted(typed: &str) -> Option<&str> {
    Some(typed.strip_prefix(QUOTATION_MARKS)?.strip_suffix(QUOTATION_MARKS)?.trim())
        .filter(|words| !words.contains(QUOTATION_MARKS))
}

/// Splits a passage into the text before the phrase, the phrase, and the rest. If the passage writes the phrase
/// differently, apart from ASCII case, all of it is returned as the first part.
fn split<'a>(passage: &'a str, phrase: &str) -> [&'a str; 3] {
    match passage.to_ascii_lowercase().find(&phrase.to_ascii_lowercase()) {
        Some(at) => [&passage[..at], &passage[at..at + phrase.len()], &passage[at + phrase.len()..]],
        None => [passage, "", ""],
    }
}

/// The records that contain a phrase, each with its passage. `request` has the filters and the page.
pub async fn find(cx: &Cx, phrase: &str, request: v1::FindRequest) -> Result<Results, Error> {
    if !cx.may(Function::RecordView) {
        return Err(Error::invalid(BOX, "your account may not read narratives; leave out the quotation marks"));
    }
    let has_text =
        |code: &String| RecordKind::from_code(code).is_some_and(|it| it == RecordKind::Subject || it.is_case());
    if !request.kinds.iter().all(has_text) {
        return Err(Error::invalid(BOX, "only subject records and cases have narratives; untick the other kinds"));
    }
    query(cx, phrase, request).await
}

/// As [`find`], for an address.
pub async fn find_address(cx: &Cx, address: &str, mut request: v1::FindRequest) -> Result<Results, Error> {
    if !cx.may(Function::RecordView) {
        return Err(Error::invalid(BOX, "your account may not read addresses"));
    }
    if !request.kinds.is_empty() {
        return Err(Error::invalid(
            BOX,
            "an address is searched in all lookouts and subject records; untick the kinds",
        ));
    }
    request.kinds = vec!["address".into()];
    query(cx, address, request).await
}

async fn query(cx: &Cx, phrase: &str, request: v1::FindRequest) -> Result<Results, Error> {
    let v1::FindRequest { kinds, from, page_size, page_token, .. } = request;
    let request = v1::FindPhraseRequest { phrase: phrase.into(), kinds, from, page_size, page_token };
    let answer = match cx.send(rpc::narratives::FIND, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            return Err(Error::invalid(BOX, "phrases can be searched once the cluster has been upgraded"));
        }
        answer => answer?,
    };
    Ok(Results::listed(answer, |row| {
        let passage = split(&row.sentence, phrase).map(String::from);
        Row::Passage(Passage { row, passage })
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_phrase_is_marked_where_the_passage_writes_it_alike() {
        assert_eq!(split("…ä FALSE floor ö", "false Floor"), ["…ä ", "FALSE floor", " ö"]);
        assert_eq!(split("a false-floor", "false floor"), ["a false-floor", "", ""]);
    }
}
