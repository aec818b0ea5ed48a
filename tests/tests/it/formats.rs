//! What was ever stored or sent is still read, and every format has a fixture (`formats/README.md`).

use std::collections::BTreeSet;

use model::audit::event::EventPayload;
use model::base::codec::{Stored, fixtures};
use model::base::ids::from_hex;
use model::command::envelope::Envelope;
use portcullis_tests::{files_below, workspace_root};

fn read(path: &str) -> String {
    std::fs::read_to_string(workspace_root().join(path)).unwrap()
}

/// The number that follows the prefix `words`, from each line that starts with it.
fn numbers_after(text: &str, words: &str) -> Vec<u16> {
    text.lines().filter_map(|line| line.strip_prefix(words)?.trim_end_matches(';').parse().ok()).collect()
}

#[test]
fn every_stored_type_of_the_model_has_fixtures_and_reads_them() {
    let (lines, mut tags) = (read("formats/stored.txt"), BTreeSet::new());
    macro_rules! reads {
        ($($module:path => $($name:ident),+;)+) => { $({
            use $module as module;
            $(
                fixtures::<module::$name>(&lines).unwrap();
                assert!(tags.insert(module::$name::TAG), "the tag of {} is also used by another type", stringify!($name));
            )+
        })+ };
    }
    reads! {
        model::access::policy_bundle => PolicyBundle, ProposedBundle;
        model::access::interface => Interface, Received;
        model::access::api_key => ApiKey;
        model::access::reset => Resets;
        model::access::passkey => PasskeyPolicy, Passkeys;
        model::access::team => Consent, Team;
        model::access::governance => Entry, FileEntry, PersonnelFile;
        model::records::case => Case;
        model::records::entry => StoredEntry, Usage;
        model::records::job => Job, JobPart;
        model::audit::event => EventDraft;
        model::audit::groups => AuditGroups;
        model::audit::leaf => StoredLeaf;
        model::audit::merkle => Frontier;
        model::audit::published => Published;
        model::audit::shard => Shard;
        model::access::budget => BudgetsInForce, Shown;
        model::screening::calibration => ListSize;
        model::cluster::layout => Layout, WatchMarks;
        model::cluster::recovery => Recovery;
        model::command => Outcome, Remembered;
        model::command::cluster => ClusterInfo, NodeInfo;
        model::command::import => ImportState;
        model::storage::stay_index => StayIndex;
        model::records::crossing => Crossing;
        model::keys::data_key => DataKey;
        model::audit::disclosure::case => DisclosureCase, CaseText;
        model::audit::disclosure::rule => Accounting;
        model::audit::archive => Archive, Segment, SegmentRows;
        model::command::envelope => Envelope;
        model::records::feed => Change, ChangeList;
        model::records::change_log => LoggedChange;
        model::records::image => Image, StoredImage;
        model::cluster::island => Authorisation, Drill, SpooledEvent, Chain, Episode, Unjudged, LaneDecision;
        model::records::biometric => Biometric;
        model::cluster::level => Level;
        model::records::life => Mailbox, PendingEdit, Proposal;
        model::records::link => Link;
        model::records::lookout => Lookout;
        model::cluster::outbox => Posted;
        model::screening::overrides => Override, StoredOverride;
        model::screening::overrides::approval => Unapproved;
        model::access::people => Agency, Agreement, Ceremony, Credential, Memorandum, Personal, Profile, Role, Scores;
        model::access::people::signing => Signatures, SigningKey;
        model::cluster::placement => Applied;
        model::cluster::placement::repair => Repair;
        model::screening::policy => Policies;
        model::records::record => StoredRecord;
        model::access::reference => Table;
        model::access::reference::entry_rules => EntryTable, PaperData;
        model::records::retention => AccountRetention, Fence, Holds, ProposedTerm, Purge, Schedule, Tally, Tombstone;
        model::keys::retired => RetiredKey;
        model::storage::ledger => LedgerEntry, LedgerFile;
        model::storage::audit_index => LeafSummaries, Postings;
        model::storage::expiry => ExpiryBuild;
        model::storage::pointers => Purged, SlotProgress;
        model::storage::purges => PurgeProgress, PurgeStage;
        model::storage::proposals => Proposal, ProposedUser;
        model::storage::trust => TrustHead, TrustItem;
        model::keys::root_register => RootRegister;
        model::cluster::scale => Held, RemovedGroups, Scale, Split;
        model::screening::manifest => Flight, Passenger;
        model::keys::seal => Sealed;
        model::access::session => Session;
        model::cluster::slots => SlotMap;
        model::cluster::time => TimeRecord;
        model::records::source => JournalEntry, RunNumber, SourceState;
        model::records::source::limit => SourceGuard;
        model::records::source::review => SourceReview;
        model::storage => HistoryRow, Tallied;
        model::records::subject => Discrepancy, SubjectRecord;
        model::crypto::totp => CodeSecret;
        model::records::travel_document => TravelDocument;
    }
    // The second layout of a crossing, under the same tag.
    fixtures::<model::records::correction::Corrected>(&lines).unwrap();
    // Second layouts that share the tag of the first.
    fixtures::<model::records::case::CaseFile>(&lines).unwrap();
    let papers = fixtures::<model::records::travel_document::paper::Paper>(&lines).unwrap();
    assert!(papers.iter().any(|it| it.is_authorisation() && it.bars()));
    fixtures::<model::cluster::island::AnnexedDecision>(&lines).unwrap();
    // Tag 72 is the content of a key file. Its type is private to `root_key.rs`, which checks its fixture.
    tags.insert(72);
    let sources = files_below(&workspace_root().join("crates/model/src")).into_iter().map(std::fs::read_to_string);
    let declared = sources.flatten().flat_map(|source| numbers_after(&source, "    const TAG: u16 = "));
    assert_eq!(declared.collect::<BTreeSet<_>>(), tags, "a new stored type belongs into this test");
}

