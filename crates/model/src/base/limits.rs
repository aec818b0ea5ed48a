//! Every bound of the product in one place, unit last in the name. A bound is part of the contract: requests beyond it are
//! refused with its name and value, never cut silently.

/// Slots that record ids hash into; fixed for the life of a cluster.
pub const SLOTS: u16 = 1024;
/// Records groups of a cluster.
pub const RECORDS_GROUPS_MAX: u16 = 64;
/// Audit groups of a cluster.
pub const AUDIT_GROUPS_MAX: u16 = 16;
/// How long a request id is remembered, and so how long a retry is safe.
pub const REQUEST_ID_MEMORY_MS: u64 = 24 * 60 * 60 * 1000;
/// A decision of the gate lapses this long after it was made, by log time.
pub const DECISION_VALID_MS: u64 = 2_000;
/// A signature is good for so long before and after the time that it names, by log time (T16).
pub const SIGNATURE_VALID_MS: u64 = 10 * 60 * 1_000;
/// A leader whose clock runs further ahead of its quorum's median than this stamps nothing and steps down.
pub const CLOCK_AHEAD_MAX_MS: u64 = 1_000;
/// A node whose clock is further behind the directory's log than a leader and itself may be wrong compares dates with
/// the log's time.
pub const CLOCK_BEHIND_MAX_MS: u64 = 2 * CLOCK_AHEAD_MAX_MS;

/// Names of one lookout (primary, aliases).
pub const NAMES_MAX: usize = 256;
/// Words of all names of one lookout (whole, family name and original script together): each becomes up to some hundred keys
/// of the search index. The largest entry of the OFAC list has 448 in its whole names.
pub const NAME_WORDS_MAX: usize = 1_024;
/// Characters of one name.
pub const NAME_CHARS_MAX: usize = 512;
/// Entries of any other list inside a lookout (dates, documents, plates ...).
pub const IDENTIFIERS_MAX: usize = 128;
/// Places of birth in a query. So many of a lookout's are compared with them.
pub const BIRTH_PLACES_MAX: usize = 16;
/// Characters of a document, plate or registration number.
pub const NUMBER_CHARS_MAX: usize = 64;
/// Characters of a machine readable zone as it is sent: the longest has 90 and two line breaks, and some are read with blanks.
pub const MRZ_CHARS_MAX: usize = 256;
/// Characters of a lookout's reason.
pub const REASON_CHARS_MAX: usize = 1_000;
/// Characters of a lookout's remarks.
pub const REMARKS_CHARS_MAX: usize = 8_000;
/// Violations of one subject record.
pub const VIOLATIONS_MAX: usize = 128;
/// Officers' narratives of one subject record.
pub const NARRATIVES_MAX: usize = 256;
/// Characters of the text of one violation, or of one narrative.
pub const NARRATIVE_CHARS_MAX: usize = 8_000;
/// Characters of all violations and narratives of one subject record together.
pub const NARRATED_CHARS_MAX: usize = 100_000;
/// Notes on one record that its owner has not settled: all are read with it.
pub const NOTES_MAX: usize = 100;
/// Images that are attached to one record.
pub const IMAGES_MAX: usize = 20;
/// Bytes of one image: it goes into the log as one entry.
pub const IMAGE_BYTES_MAX: usize = 768 * 1024;
/// Its width times its height.
pub const IMAGE_PIXELS_MAX: u64 = 50_000_000;
/// Where a day begins first, clocks show so much more than UTC: a date beyond that is of the future everywhere.
pub const AHEAD_OF_UTC_MAX_MS: u64 = 14 * 60 * 60 * 1000;
/// Names of the holder of one travel document: as it prints them, and as its machine readable zone does.
pub const HOLDER_NAMES_MAX: usize = 8;
/// Overrides of one lookout: they are read for each of its hits, and listed on one page.
pub const OVERRIDES_MAX: usize = 100;
/// Numbers of documents in one override.
pub const OVERRIDE_DOCUMENTS_MAX: usize = 16;
/// Longest time that an override may be in force: two years, so that each is looked at again.
pub const OVERRIDE_VALID_MAX_MS: u64 = 2 * 366 * 24 * 60 * 60 * 1000;
/// How long a lookout is on primary before a supervisor has approved it.
pub const PROVISIONAL_MS: u64 = 24 * 60 * 60 * 1000;
/// How long one stays there by his word; then another term is needed (F50).
pub const APPROVED_MS: u64 = 365 * 24 * 60 * 60 * 1000;
/// So long before the end of its term whoever created it is told.
pub const EXPIRY_NOTICE_MS: u64 = 30 * 24 * 60 * 60 * 1000;
/// Lookouts whose time on primary one command ends, or warns of.
pub const SWEEP_MAX: usize = 64;
/// Matters for which one record is kept.
pub const HOLDS_MAX: usize = 16;
/// Notices of one person in one group; of more the oldest goes.
pub const NOTICES_MAX: usize = 256;
/// Answers of a node whose lookouts' owners are still to be told; one beyond them is told to nobody.
pub const NOTICES_QUEUE_MAX: usize = 4_096;
/// People whose notices their supervisor reads with his own.
pub const SUPERVISED_MAX: usize = 256;
/// Notices of questions in one command.
pub const NOTICES_BATCH_MAX: usize = 256;
/// Characters of what a link between records stands on.
pub const LINK_EVIDENCE_CHARS_MAX: usize = 1_000;
/// How far a walk along links goes.
pub const LINK_DEPTH_MAX: u32 = 4;
/// Links of one walk.
pub const LINKS_SHOWN_MAX: usize = 500;
/// Characters of a code: agency, port, purpose, source list, source reference.
pub const CODE_CHARS_MAX: usize = 64;
/// Travellers who stand at a lane together, in one vehicle or as a family.
pub const TRAVELLERS_MAX: usize = 64;
/// Crossings that the lane is shown of one traveller, or of the vehicle.
pub const CROSSINGS_AT_THE_LANE_MAX: usize = 5;
/// Characters of an officer's comment on what he decided.
pub const COMMENT_CHARS_MAX: usize = 500;
/// Audit events that one page of the history of queries looks at, shown or not: then it ends, and the list goes on.
pub const QUERIES_LOOKED_AT_MAX: usize = 5_000;
/// Days that a new lookout looks back, and that anybody may ask it to at most.
pub const LOOK_BACK_DAYS: u32 = 7;
pub const LOOK_BACK_DAYS_MAX: u32 = 366;
/// Encounters before a lookout was there of which its owner is told by notices; `lookout look-back` shows all.
pub const LOOK_BACK_NOTICES_MAX: usize = 16;
/// The newest crossings, and the newest queries, that are compared of each name, number and date of birth.
pub const PASSAGES_MAX: usize = 1_000;

