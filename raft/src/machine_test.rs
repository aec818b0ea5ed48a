//! State machine tests beyond openraft's suite.

use model::access::policy_bundle::{PolicyDraft, ProposedBundle};
use model::audit::found_by::FoundBy;
use model::base::codec;
use model::base::ids::{AgencyId, OverrideId, RecordId, SlotId, SourceList, Token, UserId};
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::cluster::slots::SlotMap;
use model::command::sweep::Due;
use model::keys::seal::Sealed;
use model::records::feed::Change;
use model::records::life::Mailbox;
use model::records::record::{Dataset, Stamp};
use model::screening::overrides::{OverrideHeader, StoredOverride};
use model::storage::view::{Timed, Write};
use openraft::storage::{RaftSnapshotBuilder, RaftStateMachine};

use super::*;
use crate::machine::{Fed, Overlay};
use crate::storage::{Op, StorageError, keys};

fn proposed(version: u64) -> ProposedBundle {
    let draft = PolicyDraft {
        version,
        cedar_language: "4.5".into(),
        schema_sha256: [1; 32],
        decisions_sha256: [2; 32],
        text: "permit(principal, action, resource);".into(),
    };
    ProposedBundle { draft, proposed: Stamp { by: UserId::new("a").expect("code"), at: UnixMillis(6) } }
}

fn machine() -> Machine {
    open(Arc::new(MemoryEngine::default())).1.0
}

/// A change of the feed, made by a log entry.
fn fed(index: u64) -> Fed {
    Fed { index, change: Change { dataset: Dataset::Tecs, id: RecordId([7; 16]), version: index } }
}

fn feed_of(machine: &Machine) -> (Vec<Fed>, u64) {
    machine.read(|state| Ok((state.feed(0, 100)?, state.feed_trimmed()?))).expect("reads")
}

fn feed(machine: &Machine, indexes: impl Iterator<Item = u64>) {
    let row = |index| Op::Put(keys::feed(index, 0), codec::encode(&fed(index).change).expect("encodes"));
    machine.store().write(indexes.map(row).collect()).expect("writes");
}

/// Replaces a machine's state by another one's.
async fn install(from: &Machine, to: &Machine) {
    let snapshot = from.clone().build_snapshot().await.expect("builds");
    let SnapshotFiles::Checkpoint(name) = &snapshot.snapshot else { panic!("a checkpoint is built") };
    let manifest = conformance::transfer(&**from.store(), name, &**to.store(), None).await;
    to.clone().install_snapshot(&snapshot.meta, SnapshotFiles::Received(manifest)).await.expect("installs");
}

#[tokio::test]
async fn a_damaged_row_is_rejected_by_the_receiver_and_detected_at_the_sender() {
    let (from, to) = (machine(), machine());
    feed(&from, 1..=3);
    let sound = from.clone().build_snapshot().await.expect("builds");
    from.store().view(&mut |reader| from.check_of(&sound.meta)(reader)).expect("every row is intact");
    from.inspect().expect("the whole state is intact");

    let mut row = codec::encode(&fed(2).change).expect("encodes");
    row[9] ^= 1;
    from.store().write(vec![Op::Put(keys::feed(2, 0), row)]).expect("writes");
    from.store().checkpoint("damaged").await.expect("a checkpoint does not verify rows");
    let manifest = conformance::transfer(&**from.store(), "damaged", &**to.store(), None).await;
    let refused = to.store().verify(&manifest, to.check_of(&sound.meta)).await;
    assert!(
        matches!(refused, Err(StorageError::Damaged { .. })),
        "the file digests match, but a row is damaged: {refused:?}"
    );
    assert_eq!(from.damage(), None);
    assert!(from.inspect().is_err());
    assert!(from.damage().is_some(), "the damage is recorded, which stops the node");
}

fn override_(lookout: RecordId, id_byte: u8) -> StoredOverride {
    let recorded = Stamp { by: UserId::new("supervisor").expect("code"), at: UnixMillis(1) };
    let header = OverrideHeader {
        id: OverrideId([id_byte; 16]),
        dataset: Dataset::Tecs,
        lookout,
        made_for: 1,
        recorded,
        agency: AgencyId::new("CBP").expect("code"),
        expires: UnixMillis(2),
        ended: None,
    };
    StoredOverride { header, sealed: Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![id_byte; 40] } }
}

fn write(machine: &Machine, writes: &[Write]) {
    let mut batch = Vec::new();
    let viewed = machine.store().view(&mut |reader| {
        let mut overlay = Overlay::new(reader);
        overlay.write((1, Level::NEWEST), writes.to_vec()).expect("writes");
        batch = overlay.into_batch();
        Ok(())
    });
    viewed.expect("a view");
    machine.store().write(batch).expect("writes");
}

#[tokio::test]
async fn due_items_are_ordered_by_time_and_an_inbox_belongs_to_one_user() {
    let machine = machine();
    let due = |at: u64| Due { at: UnixMillis(at), dataset: Dataset::Tecs, id: RecordId([200 - at as u8; 16]) };
    let at = |now, limit| machine.read(|state| state.due(UnixMillis(now), limit)).expect("reads");
    write(&machine, &[30, 10, 20].map(|at| Write::PutDeadline(UnixMillis(at), Dataset::Tecs, due(at).id)));
    assert_eq!((at(9, 9), at(20, 9), at(99, 1)), (vec![], vec![due(10), due(20)], vec![due(10)]));
    write(&machine, &[Write::DeleteDeadline(UnixMillis(10), Dataset::Tecs, due(10).id)]);
    assert_eq!(at(u64::MAX, 9), [due(20), due(30)]);

    let [short, long] = ["ab", "abc"].map(|user| UserId::new(user).expect("code"));
    let mailbox = Mailbox { posted: 7, ..Mailbox::empty(long.clone()) };
    write(&machine, &[Write::PutMailbox(mailbox.clone())]);
    let of = |owner: &UserId| machine.read(|state| state.mailbox(owner)).expect("reads");
    assert_eq!((of(&long), of(&short)), (mailbox, Mailbox::empty(short.clone())));
}

