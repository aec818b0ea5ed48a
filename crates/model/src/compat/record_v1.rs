//! The first layout of a stored record, whose header had no lifecycle state. It is read but never written.

use serde::Deserialize;

use crate::base::ids::{AgencyId, RecordId, Token};
use crate::base::time::UnixMillis;
use crate::crypto::sealed::Sealed;
use crate::records::life::Life;
use crate::records::lookout::SubjectKind;
use crate::records::record::{
    AccessLevel, Dataset, RecordHeader, RecordKind, RecordState, Source, Stamp, StoredRecord,
};

#[derive(Deserialize)]
struct RecordHeaderV1 {
    id: RecordId,
    kind: RecordKind,
    subject: SubjectKind,
    dataset: Dataset,
    owner: AgencyId,
    level: AccessLevel,
    labels: Vec<String>,
    state: RecordState,
    version: u64,
    created: Stamp,
    updated: Stamp,
    source: Option<Source>,
    tokens: Vec<Token>,
    content: Token,
    expires: Option<UnixMillis>,
}

#[derive(Deserialize)]
pub(crate) struct StoredRecordV1 {
    header: RecordHeaderV1,
    sealed: Sealed,
}

impl From<StoredRecordV1> for StoredRecord {
    fn from(stored: StoredRecordV1) -> Self {
        let StoredRecordV1 { header, sealed } = stored;
        // No `..`, so that a new field must be handled here.
        let RecordHeaderV1 {
            id,
            kind,
            subject,
            dataset,
            owner,
            level,
            labels,
            state,
            version,
            created,
            updated,
            source,
            tokens,
            content,
            expires,
        } = header;
        let life = Life::unrecorded(kind, state, &created, &updated);
        let header = RecordHeader {
            id,
            kind,
            subject,
            dataset,
            owner,
            level,
            labels,
            state,
            version,
            created,
            updated,
            source,
            tokens,
            content,
            expires,
            life,
        };
        Self { header, sealed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::codec;
    use crate::base::ids::{UserId, from_hex};
    use crate::records::life::{Came, Presence, Stage};

    /// A record as written by version 1.
    const STORED: &str = concat!(
        "020001d1432a01030303030303030303030303030303030101010343425003010b433a4342502f67616e67730102076f666669636572",
        "fd00505c18a3010000056f74686572fd05505c18a3010000000207070707070707070707070707070707080808080808080808080808",
        "080808080909090909090909090909090909090900011002020202020202020202020204626f6479",
    );

    #[test]
    fn a_version_1_record_decodes_as_approved_without_expiry() {
        let bytes = from_hex(STORED).expect("hexadecimal");
        assert_eq!(bytes[2], 1);
        let record: StoredRecord = codec::decode(&bytes).expect("reads");
        let by = |user: &str, at| Stamp { by: UserId::new(user).expect("a code"), at: UnixMillis(at) };
        let header = &record.header;
        assert_eq!((header.id, header.version, header.owner.as_str()), (RecordId([3; 16]), 2, "CBP"));
        assert_eq!((header.level, header.labels.as_slice()), (AccessLevel::Three, &["C:CBP/gangs".to_string()][..]));
        let (created, updated) = (by("officer", 1_800_000_000_000), by("other", 1_800_000_000_005));
        assert_eq!((&header.created, &header.updated), (&created, &updated));
        assert_eq!((header.tokens.as_slice(), header.content), (&[Token([7; 16]), Token([8; 16])][..], Token([9; 16])));
        let sealed = Sealed { algorithm: 1, key: 16, nonce: [2; 12], ciphertext: b"body".to_vec() };
        assert_eq!(record.sealed, sealed);

        let life = &header.life;
        assert_eq!((life.came, &life.written, life.deadlines()), (Came::Unrecorded, &updated, Vec::new()));
        assert_eq!(life.primary.as_ref().map(|place| (place.stage, place.since)), Some((Stage::Approved, created.at)));
        assert_eq!(life.presence(UnixMillis(u64::MAX)), Presence { on_primary: true, overdue: false });
        let again = codec::encode(&record).expect("encodes");
        assert_eq!((again[2], codec::decode::<StoredRecord>(&again)), (2, Ok(record)));
        assert!(codec::decode::<StoredRecord>(&bytes[..bytes.len() - 1]).is_err());
    }
}