/// Bytes of one command in the log.
pub const COMMAND_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of any message between nodes or from a client.
pub const MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Entries of an import in one command.
pub const IMPORT_BATCH_MAX: usize = 256;
/// Records that one command of an import's end removes.
pub const IMPORT_SWEEP_MAX: usize = 256;
/// Bytes of one row or element of an import file.
pub const IMPORT_ENTRY_BYTES_MAX: usize = 1024 * 1024;
/// Rejected rows that an import's summary names one by one; the rest is counted.
pub const REJECTIONS_SHOWN_MAX: usize = 1_000;

/// Audit events in one log entry.
pub const AUDIT_BATCH_MAX: usize = 512;
/// Bytes of one audit leaf (C2SP tlog-tiles entry bundles count in 16 bits).
pub const AUDIT_LEAF_BYTES_MAX: usize = 4 * 1024;
/// Changed records that one audit event names.
pub const AUDIT_CHANGES_MAX: usize = 64;
/// Shortest batching delay before a busy node sends its audit events.
pub const AUDIT_LINGER_MS: u64 = 2;
/// Audit events of a node that wait for their group; beyond it, queries are refused with a retry hint.
pub const AUDIT_QUEUE_MAX: usize = 8_192;
/// An answer's event that stands in the log twice does so within this time, by log time: no append is repeated for longer.
pub const REPEATED_WITHIN_MS: u64 = 30_000;
/// Answers of that time that are held in mind to see it; of more, the newest.
pub const REPEATS_KEPT_MAX: usize = 262_144;
/// Receipts whose leaves one call proves.
pub const RECEIPTS_MAX: usize = 500;
/// Bytes of a file of receipts that a client keeps. Then it is put aside, and the one that was put aside before is dropped.
pub const RECEIPTS_BYTES_MAX: u64 = 32 * 1024 * 1024;
/// Outbox messages delivered in one command.
pub const OUTBOX_BATCH_MAX: usize = 256;