/// Overrides are stored with their lookout, travel with its state, and get the same integrity check.
#[tokio::test]
async fn overrides_are_read_with_their_lookout_and_come_with_a_snapshot() {
    let (from, to) = (machine(), machine());
    let (lookout, neighbour) = (RecordId([7; 16]), RecordId([8; 16]));
    let of = |machine: &Machine, id| machine.read(|state| state.overrides(Dataset::Tecs, id)).expect("reads");
    let write = |writes: Vec<Write>| {
        let mut batch = Vec::new();
        from.store()
            .view(&mut |reader| {
                let mut overlay = Overlay::new(reader);
                overlay.write((1, Level::NEWEST), writes.clone()).expect("writes");
                let seen = model::storage::view::View::overrides(&overlay, Dataset::Tecs, lookout).expect("reads");
                assert!(seen.iter().all(|one| one.header.lookout == lookout));
                batch = overlay.into_batch();
                Ok(())
            })
            .expect("a view");
        from.store().write(batch).expect("writes");
    };
    write(vec![
        Write::PutOverride(override_(lookout, 2)),
        Write::PutOverride(override_(lookout, 1)),
        Write::PutOverride(override_(neighbour, 3)),
    ]);
    write(vec![Write::DeleteOverride(Dataset::Tecs, lookout, OverrideId([2; 16]))]);
    write(vec![Write::PutOverride(override_(lookout, 4))]);
    install(&from, &to).await;
    for machine in [&from, &to] {
        assert_eq!(of(machine, lookout), [override_(lookout, 1), override_(lookout, 4)]);
        assert_eq!(of(machine, neighbour), [override_(neighbour, 3)]);
    }
    let key = keys::override_of(Dataset::Tecs, lookout, OverrideId([1; 16]));
    let mut row = codec::encode(&override_(lookout, 1)).expect("encodes");
    row[20] ^= 1;
    from.store().write(vec![Op::Put(key, row)]).expect("writes");
    assert!(from.inspect().is_err(), "an altered override is reported as damage, not skipped");
}

/// A commuter has a thousand crossings, and the lane reads the newest of them.
#[tokio::test]
async fn records_by_time_are_read_newest_first_and_resume_after_a_cursor() {
    let machine = machine();
    let timed_at = |at, id| Timed { at: UnixMillis(at), dataset: Dataset::Bci, id: RecordId([id; 16]) };
    let (token, other) = (Token([1; 16]), Token([2; 16]));
    let all = [timed_at(3, 1), timed_at(9, 2), timed_at(5, 3), timed_at(5, 4), timed_at(7, 5)];
    write(&machine, &all.map(|timed_at| Write::PutTimed(token, timed_at)));
    write(&machine, &[Write::PutTimed(other, timed_at(8, 6)), Write::DeleteTimed(token, timed_at(7, 5))]);
    let read = |after, limit| machine.read(|state| state.timed(token, after, limit)).expect("reads");
    let newest_first = [timed_at(9, 2), timed_at(5, 3), timed_at(5, 4), timed_at(3, 1)];
    assert_eq!(read(None, 10), newest_first);
    assert_eq!(read(None, 2), newest_first[..2]);
    for (at, after) in newest_first.iter().enumerate() {
        assert_eq!(read(Some(*after), 10), newest_first[at + 1..]);
    }
    assert_eq!(
        read(Some(Timed { id: RecordId([u8::MAX; 16]), ..timed_at(5, 0) }), 10),
        [timed_at(3, 1)],
        "before a time"
    );
}

#[tokio::test]
async fn audit_results_are_read_newest_first_from_every_index() {
    let machine = machine();
    let (user, port) = (FoundBy::User("officer".into()), FoundBy::Port("2404".into()));
    let rows = [(&user, 1), (&user, 4), (&port, 2), (&port, 4), (&port, 9)];
    let put = |(way, index): (&FoundBy, u64)| Op::Put(keys::leaf_row(way, index), Vec::new());
    machine.store().write(rows.map(put).into()).expect("writes");
    let read =
        |ways: &[FoundBy], before, limit| machine.read(|state| state.newest_found(ways, before, limit)).expect("reads");
    let both = [user.clone(), port];
    assert_eq!(read(&both, 10, 10), [9, 4, 2, 1]);
    assert_eq!(read(&both, 9, 2), [4, 2]);
    assert_eq!((read(&[user], 4, 10), read(&both, 1, 10), read(&[], 10, 10)), (vec![1], vec![], vec![]));
}

