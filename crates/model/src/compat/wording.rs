//! Plain wording for text whose stored form cannot change.
//!
//! Replicas of different versions must store the same bytes for a refusal, and an audited answer must be
//! reconstructible byte for byte. The rules therefore keep producing their original text, and it is reworded here on
//! its way to a user. New text needs no entry: write it plainly in the first place.

use std::borrow::Cow;

/// A stored phrase and its replacement. Entries apply in order, so a phrase comes before any part of itself.
type Phrase = (&'static str, &'static str);

/// Phrases in screening answers. The reworded answer is the one that is digested, so changing or adding an entry makes
/// earlier answers impossible to reconstruct.
const ANSWERS: &[Phrase] = &[
    ("Nobody is looking for them", "No lookout match"),
    ("Not fully checked, which is no clear answer: ask again", "Not fully checked; repeat the query"),
    ("A lookout says to refer to", "Lookout match: refer to"),
    ("A lookout says to refer", "Lookout match"),
    ("A lookout has information, and nobody is to be referred for it", "Information only; do not refer"),
    ("The one who is looked for is another person", "Known false match"),
    ("The document was issued to somebody else", "The document was issued to another person"),
    ("The visa is to be verified", "Verify the visa"),
    ("has information, which is no reason to refer", "has information only; do not refer"),
    ("how the document stands is not known", "the status of the document is unknown"),
    ("holds single letters alone, which is too wide a question", "has only initials, which are too broad"),
    ("a question needs a name", "a query needs a name"),
    ("is not asked for: it", "was not screened: it"),
    (", so it is not asked for", ", so it was not screened"),
    ("asked as given; the machine", "screened as entered; the machine"),
    ("is asked for on a day of no calendar", "cannot be read because the query date is invalid"),
    (
        "what no zone does: it has A to Z, 0 to 9 and `<`",
        "an invalid character: only A to Z, 0 to 9 and `<` are allowed",
    ),
    ("its check digit is none", "its check digit is not a digit"),
    ("is no date", "is not a date"),
    ("no state has this code", "unknown country code"),
    (", which no VIN does; it has no I, O and Q", ", but a VIN has no I, O or Q"),
    ("MMSI: is no ship's; those begin with", "MMSI: is not a ship's number, which begins with"),
    ("is given to no aircraft", "is not assigned to any aircraft"),
    ("a record that met a question", "a record that matched a query"),
    ("a record compared with a question", "a record compared with a query"),
    ("words of a record in the audit log", "text of a record in the audit log"),
];