/// Characters of one field of a question that its event keeps; longer ones are cut with a sign.
pub const TERM_CHARS_MAX: usize = 512;
/// Hits of one answer.
pub const HITS_MAX: usize = 100;
/// Records that the event of a question names as denied to its asker, the best first. Each event has room for so many, whatever
/// was met, and a row of the log for each, by which it is found.
pub const DENIED_MAX: usize = 4;
/// Matching policies in force at a time.
pub const POLICIES_MAX: usize = 64;
/// Lists, or purposes, that one policy names.
pub const POLICY_SCOPE_MAX: usize = 64;
/// Codes of one reference table.
pub const TABLE_ENTRIES_MAX: usize = 10_000;
/// Bytes of one reference table.
pub const TABLE_BYTES_MAX: usize = 512 * 1024;
/// Characters of a text in it.
pub const TABLE_TEXT_CHARS_MAX: usize = 500;
/// Fields that an entry has beside code, text and days.
pub const TABLE_FIELDS_MAX: usize = 16;
/// Roles of one account.
pub const ROLES_MAX: usize = 16;
/// Functions of one role, and functions granted to one account beside its roles.
pub const FUNCTIONS_MAX: usize = 64;
/// Transactions of one account that are not over.
pub const TRANSACTIONS_MAX: usize = 64;
/// Longest temporary assignment (R12): one year.
pub const TRANSACTION_MAX_MS: u64 = 366 * 24 * 60 * 60 * 1000;
/// Stations of one account.
pub const STATIONS_MAX: usize = 64;
/// Supervisors of one account, and national control officers of one agency.
pub const SUPERIORS_MAX: usize = 8;
/// What one control officer may assign: triples of function, agency and dataset.
pub const ASSIGN_MAX: usize = 2_048;
/// Certificate names of one account, or systems of one agreement.
pub const CERTIFICATES_MAX: usize = 8;
/// Characters of a certificate's name.
pub const CERTIFICATE_CHARS_MAX: usize = 256;
/// Bytes of a sealed factor of log-on: the hash of a password, or the secret of codes.
pub const FACTOR_BYTES_MAX: usize = 512;
/// Bytes of the sealed personal data of one account.
pub const PERSONAL_BYTES_MAX: usize = 40 * 1024;
/// Characters of each field of them.
pub const PERSONAL_CHARS_MAX: usize = 256;
/// People near an account's holder that are on record.
pub const RELATIONS_MAX: usize = 16;
/// Numbers of documents and plates of an account's holder that are on record.
pub const OWN_NUMBERS_MAX: usize = 16;
/// Telephones of an account's holder that are on record.
pub const TELEPHONES_MAX: usize = 4;
/// People whom the rules of misuse protect.
pub const PROTECTED_MAX: usize = 1_000;
/// What a rule of misuse counts at most, and so what is held in mind of one person.
pub const MISUSE_COUNT_MAX: usize = 10_000;
/// Bytes of a set of rules of misuse, as text.
pub const MISUSE_RULES_BYTES_MAX: usize = 512 * 1024;
/// Colleagues of one person whom the rules of misuse compare with what he asks.
pub const COLLEAGUES_MAX: usize = 2_000;
/// Characters of an agency's name or of the text that states an agreement's authority.
pub const AUTHORITY_CHARS_MAX: usize = 1_000;
/// Agreements of one agency: all are read when a caller of it is decided on.
pub const AGREEMENTS_MAX: usize = 32;
/// Memoranda for one agency or one user: all are read when he is decided on.
pub const MEMORANDA_MAX: usize = 256;
/// Users that one memorandum names.
pub const MEMORANDUM_USERS_MAX: usize = 64;
/// Accounts that the first ceremony of a cluster makes.
pub const FOUNDERS_MAX: usize = 16;
/// Sessions of one user that are read: more than he may have at once.
pub const SESSIONS_READ_MAX: usize = 16;
/// Denials of a node that wait to be told to the directory; one beyond them does not count against its account.
pub const DENIALS_QUEUE_MAX: usize = 4_096;
/// Sessions of a node whose sign of life waits to be written down; one beyond them is told again by its next request.
pub const SEEN_QUEUE_MAX: usize = 8_192;
/// Signs of life of sessions in one command.
pub const SEEN_MAX: usize = 256;
/// Denials counted by one command.
pub const DENIALS_MAX: usize = 256;