/// Any number of messages may wait for an unresponsive group, so reading the outbox must be able to skip them.
#[tokio::test]
async fn skipped_messages_do_not_block_others() {
    use model::base::ids::SlotId;
    use model::cluster::outbox::{Destination, Lane, Message, Posted};
    use model::records::link::Told;
    let machine = machine();
    let to = |slot| Destination::Slot(SlotId(slot));
    let all = [(1, 7, 1), (1, 7, 2), (1, 8, 1), (2, 7, 1), (2, 8, 4), (2, 9, 1)].map(|(from, slot, sequence)| {
        let message = Message::Link(Told { end: RecordId([1; 16]), link: RecordId([2; 16]), holds: true });
        Posted { lane: Lane { from: SlotId(from), to: to(slot) }, sequence, message }
    });
    write(&machine, &all.clone().map(Write::Post));
    let read = |limit, stuck| machine.read(|state| state.outbox(limit, |lane| lane.to != to(stuck))).expect("reads");
    let others = [all[2].clone(), all[4].clone(), all[5].clone()];
    assert_eq!((read(9, 7), read(1, 7)), (others.to_vec(), others[..1].to_vec()));
    assert_eq!((read(9, 6), read(2, 6)), (all.to_vec(), all[..2].to_vec()));
    // In a backlog each batch starts after the lane served last, so high slots get their turn.
    let after = |at: usize, limit| {
        machine.read(|state| state.outbox_after(Some(all[at].lane), limit, |_| true)).expect("reads")
    };
    assert_eq!((after(0, 2), after(4, 9)), (all[2..4].to_vec(), [&all[5..], &all[..5]].concat()));
}

#[tokio::test]
async fn a_feed_is_trimmed_up_to_what_is_indexed_and_never_back() {
    let machine = machine();
    feed(&machine, 1..=5);
    machine.trim_feed(0, 3).await.expect("trims");
    assert_eq!(feed_of(&machine), (vec![fed(4), fed(5)], 3));
    machine.trim_feed(0, 2).await.expect("a lower index is accepted");
    assert_eq!(feed_of(&machine), (vec![fed(4), fed(5)], 3));
}

/// Regression test: a range deletion per index commit stalled every reader of the group, for longer each time.
#[tokio::test]
async fn a_feed_is_deleted_row_by_row_unless_it_is_very_long() {
    let machine = machine();
    feed(&machine, 1..=5_000);
    let row = |index| keys::feed(index, 0);
    let deletion = |from, to| crate::storage::deletion(&**machine.store(), row(from), row(to)).expect("reads");
    assert_eq!(deletion(2, 4), [Op::Delete(row(2)), Op::Delete(row(3))]);
    assert_eq!((deletion(1, 4_097).len(), deletion(1, 4_098)), (4_096, vec![Op::DeleteRange(row(1), row(4_098))]));
    for upto in [1, 2, 4_998] {
        machine.trim_feed(0, upto).await.expect("trims");
        assert_eq!(feed_of(&machine).0.first(), Some(&fed(upto + 1)));
    }
}

/// After a snapshot is installed, a trim that was meant for the old state is ignored, because the new state's feed
/// holds changes that are not indexed yet.
#[tokio::test]
async fn a_snapshots_feed_is_not_trimmed_by_the_indexer_of_the_previous_state() {
    let (ahead, behind) = (machine(), machine());
    feed(&ahead, 1..=5);
    feed(&behind, 1..=3);
    let seen = behind.progress().borrow().installs;
    install(&ahead, &behind).await;
    behind.trim_feed(seen, 5).await.expect("leaves it");
    assert_eq!(feed_of(&behind), ((1..=5).map(fed).collect(), 0), "nothing was taken away");
    let now = behind.progress().borrow().installs;
    assert_eq!(now, seen + 1);
    behind.trim_feed(now, 2).await.expect("trims");
    assert_eq!(feed_of(&behind), (vec![fed(3), fed(4), fed(5)], 2));
    install(&ahead, &behind).await;
    behind.trim_feed(now, 5).await.expect("leaves it");
    assert_eq!(
        feed_of(&behind),
        ((1..=5).map(fed).collect(), 0),
        "nothing is trimmed after the second snapshot either"
    );
}