/// Phrases in refusals, and in the validation errors that refusals quote. These can change freely.
const ERRORS: &[Phrase] = &[
    (
        "time, so it cannot be known whether it was applied",
        "time, so it is unknown whether it was applied; an id starts with its time in milliseconds, and cannot be a UUID",
    ),
    ("signs of life are recorded by the cluster alone", "session activity can only be recorded by the cluster"),
    ("it would hide the one looked for", "it would hide the listed person"),
    (
        "may be the date of birth of the one looked for: tell the person apart by a document",
        "may be the listed person's date of birth: identify the traveller by a document",
    ),
    ("somebody else must approve", "another user must approve"),
    ("somebody else must do this", "another user must do this"),
    ("nobody is above himself", "a user cannot be their own supervisor"),
    ("is no class of", "is not a class of"),
    ("without policies nothing is allowed to anybody", "without policies every request is denied"),
    ("stands there twice", "is listed twice"),
    ("stands twice in the list; the first one counts", "is listed twice; only the first entry is used"),
    ("takes no number of social security", "must not be a Social Security number"),
    ("is none of the Privacy Act", "is not an exception of the Privacy Act"),
    ("is no group; use", "is not a group; use"),
    ("the step does not fit what the group is to the slot", "the step does not fit the group's role in the move"),
    ("what was copied is not what the owner has", "the copy differs from the owner's data"),
    ("the move is over here, or was never begun", "the move has ended or never started"),
    ("step: nobody takes", "step: a user cannot take"),
    ("` by himself", "` directly"),
    (
        "who created a lookout or wrote its content does not approve it",
        "the creator or author of a lookout cannot approve it",
    ),
    ("nobody has asked for its removal", "its removal was not requested"),
    ("another person must ask for its removal first", "another person must request its removal first"),
    ("this is no image of that record", "the image does not belong to that record"),
    ("does not take what is delivered", "does not accept this delivery"),
    ("leaves; it grows no more", "leaves; nothing more can be appended"),
    ("somebody else than who asks decides about a case", "the requester cannot decide the case"),
    ("a case is good for who asked for it alone", "only the requester can use the case"),
    ("nobody has approved the case yet", "the case is not approved yet"),
    ("the case is used: it was good once", "the case was already used"),
    (
        "disclosures are decided and entered within the department",
        "only users in the department can decide and record disclosures",
    ),
    (
        "access was taken away since the access decision; it must be made again",
        "access was revoked after the request was authorised; try again",
    ),
    ("is another agency's; give yours another name", "belongs to another agency; choose another name"),
    ("an island is for the port's own supervisors", "only the port's own supervisors can authorise its island"),
    ("must be more than nothing and", "must be more than zero and"),
    (", which is the most", ", which is the limit"),
    ("is no active control officer", "is not an active control officer"),
    ("is no active supervisor", "is not an active supervisor"),
    (
        "the agency that runs the system makes no agreement with itself",
        "the operating agency cannot make an agreement with itself",
    ),
    (
        "the agency that runs the system stays in the department, and active",
        "the operating agency must stay active and in the department",
    ),
    ("this is for the agency that runs the system", "only the operating agency can do this"),
    (
        "who took another step of the agreement does not take this one",
        "a user who took another step of the agreement cannot take this one",
    ),
    ("does not follow on", "is not possible at stage"),
    ("is no Ed25519 key", "is not an Ed25519 key"),
    ("a suspension is lifted by `user reinstate`, by two", "two people must lift a suspension with `user reinstate`"),
    ("no log-on by this user, password and code", "the user, password or code was not accepted"),
    ("must open this way again", "must unlock the account"),
    ("are recorded by the cluster alone", "can only be recorded by the cluster"),
    ("what was shown is recorded by the cluster alone", "only the cluster can record what was shown"),
    ("since nobody else puts those of others on record", "because only they can enrol other users' keys"),
    ("stands under or beside what is not there", "refers to an account or role that does not exist"),
    (
        "the ceremony is set by the cluster in its directory",
        "only the cluster can start the bootstrap, in its directory",
    ),
    ("the ceremony is set already, or over", "the bootstrap has already started or finished"),
    ("certificates: one is of two founders", "certificates: two founders share a certificate"),
    ("is not in standing", "is not in good standing"),
    (
        "rights to assign come from the national control officers of the operator",
        "only the operator's national control officers can grant the right to assign",
    ),
    ("affirm what was granted before you first", "first affirm the grants of the previous control officer"),
    ("only an active control officer assigns", "only an active control officer can assign"),
    ("only an active account is granted anything", "only an active account can receive grants"),
    ("a change of people and powers needs", "a change of accounts needs"),
    ("people and powers are changed by nationals", "only nationals can change accounts"),
    ("this is none of the duties of the caller's category", "the caller's account category does not permit this"),
    ("the account is closed for ever", "the account is permanently closed"),
    (", expected was", ", but the request expected"),
    ("the account is another control officer's", "the account belongs to another control officer"),
    (
        "there is a memorandum of this id; it is never given again",
        "a memorandum with this id exists; ids cannot be reused",
    ),
    (
        "there is an account of this id; ids are never given again",
        "an account with this id exists; ids cannot be reused",
    ),
    (" of this id exists; make a new request id", " with this id exists; use a new request id"),
    (
        "the custodian is neither of the owner nor of those who gain",
        "the custodian must belong to neither the owner nor an agency that gains access",
    ),
    (
        "only the owner opens its records to others, or shuts them again",
        "only the owner can share its records or stop sharing them",
    ),
    ("it is ended, and opens nothing again", "it has ended and cannot be reopened"),
    ("who proposes access policies does not approve them", "the proposer of access policies cannot approve them"),
    ("another text is proposed by now", "the proposal has changed"),
    ("propose it anew", "propose it again"),
    ("log on anew", "log on again"),
    (
        "accounts are asked for by supervisors of the operator or by the agency's national control officers",
        "only the operator's supervisors or the agency's national control officers can request accounts",
    ),
    ("a certificate is another account's", "a certificate belongs to another account"),
    ("this is no station of the account's", "this station is not assigned to the account"),
    ("no log-on for this account", "this account cannot log on"),
    ("who asks for an account does not approve it", "the requester of an account cannot approve it"),
    (
        "who stands above an account is set by a national control officer",
        "only a national control officer can set an account's supervisors and control officer",
    ),
    ("the other of the two must agree now", "the second approver must agree now"),
    ("a crossing is the agency's whose officer decided", "a crossing must belong to the deciding officer's agency"),
    ("is no crossing of this request", "is not a crossing of this request"),
    ("is no records group of this cluster", "is not a records group of this cluster"),
    (", and give the command again", ", and repeat the command"),
    ("has taken the place of", "has permanently replaced"),
    (", for good", ""),
    (
        "is in force since this was sealed; it must be sealed again",
        "came into force after this was encrypted; try again",
    ),
    ("this must be signed by who asks for it", "this needs your signature"),
    (
        "it is not signed by the key that is on record for you, or not as it was asked for",
        "the signature does not match your enrolled key or this request",
    ),
    ("no signing key of yours is on record", "you have no enrolled signing key"),
    (", which alone changes it", ", and only its owner can change it"),
];

/// A reason or warning of an answer, as users see it.
pub fn plain_answer(stored: &str) -> Cow<'_, str> {
    replace(Cow::Borrowed(stored), ANSWERS)
}

/// A refusal or validation error, as users see it.
pub fn plain_error(stored: &str) -> Cow<'_, str> {
    replace(plain_answer(stored), ERRORS)
}

fn replace<'a>(mut text: Cow<'a, str>, phrases: &[Phrase]) -> Cow<'a, str> {
    for (stored, plain) in phrases {
        if text.contains(stored) {
            text = Cow::Owned(text.replace(stored, plain));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn every_phrase_is_reworded_once() {
        for (stored, plain) in ANSWERS.iter().chain(ERRORS) {
            assert_eq!(plain_error(stored), *plain);
            assert_eq!(plain_error(plain), *plain);
        }
    }

    #[test]
    fn the_text_around_a_phrase_is_kept() {
        let reason = "A lookout says to refer to customs (and 1 more); not fully checked";
        assert_eq!(plain_answer(reason), "Lookout match: refer to customs (and 1 more); not fully checked");
        assert_eq!(plain_error("codes: `B2` stands there twice"), "codes: `B2` is listed twice");
        assert!(matches!(plain_error("no record available"), Cow::Borrowed(_)));
    }

    #[test]
    fn the_wording_of_digested_answers_is_fixed() {
        let lines: Vec<String> = ANSWERS.iter().map(|(stored, plain)| [*stored, *plain].join("\t")).collect();
        assert_eq!(Sha256::digest(lines.join("\n"))[..4], [125, 220, 46, 94]);
    }
}