/// Questions of one person at one node. He who types and scans asks one in some seconds; a lane that reads a bus, some at once.
pub const QUESTION_RATE: Rate = Rate { per_second: 20, burst: 40 };
/// Changes of lookouts and overrides by one person at one node.
pub const WRITE_RATE: Rate = Rate { per_second: 20, burst: 40 };
/// Everything about sessions, people and the cluster by one person at one node, and the beginning of a stream.
pub const CONTROL_RATE: Rate = Rate { per_second: 10, burst: 40 };
/// Passwords that are tried on connections of one certificate at one node, whomever they are said to be of: so many at
/// once, then one in this time (T12). A terminal is one person's at a time.
pub const PASSWORD_TRIES: u32 = 10;
pub const PASSWORD_TRY_MS: u64 = 3_000;
/// Rows of one person or system at one node; what is beyond waits.
pub const BATCH_RATE: Rate = Rate { per_second: 200, burst: 400 };
/// Any requests of one system of an agency at one node: it asks for many people.
pub const SYSTEM_RATE: Rate = Rate { per_second: 200, burst: 400 };
/// All requests of one agency at one node, without rows.
pub const AGENCY_RATE: Rate = Rate { per_second: 2_000, burst: 4_000 };
/// Users, systems or agencies whose rate a node has in mind.
pub const RATES_MAX: usize = 16_384;
/// Requests of one priority that wait for a place at a node.
pub const ADMISSION_QUEUE_MAX: usize = 1_024;
/// Streams of rows or lists at a node: what has begun is slowed and never broken off, so there must be room for all of it.
pub const STREAMS_MAX: usize = 128;
/// Streams of one user at a node.
pub const USER_STREAMS_MAX: usize = 8;
/// Requests that are under way on one connection, of a client or of another node; further ones wait at who sends them.
pub const CONNECTION_REQUESTS_MAX: u32 = 1_024;
/// Refusals beyond a rate, or for naming nobody, of one certificate at one node; with more it is read slowly.
pub const REFUSAL_RATE: Rate = Rate { per_second: 200, burst: 400 };
/// Who asks beyond his rate is told so after this pause: his connection has room for so many requests and no more.
pub const EXCESS_PAUSE_MS: u64 = 100;
/// Refusals that are held back at a time; one beyond them leaves at once.
pub const EXCESS_PAUSED_MAX: usize = 1_024;
/// Requests beyond a rate are one event for each user in this time.
pub const EXCESS_SUMMARY_MS: u64 = 10_000;
/// Users that have an event of their own in that time; the rest is one event together.
pub const EXCESS_USERS_MAX: usize = 256;

/// The highest budget of distinct records within a day.
pub const BUDGET_MAX: u32 = 100_000_000;
/// Roles, or agencies, with a budget of their own.
pub const BUDGET_EXCEPTIONS_MAX: usize = 256;
/// Bytes of a set of budgets, as text.
pub const BUDGETS_BYTES_MAX: usize = 64 * 1024;
/// Records of one holder of a budget that are counted one by one; of more a share is kept.
pub const SHOWN_KEPT_MAX: usize = 4_096;
/// Answers of a node of which the directory is still to be told whose records they showed; beyond it none is given at the desk.
pub const SHOWN_QUEUE_MAX: usize = 4_096;
/// Answers that are told by one command, and records of them all.
pub const SHOWN_BATCH_MAX: usize = 256;
pub const SHOWN_MARKS_MAX: usize = 16_384;
/// Records that a node may show somebody before the directory was told, as a share of his budget.
pub const SHOWN_AHEAD_SHARE: u32 = 50;
/// The same at the lane, which waits for nothing.
pub const SHOWN_AHEAD_SHARE_LANE: u32 = 10;
/// New records of one who vets files, or one system, at one node once his budget is spent.
pub const BEYOND_BUDGET_RATE: Rate = Rate { per_second: 2, burst: 2 };

/// Keys of data: of each dataset and of the audit log one for a month, and another when it was replaced.
pub const DATA_KEYS_MAX: usize = 16_384;
/// Years of an audit log: up to the end of the calendar.
pub const YEARS_MAX: usize = 8_000;
/// Bodies that one command seals anew.
pub const RESEAL_MAX: usize = 64;