#[tokio::test]
async fn people_are_read_as_they_were_written_by_id_and_in_pages() {
    use std::collections::BTreeSet;

    use model::access::function::Function;
    use model::access::people::memorandum::{Grantee, MemorandumTerms};
    use model::access::people::scores::DenialKind;
    use model::access::people::{
        Agency, Ceremony, CertificateKey, Memorandum, MemorandumStage, MemorandumSubject, Party, Role, Scores,
        Signatures, SigningKey,
    };
    use model::access::principal::ClassId;
    use model::base::ids::{MemorandumId, RoleId};
    use model::storage::people_view::PeopleView;

    let machine = machine();
    let user = |id: &str| UserId::new(id).expect("code");
    let code = |id: &str| AgencyId::new(id).expect("code");
    let agency = |id: &str| Agency {
        id: code(id),
        name: id.into(),
        external: false,
        operator: false,
        national: BTreeSet::from([user("root")]),
        accepts_level_one: true,
        active: true,
        epoch: 0,
        version: 1,
    };
    let put = Stamp { by: user("head"), at: UnixMillis(5) };
    let role = |version| Role {
        id: RoleId::new("lane").expect("code"),
        functions: BTreeSet::from([Function::PrimaryQuery]),
        put: put.clone(),
        version,
    };
    let memorandum = |id: &str, grantee| Memorandum {
        id: MemorandumId::new(id).expect("code"),
        terms: MemorandumTerms {
            owner: code("FBI"),
            subject: MemorandumSubject::Class(ClassId::members(&code("FBI"))),
            grantee,
            verbs: BTreeSet::from([Function::RecordView]),
            from: UnixMillis(1),
            to: UnixMillis(9),
        },
        stage: MemorandumStage::Accepted,
        drafted: put.clone(),
        accepted: Some(put.clone()),
        ended: None,
        version: 2,
    };
    let named = memorandum("m-1", Grantee::Users(BTreeSet::from([user("a"), user("b")])));
    let whole = memorandum("m-2", Grantee::Agency(code("CBP")));
    let mut scores = Scores::none(user("a"));
    scores.add(DenialKind::Export, UnixMillis(7));
    let key = CertificateKey::of("CN=a");
    let signing_key_of_a = SigningKey { user: user("a"), key: [7; 32], enrolled: put.clone() };
    let signatures = Signatures { since: UnixMillis(5) };

    let mut overlay = Overlay::new(&**machine.store());
    let agencies = ["CB", "CBP", "ICE"].map(|id| Write::PutAgency(agency(id)));
    let writes = vec![
        Write::PutRole(role(1)),
        Write::PutRole(role(2)),
        Write::PutMemorandum(named.clone()),
        Write::PutMemorandum(whole.clone()),
        Write::PutScores(scores.clone()),
        Write::PutFloor(Party::Agency(code("CBP")), 4),
        Write::PutCertificate(key, user("a")),
        Write::PutCeremony(Ceremony::of(b"secret")),
        Write::PutSigningKey(signing_key_of_a.clone()),
        Write::PutSignatures(signatures.clone()),
        Write::PutProposedBundle(Box::new(proposed(1))),
        Write::PutPolicyBundle(Box::new(proposed(1).draft.approved(user("a"), user("b")))),
        Write::PutProposedBundle(Box::new(proposed(2))),
        Write::PutPolicyBundle(Box::new(proposed(2).draft.approved(user("a"), user("b")))),
        Write::PutProposedBundle(Box::new(proposed(3))),
    ];
    overlay.write((1, Level::NEWEST), agencies.into_iter().chain(writes).collect()).expect("writes");
    // The next entry of the batch sees uncommitted writes.
    assert_eq!(overlay.agency(&code("CBP")).expect("reads"), Some(agency("CBP")));
    assert_eq!(overlay.memoranda_count(&Party::User(user("a")), 9).expect("reads"), 1);
    assert_eq!(overlay.floor(&Party::Agency(code("CBP"))).expect("reads"), 4);
    assert_eq!(overlay.floor(&Party::User(user("CBP"))).expect("reads"), 0);
    assert_eq!(overlay.certificate(key).expect("reads"), Some(user("a")));
    assert!(!overlay.any_profile().expect("reads"));
    assert_eq!(overlay.signing_key(&user("a")).expect("reads").as_ref(), Some(&signing_key_of_a));
    assert_eq!(overlay.signatures().expect("reads").as_ref(), Some(&signatures));
    machine.store().write(overlay.into_batch()).expect("commits");

    machine
        .read(|state| {
            assert_eq!(state.agency(&code("CB"))?, Some(agency("CB")));
            let page = state.agencies(Some(&code("CB")), 1)?;
            assert_eq!((page.rows, page.cut), (vec![agency("CBP")], true));
            assert_eq!(state.agencies(None, 9)?.rows.len(), 3);
            let lane = RoleId::new("lane").expect("code");
            assert_eq!((state.role(&lane)?, state.role_version(&lane, 1)?), (Some(role(2)), Some(role(1))));
            assert_eq!(state.roles(None, 9)?.rows, [role(2)]);
            assert_eq!(state.memoranda_for(&user("a"), &code("CBP"))?, [named.clone(), whole.clone()]);
            assert_eq!(state.memoranda_for(&user("c"), &code("CBP"))?, std::slice::from_ref(&whole));
            assert_eq!(state.memoranda_for(&user("c"), &code("CB"))?, []);
            assert_eq!(state.memoranda(None, 9)?.rows.len(), 2);
            assert_eq!(state.scores(&user("a"))?, scores);
            assert_eq!(state.floor(&Party::Agency(code("CBP")))?, 4);
            assert_eq!(state.user_of_certificate("CN=a")?, Some(user("a")));
            assert_eq!(state.user_of_certificate("CN=b")?, None);
            assert_eq!(state.ceremony()?, Some(Ceremony::of(b"secret")));
            assert_eq!(
                (state.signing_key(&user("a"))?, state.signing_key(&user("b"))?),
                (Some(signing_key_of_a), None)
            );
            assert_eq!(state.signatures()?, Some(signatures));
            let versions = [state.policy_bundle()?, state.policy_bundle_of(1)?, state.policy_bundle_of(3)?];
            assert_eq!(versions.map(|bundle| bundle.map(|bundle| bundle.version)), [Some(2), Some(1), None]);
            assert_eq!(state.proposed_bundle()?, Some(proposed(3)));
            assert_eq!((state.profile(&user("a"))?, state.profiles(None, 9)?.rows.len()), (None, 0));
            Ok(())
        })
        .expect("reads");
    machine.inspect().expect("every row is intact");

    let mut overlay = Overlay::new(&**machine.store());
    overlay.write((2, Level::NEWEST), vec![Write::PutScores(Scores::none(user("a")))]).expect("writes");
    machine.store().write(overlay.into_batch()).expect("commits");
    let left = machine.read(|state| state.scores(&user("a"))).expect("reads");
    assert!(left.entries.is_empty());
}