#[test]
fn every_command_has_a_fixture() {
    let envelopes = fixtures::<Envelope>(&read("formats/stored.txt")).unwrap();
    let sources = ["released", "later"].map(|name| read(&format!("crates/model/src/command/{name}.rs")));
    let lines = sources.iter().flat_map(|source| source.lines());
    let mut declared: Vec<u16> = lines.filter_map(|line| line.trim().split_once(" => ")?.0.parse().ok()).collect();
    declared.sort_unstable();
    let read: BTreeSet<u16> = envelopes.iter().map(|envelope| envelope.command.number()).collect();
    assert_eq!(Vec::from_iter(read), declared, "each number is declared once, and has a fixture");
}

#[test]
fn leaves_and_payloads_of_the_audit_log_read_as_they_were() {
    let lines = read("formats/stored.txt");
    let leaves = fixtures::<model::audit::leaf::StoredLeaf>(&lines).unwrap();
    let versions = leaves.iter().map(|stored| model::audit::leaf::Leaf::read(&stored.bytes).unwrap().version);
    assert!(versions.collect::<BTreeSet<_>>().is_superset(&[2, 4].into()));
    let payloads = read("formats/payloads.txt");
    assert!(payloads.lines().count() > 20);
    for line in payloads.lines() {
        let bytes = from_hex(line.rsplit(' ').next().unwrap()).unwrap();
        assert_eq!(EventPayload::from_cbor(&bytes).unwrap().to_cbor(), bytes, "{line}");
    }
}

#[test]
fn no_call_and_no_field_of_the_protocols_has_changed_or_gone() {
    let recorded = read("formats/protocol.txt");
    let (recorded, now): (BTreeSet<&str>, BTreeSet<&str>) =
        (recorded.lines().collect(), proto::PROTOCOL.lines().collect());
    let lines = |one: &BTreeSet<&str>, other: &BTreeSet<&str>| {
        one.iter().filter(|line| !other.contains(**line)).map(|line| format!("{line}\n")).collect::<String>()
    };
    assert!(now.is_superset(&recorded), "older nodes and clients still send these:\n{}", lines(&recorded, &now));
    assert!(recorded.is_superset(&now), "these are new; add them to formats/protocol.txt:\n{}", lines(&now, &recorded));
}