/// Characters of a person's name in an entry of the accounting of disclosures: a page of records is one event.
pub const DISCLOSED_NAME_CHARS_MAX: usize = 128;
/// An approved case of disclosure that nobody used is shut after 30 days.
pub const DISCLOSURE_CASE_VALID_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// Labels that the writer of a record names: classes, or users.
pub const RECORD_LABELS_MAX: usize = 64;
/// Access policies in force at a time; each is looked at in every decision.
pub const ACCESS_POLICIES_MAX: usize = 100;
/// Bytes of the text of all access policies.
pub const ACCESS_POLICIES_BYTES_MAX: usize = 256 * 1024;
/// People who cross a generated border in all its days: each has a passport of his own.
pub const BORDER_PEOPLE_MAX: usize = 30_000_000;
/// Entries of one page of any list.
pub const PAGE_MAX: usize = 1_000;
/// Records that one page of a list of lookouts looks at, shown or not: then it ends, and the list goes on.
pub const LIST_LOOKED_AT_MAX: usize = 10_000;
/// Stored bytes of one page of any list: as a message it stays below the bound of messages. A single row may be longer.
pub const PAGE_BYTES_MAX: usize = 1024 * 1024;
/// Page size when the caller names none.
pub const PAGE_DEFAULT: usize = 100;
/// Longest deadline of a call.
pub const DEADLINE_MAX_MS: u64 = 60_000;
/// Deadline of a call that names none.
pub const DEADLINE_DEFAULT_MS: u64 = 10_000;

const _: () = assert!(IMPORT_BATCH_MAX <= PAGE_MAX, "an import batch is a page");
const _: () = assert!(OVERRIDES_MAX <= PAGE_MAX, "the overrides of a lookout are a page");
const _: () = assert!(NARRATED_CHARS_MAX * 4 <= COMMAND_BYTES_MAX / 2, "what is narrated of a subject fits a command");
const _: () = assert!(IMAGE_BYTES_MAX + 128 * 1024 <= COMMAND_BYTES_MAX, "an image and its event fit a command");
const _: () = assert!(NOTES_MAX * REASON_CHARS_MAX * 2 * 4 <= PAGE_BYTES_MAX, "the notes on a record are a page");
const _: () = assert!(EXPIRY_NOTICE_MS < APPROVED_MS, "a term is longer than the warning of its end");
const _: () = assert!(SWEEP_MAX <= AUDIT_CHANGES_MAX, "what one sweep ends is one event");
const _: () = assert!(ACCESS_POLICIES_BYTES_MAX * 2 <= COMMAND_BYTES_MAX, "all access policies fit a command");
const _: () = assert!(TABLE_BYTES_MAX * 2 <= COMMAND_BYTES_MAX, "a reference table fits a command");
const _: () =
    assert!(PAGE_MAX * (DISCLOSED_NAME_CHARS_MAX * 4 + 128) < COMMAND_BYTES_MAX, "a page's disclosures fit a command");
const _: () = assert!(SHOWN_MARKS_MAX >= PAGE_MAX * 2, "what a page shows fits a command beside another one");
const _: () = assert!(TRAVELLERS_MAX <= AUDIT_CHANGES_MAX, "the crossings of an encounter are one event");
const _: () = assert!(STREAMS_MAX * 8 <= ADMISSION_QUEUE_MAX, "all rows of all streams that are under way may wait");
const _: () = assert!(
    LINKS_SHOWN_MAX * (LINK_EVIDENCE_CHARS_MAX * 4 + NAME_CHARS_MAX * 4 + 1_024) <= MESSAGE_BYTES_MAX,
    "a walk with the names that it meets fits a message"
);
const _: () = assert!(COMMAND_BYTES_MAX * 2 <= MESSAGE_BYTES_MAX, "a command and its frame fit a message");
const _: () = assert!(AUDIT_CHANGES_MAX * 32 + 1_024 <= AUDIT_LEAF_BYTES_MAX, "the changes of an event fit a leaf");
const _: () = assert!(
    RECEIPTS_MAX * (AUDIT_LEAF_BYTES_MAX + 64 * 40) < MESSAGE_BYTES_MAX,
    "leaves with their paths fit a message"
);

/// Hours that an island's copy may be old, and that its authorisation may last, at most.
pub const ISLAND_HOURS_MAX: u64 = 72;
/// Places of a node's chain that are remembered as lost; an older one that turns up is a fork.
pub const ISLAND_GAPS_MAX: usize = 64;
/// Sessions that an island keeps beside those of its copy.
pub const ISLAND_SESSIONS_MAX: usize = 4_096;
/// From the word that a drill starts to its cut: its nodes hand over what they lead.
pub const DRILL_LEAD_IN_MS: u64 = 2_000;
/// A drill lasts so long at most.
pub const DRILL_MAX_MS: u64 = 4 * 60 * 60 * 1_000;

/// How often something may be done: this often in a second, and this often at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    pub per_second: u32,
    pub burst: u32,
}

impl Rate {
    /// So many times the rate.
    pub fn times(self, factor: u32) -> Self {
        let times = |number: u32| number.saturating_mul(factor).max(1);
        Self { per_second: times(self.per_second), burst: times(self.burst) }
    }
}