#[tokio::test]
async fn links_are_found_from_their_ends_one_after_another() {
    let machine = machine();
    let id = |number| RecordId([number; 16]);
    let mut overlay = Overlay::new(&**machine.store());
    let writes = [(7, 3), (7, 1), (7, 2), (8, 1)].map(|(record, link)| Write::PutLinked(id(record), id(link)));
    overlay.write((1, Level::NEWEST), writes.into()).expect("writes");
    overlay.write((2, Level::NEWEST), vec![Write::DeleteLinked(id(7), id(2))]).expect("writes");
    assert_eq!(model::storage::view::View::linked(&overlay, id(7), 9), Ok(vec![id(1), id(3)]));
    machine.store().write(overlay.into_batch()).expect("commits");
    let next = |record, after: Option<u8>| {
        let after = after.map(id);
        machine.read(|state| state.next_link(id(record), after)).expect("reads")
    };
    assert_eq!([next(7, None), next(7, Some(1)), next(7, Some(3))], [Some(id(1)), Some(id(3)), None]);
    assert_eq!((next(8, None), next(9, None)), (Some(id(1)), None));
}

#[tokio::test]
async fn cases_of_disclosure_come_back_in_order_and_are_checked_when_a_state_is_read() {
    use model::audit::disclosure::{Accounting, DisclosureCase};
    let machine = machine();
    let stamp = Stamp { by: UserId::new("a").expect("code"), at: UnixMillis(6) };
    let case = |id| DisclosureCase {
        id: RecordId([id; 16]),
        record: RecordId([7; 16]),
        requested: stamp.clone(),
        decided: None,
        used: None,
        text: Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![1] },
        version: 1,
    };
    let accounting = Accounting { everybody: true, set: stamp.clone(), version: 1 };
    let writes = vec![
        Write::PutDisclosureCase(case(2)),
        Write::PutDisclosureCase(case(1)),
        Write::PutAccounting(accounting.clone()),
    ];
    let mut overlay = Overlay::new(&**machine.store());
    overlay.write((1, Level::NEWEST), writes).expect("writes");
    assert_eq!(model::storage::people_view::PeopleView::accounting(&overlay).expect("reads"), Some(accounting.clone()));
    machine.store().write(overlay.into_batch()).expect("commits");
    let read = machine.read(|state| {
        assert_eq!(state.disclosure_case(RecordId([2; 16]))?, Some(case(2)));
        assert_eq!(state.disclosure_cases(None, 9)?.rows, [case(1), case(2)]);
        assert_eq!(state.disclosure_cases(Some(&RecordId([1; 16])), 9)?.rows, [case(2)]);
        state.accounting()
    });
    assert_eq!(read.expect("reads"), Some(accounting));
    machine.inspect().expect("every row is intact");
}

#[tokio::test]
async fn a_reference_table_is_read_by_version_and_checked_when_a_state_is_read() {
    use model::access::reference::{Entry, Table, TableName};
    let machine = machine();
    let table = |version, code: &str| Table::new(TableName::Ports, version, None, vec![Entry::new(code, "a port")]);
    let mut overlay = Overlay::new(&**machine.store());
    overlay
        .write((1, Level::NEWEST), vec![Write::PutTable(table(1, "2504")), Write::PutTable(table(2, "2304"))])
        .expect("writes");
    machine.store().write(overlay.into_batch()).expect("commits");
    let read = machine.read(|state| {
        assert_eq!(state.table_version(TableName::Ports, 1)?, Some(table(1, "2504")));
        assert_eq!(state.table(TableName::Countries)?, None);
        state.table(TableName::Ports)
    });
    assert_eq!(read.expect("reads"), Some(table(2, "2304")));
    machine.inspect().expect("every row is intact");
}

/// Re-encryption must visit every body, regardless of rows that have none.
#[tokio::test]
async fn the_scan_of_encrypted_bodies_skips_none() {
    use model::access::people::Credential;
    use model::access::people::credential::Factors;
    use model::command::reseal::Body;
    use model::keys::data_key::{Bucket, DataKey, KeySet, Month};

    let (machine, lookout) = (machine(), RecordId([7; 16]));
    let sealed = |byte| Sealed { algorithm: 1, key: 1, nonce: [byte; 12], ciphertext: vec![byte] };
    let user = |id: &str| UserId::new(id).expect("code");
    let bucket = Bucket { set: KeySet::Tecs, expires: Month(1) };
    let key = |id, byte| DataKey { id, bucket, made: UnixMillis(0), wrapped: sealed(byte) };
    let factors = Factors { password: sealed(3), codes: sealed(4), set: UnixMillis(0) };
    let with_factors = Credential { factors: Some(factors), ..Credential::none(user("b")) };
    let writes = vec![
        Write::PutCredential(Box::new(with_factors)),
        Write::PutCredential(Box::new(Credential::none(user("a")))),
        Write::PutOverride(override_(lookout, 5)),
        Write::PutImage(model::records::image::StoredImage { dataset: Dataset::Tecs, id: lookout, sealed: sealed(6) }),
        Write::PutDataKey(key(17, 2)),
        Write::PutDataKey(key(16, 1)),
    ];
    let mut overlay = Overlay::new(&**machine.store());
    overlay.write((1, Level::NEWEST), writes).expect("writes");
    assert_eq!(model::storage::view::View::data_key(&overlay, 17).expect("reads"), Some(key(17, 2)));
    machine.store().write(overlay.into_batch()).expect("commits");
    let expected = [
        (Body::Override((Dataset::Tecs, lookout, OverrideId([5; 16]))), 0),
        (Body::Image((Dataset::Tecs, lookout)), 6),
        (Body::DataKey((16, bucket)), 1),
        (Body::DataKey((17, bucket)), 2),
        (Body::Password(user("b")), 3),
        (Body::Codes(user("b")), 4),
    ];
    for limit in [1, 2, 9] {
        let (mut from, mut found) = (Vec::new(), Vec::new());
        while let (rows, Some(next)) = machine.read(|state| state.bodies(&from, limit)).expect("reads") {
            found.extend(rows.into_iter().map(|row| (row.body, row.sealed.nonce[0])));
            from = next;
        }
        assert_eq!(found, expected, "{limit} at a time");
    }
}

/// A state in which two slots have rows of every sort, from the fixtures of all kinds of records.
fn with_rows_of_every_sort() -> (Machine, SlotId) {
    use model::cluster::outbox::{Destination, Lane, Posted};
    use model::records::record::{RecordKind, Source, StoredRecord};
    fn one<T: codec::Stored>() -> Vec<T> {
        codec::fixtures(include_str!("../../formats/stored.txt")).expect("fixtures")
    }
    let (machine, mut writes) = (machine(), vec![Write::PutSlotMap(SlotMap::even(1))]);
    for slot in [SlotId(7), SlotId(8)] {
        let id =
            |number: u8| RecordId(std::array::from_fn(|at| [0, slot.0 as u8, number].get(at).copied().unwrap_or(0)));
        for (number, kind) in (0..).zip([RecordKind::Lookout, RecordKind::Crossing]) {
            let mut record = one::<StoredRecord>().remove(0);
            let (header, list) = (&mut record.header, SourceList::new("wanted").expect("a code"));
            (header.id, header.kind, header.tokens) = (id(number), kind, vec![Token([number; 16])]);
            header.life = model::records::life::Life::begun(kind, false, &header.created);
            header.source = Some(Source { list: list.clone(), reference: "r".into() });
            writes.push(Write::PutSourceMark(list, header.id, model::base::ids::ImportId([3; 16])));
            writes.extend(model::command::remember::put(None, record));
        }
        let (mut stored_override, mut image) =
            (one::<StoredOverride>().remove(0), one::<model::records::image::StoredImage>().remove(0));
        (stored_override.header.lookout, image.id) = (id(0), id(2));
        let lane = Lane { from: slot, to: Destination::Slot(slot) };
        writes.extend([
            Write::PutOverride(stored_override),
            Write::PutImage(image),
            Write::PutLinked(id(0), id(1)),
            Write::PutRequest(slot, model::base::ids::RequestId([1; 16]), one().remove(0)),
            Write::Post(Posted { lane, sequence: 1, ..one().remove(0) }),
            Write::DeletePosted(lane, 1),
            Write::PutCursor(lane, 1),
        ]);
    }
    let mut overlay = Overlay::new(&**machine.store());
    overlay.write((1, Level::FIRST), writes).expect("writes");
    machine.store().write(overlay.into_batch()).expect("commits");
    (machine, SlotId(7))
}

#[tokio::test]
async fn a_slot_moves_with_rows_of_every_sort_is_sealed_only_whole_and_leaves_nothing_behind() {
    use model::cluster::slot_move::MoveId;
    use model::command::move_slots::{MoveSlots, Part, Step};
    use model::command::{Command, Outcome};
    let ((owner, slot), destination) = (with_rows_of_every_sort(), machine());
    destination
        .store()
        .write(vec![Op::Put(keys::SLOT_MAP.to_vec(), codec::encode(&SlotMap::even(1)).expect("encodes"))])
        .expect("writes");
    let apply_step = |(machine, number): (&Machine, u16), step| {
        let context =
            model::command::decide::Context { group: GroupId::Records(number), index: 2, time: UnixMillis(1) };
        let envelope = crate::outbox::of_the_cluster(Command::MoveSlots(MoveSlots { steps: vec![(slot, step)] }));
        let mut overlay = Overlay::new(&**machine.store());
        let effects = model::command::decide::decide(&overlay, context, &envelope).expect("reads");
        overlay.write((2, Level::NEWEST), effects.writes).expect("writes");
        machine.store().write(overlay.into_batch()).expect("commits");
        effects.outcome == Outcome::Done(())
    };
    let stored = |machine: &Machine, slot| {
        let (mut rows, among) = (Vec::new(), [slot].into_iter().collect());
        let seen = crate::machine::Among(&**machine.store(), &among);
        let mut visit = |key: &[u8], value: &[u8]| {
            let is_of_group = key == keys::SLOT_MAP || key.starts_with(model::storage::tables::UNSCRUBBED.tag);
            rows.extend((key[0] < 0x30 && !is_of_group).then(|| (key.to_vec(), value.to_vec())));
            true
        };
        crate::storage::Reader::scan(&seen, &[0x11], &[0xff], &mut visit).expect("reads");
        rows
    };
    let rows_of = |slot| owner.read(|state| state.slot_rows(slot, &[], (100, 1 << 20))).expect("reads").rows;
    let (before, other, rows) = (stored(&owner, slot), stored(&owner, SlotId(8)), rows_of(slot));
    let mut tags: Vec<u8> = before.iter().map(|(key, _)| key[0]).collect();
    tags.dedup();
    assert_eq!(tags, [0x11, 0x12, 0x13, 0x14, 0x15, 0x18, 0x19, 0x1a, 0x1c, 0x1d, 0x1e, 0x21, 0x22]);

    let (id, mut digest) = (MoveId { epoch: 1, attempt: 1, to: GroupId::Records(1) }, [0; 32]);
    rows.iter().for_each(|row| row.toggle(&mut digest));
    let (from, to) = ((&owner, 0), (&destination, 1));
    let stage = |put: &[model::cluster::scale::Row]| Step::Stage((id, Part { put: put.to_vec(), delete: Vec::new() }));
    assert!(
        apply_step(from, Step::Begin(id.to)) && apply_step(to, stage(&rows[1..])) && apply_step(from, Step::Freeze(id))
    );
    assert!(!apply_step(to, Step::Seal((id, digest))), "a row is missing");
    assert!(!apply_step(to, stage(&rows_of(SlotId(8)))), "rows of another slot are refused");
    assert!(apply_step(to, stage(&rows)) && apply_step(to, Step::Seal((id, digest))), "rows may come twice");
    assert_eq!(stored(&destination, slot), before);
    let purge = || Step::Purge(rows.iter().chain(&rows_of(SlotId(8))).map(|row| row.key.clone()).collect());
    assert!(
        apply_step(from, Step::HandOver((id, digest, digest))) && !apply_step(from, purge()),
        "the former owner keeps the rows for queries"
    );
    assert!(apply_step(to, Step::Adopt((id, UnixMillis(1)))) && apply_step(from, Step::Drop(id)));
    assert!(!apply_step(from, Step::Purged(())) && apply_step(from, purge()) && apply_step(from, Step::Purged(())));
    assert_eq!((stored(&owner, slot), stored(&owner, SlotId(8))), (Vec::new(), other));
}

/// For each checksummed row of a slot, a separate machine in which one bit of that row is flipped.
fn with_each_row_damaged() -> impl Iterator<Item = (Machine, SlotId, Vec<u8>)> {
    let (sound, slot) = with_rows_of_every_sort();
    let mut rows = sound.read(|state| state.slot_rows(slot, &[], (100, 1 << 20))).expect("reads").rows;
    rows.retain(|row| keys::is_framed(&row.key));
    assert!(rows.iter().any(|row| !row.key.starts_with(keys::RECORDS)), "some rows are moved without being decoded");
    rows.into_iter().map(move |mut row| {
        let (machine, _) = with_rows_of_every_sort();
        *row.value.last_mut().expect("is not empty") ^= 1;
        machine.store().write(vec![Op::Put(row.key.clone(), row.value)]).expect("writes");
        (machine, slot, row.key)
    })
}

#[tokio::test]
async fn reading_a_damaged_row_for_a_move_detects_the_damage() {
    for (owner, slot, key) in with_each_row_damaged() {
        let read = owner.read(|state| state.slot_rows(slot, &[], (100, 1 << 20)));
        assert!(matches!(read, Err(StorageError::Damaged { .. })), "{key:02x?} was read");
        assert!(owner.damage().is_some(), "the damage is recorded, which stops the node");
    }
}

#[tokio::test]
async fn a_damaged_row_does_not_go_into_the_digest_of_a_copy() {
    use model::storage::view::SlotView;
    for (destination, slot, key) in with_each_row_damaged() {
        assert!(Overlay::new(&**destination.store()).row(slot, &key).is_err(), "{key:02x?} was read");
    }
}

#[tokio::test]
async fn a_new_copy_continues_the_search_feed_unless_there_is_a_gap() {
    let machine = machine();
    let at = |index| crate::Position {
        applied: Some(crate::StoredLogId { term: 1, node: 1, index }),
        ..crate::Position::start()
    };
    for (start, change, indexes, trimmed) in [(5, 7, vec![7], 5), (7, 9, vec![7, 9], 5), (10, 11, vec![11], 10)] {
        let mirror = machine.empty_mirror(false).await.expect("opens");
        let row = (keys::feed(change, 0), Some(codec::encode(&fed(change).change).expect("encodes")));
        mirror.write(at(start), Default::default()).expect("writes");
        mirror.write(at(change), [row].into()).expect("writes");
        machine.adopt_mirror(mirror).await.expect("adopts");
        machine.switch_copy(model::base::ids::NodeId(1)).await.expect("switches");
        if let Some(next) = machine.next_copy() {
            assert!(machine.serving_mirror().is_none(), "the first copy waits for the search index");
            next.note_indexed(change);
            machine.switch_copy(model::base::ids::NodeId(1)).await.expect("switches");
        }
        assert_eq!(feed_of(&machine), (Vec::from_iter(indexes.into_iter().map(fed)), trimmed));
    }
}

#[tokio::test]
async fn a_copy_serves_only_once_the_search_index_has_reached_it() {
    let (me, engine) = (model::base::ids::NodeId(1), MemoryEngine::default());
    let at = |index| crate::Position {
        applied: Some(crate::StoredLogId { term: 1, node: 1, index }),
        ..crate::Position::start()
    };
    let copy = async |machine: &Machine, index| {
        let mirror = machine.empty_mirror(false).await.expect("opens");
        mirror.write(at(index), Default::default()).expect("writes");
        assert!(!machine.prepare_mirror(&mirror, true).await.expect("stages"));
        mirror
    };
    let restart = || {
        engine.crash();
        let machine = open(Arc::new(engine.clone())).1.0;
        machine.open_mirror().expect("opens");
        machine
    };
    let (serving, staged) =
        (|it: &Machine| it.progress().borrow().applied, |it: &Machine| it.staged_mirror().map(|it| it.index()));

    copy(&restart(), 5).await;
    let machine = restart();
    assert_eq!((serving(&machine), staged(&machine)), (0, Some(5)));
    let mirror = machine.staged_mirror().expect("waits");
    machine.next_copy().expect("waits").note_indexed(5);
    assert!(machine.prepare_mirror(&mirror, true).await.expect("looks"));
    machine.adopt_mirror(mirror).await.expect("adopts");
    assert_eq!((serving(&machine), staged(&machine)), (5, None));

    // A copy that is given up is neither read nor found again, whatever is built in its place.
    copy(&machine, 9).await;
    let next = machine.next_copy().expect("waits");
    machine.empty_mirror(false).await.expect("opens").write(at(9), Default::default()).expect("writes");
    engine.process_ends();
    assert_eq!(machine.read_next(&next, |state| state.feed_trimmed()).expect("reads"), None);
    let machine = restart();
    assert_eq!((serving(&machine), staged(&machine)), (5, None));

    // This node joins the group, and its replica starts from a snapshot that the mirror's feed does not reach.
    let members = crate::types::Members { voters: vec![[1].into()], addresses: [(1, "here".into())].into() };
    let position = codec::encode(&crate::Position { members: Some(members), ..at(20) }).expect("encodes");
    let trimmed = Op::Put(keys::FEED_TRIMMED.to_vec(), 20u64.to_be_bytes().to_vec());
    machine.finish_seed(vec![Op::Put(keys::APPLIED.to_vec(), position), trimmed]).await.expect("writes");
    machine.switch_copy(me).await.expect("stages");
    assert_eq!(serving(&machine), 5);
    machine.next_copy().expect("waits").note_indexed(20);
    machine.switch_copy(me).await.expect("switches");
    assert_eq!(serving(&machine), 20);
}

/// A machine whose state is at a log index, with a search feed that begins there.
async fn seeded(index: u64) -> Machine {
    let (machine, applied) = (machine(), Some(crate::StoredLogId { term: 1, node: 1, index }));
    let position = codec::encode(&crate::Position { applied, ..crate::Position::start() }).expect("encodes");
    let trimmed = Op::Put(keys::FEED_TRIMMED.to_vec(), index.to_be_bytes().to_vec());
    machine.finish_seed(vec![Op::Put(keys::APPLIED.to_vec(), position), trimmed]).await.expect("writes");
    machine
}

#[tokio::test]
async fn a_replaced_state_serves_until_its_snapshot_is_indexed_or_may_not_wait() {
    let port = seeded(5).await;
    let serving = || {
        let read = port.read(|state| state.position()).expect("reads").index();
        assert_eq!((port.progress().borrow().applied, port.with_journal(|it| it.position().index())), (read, read));
        read
    };
    assert!(!port.switch_to_snapshot(true).await.expect("looks"));
    install(&seeded(20).await, &port).await;
    assert_eq!((serving(), port.replica_position().index()), (5, 20));
    port.next_copy().expect("waits").note_indexed(20);

    // The search index has caught up with the first snapshot only, so the second snapshot must wait for it again.
    install(&seeded(30).await, &port).await;
    assert!(port.switch_to_snapshot(true).await.expect("looks"));
    assert_eq!(serving(), 5);
    port.next_copy().expect("waits").note_indexed(30);
    assert!(!port.switch_to_snapshot(true).await.expect("switches"));
    assert_eq!(serving(), 30);

    install(&seeded(40).await, &port).await;
    assert_eq!(serving(), 30);
    assert!(!port.switch_to_snapshot(false).await.expect("switches"));
    assert_eq!((serving(), port.next_copy().is_none()), (40, true));
    install(&seeded(50).await, &port).await;
    assert_eq!(serving(), 50);
}

#[tokio::test]
async fn a_node_abstains_from_elections_only_after_losing_a_mirror_that_has_served() {
    use crate::storage::{Engine, Part};
    let engine = MemoryEngine::default();
    let start = || {
        let machine = open(Arc::new(engine.clone())).1.0;
        machine.open_mirror().expect("opens");
        machine
    };
    let lose_mirror = |group| {
        engine.set_aside(group, Part::Mirror).expect("moves");
        Machine::forget_mirror(&engine, group).expect("writes");
        let machine = start();
        machine.set_rebuilding(Part::Mirror, true);
        machine
    };
    let adopt = async |machine: Machine| {
        let applied = Some(crate::StoredLogId { term: 1, node: 1, index: 5 });
        let mirror = machine.empty_mirror(false).await.expect("opens");
        mirror.write(crate::Position { applied, ..crate::Position::start() }, Default::default()).expect("writes");
        machine.adopt_mirror(mirror).await.expect("adopts");
        machine.group()
    };
    let group = adopt(start()).await;
    assert!(!lose_mirror(group).must_abstain());

    adopt(start()).await;
    assert!(start().serving_mirror().is_some());
    lose_mirror(group).drop_mirrors().await.expect("drops");
    assert!(lose_mirror(group).must_abstain(), "the replica may be behind the lost mirror");
    start().drop_mirrors().await.expect("drops");
    assert!(!lose_mirror(group).must_abstain());
}
