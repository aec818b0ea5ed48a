//! Builds each service from the parts and the other services that it needs.

use std::sync::Arc;

use futures_util::FutureExt;
use model::command::envelope::Caller;
use tokio_util::task::TaskTracker;

use crate::services::audit_events::visibility::AuditRedactor;
use crate::services::audit_log::AuditService;
use crate::services::cases::visibility::CaseReader;
use crate::services::cases::write::CaseWriter;
use crate::services::crossings::CrossingReader;
use crate::services::documents::DocumentLookup;
use crate::services::images::ImageService;
use crate::services::images::decoder::Decoder;
use crate::services::manifests::ManifestReader;
use crate::services::offline::OfflineDecisions;
use crate::services::overrides::OverrideService;
use crate::services::partners::consult::Consultations;
use crate::services::partners::link::PartnerLinks;
use crate::services::parts::Parts;
use crate::services::pointers::Pointers;
use crate::services::primary::PrimaryService;
use crate::services::primary::against::RecentParties;
use crate::services::primary::checks::Checks;
use crate::services::primary::checks::chips::ChipCheck;
use crate::services::primary::checks::documents::DocumentCheck;
use crate::services::primary::checks::entry::EntryCheck;
use crate::services::primary::checks::history::HistoryCheck;
use crate::services::primary::checks::lookouts::LookoutCheck;
use crate::services::primary::checks::manifests::ManifestCheck;
use crate::services::primary::checks::partners::PartnerCheck;
use crate::services::primary::checks::stays::StayCheck;
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::queries::QueryHistory;
use crate::services::primary::reconstruct::InspectionRebuilder;
use crate::services::primary::round::RoundReader;
use crate::services::primary::unreadable_history::UnreadableHistory;
use crate::services::reading::RecordReader;
use crate::services::reference::ReferenceService;
use crate::services::requests::Requests;
use crate::services::requests::clock_steps::ClockSteps;
use crate::services::screening::ScreeningService;
use crate::services::screening::calibration::Calibrator;
use crate::services::search::Searcher;
use crate::services::self_test::{SelfTest, Subject};
use crate::services::shards::Shards;
use crate::services::shards::health::Health;
use crate::services::stays::{EntryAdviser, StayReader};
use crate::services::trust::TrustCache;
use crate::services::writing::RecordWriter;
use crate::services::writing::handlers::RecordHandlers;
use crate::services::writing::operations::Operations;

/// The services that the node and the back-office crates use.
pub struct Core {
    pub shards: Arc<Shards>,
    pub health: Arc<Health>,
    pub requests: Arc<Requests>,
    pub reader: Arc<RecordReader>,
    pub writer: Arc<RecordWriter>,
    pub record_handlers: Arc<RecordHandlers>,
    pub operations: Arc<Operations>,
    pub trust: Arc<TrustCache>,
    pub documents: Arc<DocumentLookup>,
    pub links: Arc<PartnerLinks>,
    pub consultations: Arc<Consultations>,
    pub searcher: Arc<Searcher>,
    pub crossings: Arc<CrossingReader>,
    pub redactor: Arc<AuditRedactor>,
    pub case_reader: Arc<CaseReader>,
    pub case_writer: Arc<CaseWriter>,
    pub manifests: Arc<ManifestReader>,
    pub pending: Arc<OfflineDecisions>,
    pub images: Arc<ImageService>,
    pub overrides: Arc<OverrideService>,
    pub reference: Arc<ReferenceService>,
    pub stays: Arc<StayReader>,
    pub adviser: Arc<EntryAdviser>,
    pub inspector: Arc<Inspector>,
    pub dispositions: Arc<Dispositions>,
    pub history: Arc<QueryHistory>,
    pub primary: Arc<PrimaryService>,
    pub screening: Arc<ScreeningService>,
    pub calibrator: Arc<Calibrator>,
    pub audit: Arc<AuditService>,
}

impl Core {
    pub fn new(parts: &Parts) -> Self {
        let shards =
            Arc::new(Shards { groups: parts.groups.clone(), island: parts.island.clone(), store: parts.store.clone() });
        let health = Arc::new(Health {
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            stopping: parts.stopping.clone(),
            shards: shards.clone(),
        });
        let requests = Arc::new(Requests {
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            denials: parts.denials.clone(),
            spending: parts.spending.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            island: parts.island.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            metrics: parts.metrics.clone(),
            keepers: parts.keepers.clone(),
            work: parts.work,
            accounts_for_everybody: Arc::default(),
            clock_steps: Arc::new(ClockSteps::new(&parts.groups)),
        });
        let reader = Arc::new(RecordReader {
            gate: parts.gate.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
        });
        let writer = Arc::new(RecordWriter {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            records: parts.records.clone(),
            entries: parts.entries.clone(),
            shards: shards.clone(),
            reader: reader.clone(),
        });
        let record_handlers =
            Arc::new(RecordHandlers { records: parts.records.clone(), reader: reader.clone(), writer: writer.clone() });
        let operations = Arc::new(Operations { groups: parts.groups.clone(), pipeline: parts.pipeline.clone() });
        let trust = Arc::new(TrustCache::new(parts.groups.clone(), parts.work));
        let documents = Arc::new(DocumentLookup {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
        });
        let links = Arc::new(PartnerLinks {
            groups: parts.groups.clone(),
            entries: parts.entries.clone(),
            shards: shards.clone(),
        });
        let crossings = Arc::new(CrossingReader {
            gate: parts.gate.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            documents: documents.clone(),
        });
        let consultations = Arc::new(Consultations {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            entries: parts.entries.clone(),
            tables: parts.tables.clone(),
            stopping: parts.stopping.clone(),
            shards: shards.clone(),
            writer: writer.clone(),
            documents: documents.clone(),
            crossings: crossings.clone(),
            links: links.clone(),
            work: parts.work,
            federation: Arc::default(),
        });
        let searcher = Arc::new(Searcher {
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            searches: parts.searches.clone(),
            work: parts.work,
            shards: shards.clone(),
            consultations: consultations.clone(),
            matching: Arc::default(),
            screening_agency: Arc::default(),
        });
        let redactor = Arc::new(AuditRedactor {
            gate: parts.gate.clone(),
            store: parts.store.clone(),
            reader: reader.clone(),
            documents: documents.clone(),
            crossings: crossings.clone(),
        });
        let case_reader = Arc::new(CaseReader {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
            documents: documents.clone(),
            zones: Arc::default(),
            entry_rules: Arc::default(),
        });
        let case_writer = Arc::new(CaseWriter {
            gate: parts.gate.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            stopping: parts.stopping.clone(),
            keepers: parts.keepers.clone(),
            shards: shards.clone(),
            writer: writer.clone(),
            case_reader: case_reader.clone(),
        });
        let manifests = Arc::new(ManifestReader {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            documents: documents.clone(),
            case_reader: case_reader.clone(),
        });
        let pending = Arc::new(OfflineDecisions {
            groups: parts.groups.clone(),
            pipeline: parts.pipeline.clone(),
            island: parts.island.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
        });
        let images = Arc::new(ImageService {
            decoder: Decoder::new(parts.work),
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            writer: writer.clone(),
        });
        let overrides = Arc::new(OverrideService {
            gate: parts.gate.clone(),
            records: parts.records.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            writer: writer.clone(),
        });
        let reference = Arc::new(ReferenceService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            writer: writer.clone(),
            operations: operations.clone(),
        });
        let pointers =
            Arc::new(Pointers::new(parts.groups.clone(), parts.records.clone(), parts.groups_without_pointers));
        let stays = Arc::new(StayReader {
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            shards: shards.clone(),
            documents: documents.clone(),
            crossings: crossings.clone(),
            case_reader: case_reader.clone(),
            pointers: pointers.clone(),
            work: parts.work,
            terms: Default::default(),
            visas: Default::default(),
        });
        let adviser = Arc::new(EntryAdviser::new(stays.clone()));
        let rounds = Arc::new(RoundReader {
            adviser: adviser.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            documents: documents.clone(),
            crossings: crossings.clone(),
            manifests: manifests.clone(),
            stays: stays.clone(),
            pointers: pointers.clone(),
            unreadable: UnreadableHistory {
                groups: parts.groups.clone(),
                records: parts.records.clone(),
                tables: parts.tables.clone(),
                crossings: crossings.clone(),
                pending: pending.clone(),
                backlogs: Default::default(),
            },
            work: parts.work,
        });
        let document_check = Arc::new(DocumentCheck {
            lookup: documents.clone(),
            shards: shards.clone(),
            rounds: rounds.clone(),
            adviser: adviser.clone(),
        });
        let checks = Checks {
            lookouts: LookoutCheck {
                searcher: searcher.clone(),
                requests: requests.clone(),
                tables: parts.tables.clone(),
                notices: parts.notices.clone(),
                metrics: parts.metrics.clone(),
            },
            documents: document_check.clone(),
            chips: ChipCheck {
                groups: parts.groups.clone(),
                trust: trust.clone(),
                work: parts.work,
                tables: parts.tables.clone(),
                metrics: parts.metrics.clone(),
                records: parts.records.clone(),
                reader: reader.clone(),
                pending: pending.clone(),
                examinations: Default::default(),
            },
            stays: StayCheck { stays: stays.clone() },
            entry: EntryCheck { adviser: adviser.clone() },
            history: HistoryCheck {
                gate: parts.gate.clone(),
                crossings: crossings.clone(),
                groups: parts.groups.clone(),
                pending: pending.clone(),
            },
            manifests: ManifestCheck { manifests: manifests.clone() },
            partners: PartnerCheck { consultations: consultations.clone() },
        };
        let inspector = Arc::new(Inspector {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            tables: parts.tables.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            searcher: searcher.clone(),
            rounds,
            checks,
            advice: Default::default(),
            awaited: Default::default(),
            parties: RecentParties { case_writer: case_writer.clone(), newest: Default::default() },
        });
        let inspections = Arc::new(InspectionRebuilder {
            store: parts.store.clone(),
            tables: parts.tables.clone(),
            shards: shards.clone(),
            searcher: searcher.clone(),
            crossings: crossings.clone(),
            manifests: manifests.clone(),
            redactor: redactor.clone(),
        });
        let dispositions = Arc::new(Dispositions {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            tables: parts.tables.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            writer: writer.clone(),
            crossings: crossings.clone(),
            case_reader: case_reader.clone(),
            case_writer: case_writer.clone(),
            pending: pending.clone(),
            inspector: inspector.clone(),
            stays: stays.clone(),
            pointers,
            reference: Arc::default(),
        });
        let history = Arc::new(QueryHistory {
            records: parts.records.clone(),
            tables: parts.tables.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            crossings: crossings.clone(),
            redactor: redactor.clone(),
        });
        let primary = Arc::new(PrimaryService {
            gate: parts.gate.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            record_handlers: record_handlers.clone(),
            crossings: crossings.clone(),
            case_reader: case_reader.clone(),
            manifests: manifests.clone(),
            pending: pending.clone(),
            images: images.clone(),
            inspector: inspector.clone(),
            dispositions: dispositions.clone(),
            history: history.clone(),
        });
        let screening = Arc::new(ScreeningService {
            gate: parts.gate.clone(),
            admission: parts.admission.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            metrics: parts.metrics.clone(),
            tables: parts.tables.clone(),
            searches: parts.searches.clone(),
            notices: parts.notices.clone(),
            work: parts.work,
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            writer: writer.clone(),
            operations: operations.clone(),
            documents: documents.clone(),
            consultations: consultations.clone(),
            searcher: searcher.clone(),
            document_check,
            known_sources: Arc::default(),
        });
        let calibrator = Arc::new(Calibrator {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            pipeline: parts.pipeline.clone(),
            stopping: parts.stopping.clone(),
            shards: shards.clone(),
            health: health.clone(),
            searcher: searcher.clone(),
        });
        let audit = Arc::new(AuditService {
            gate: parts.gate.clone(),
            groups: parts.groups.clone(),
            records: parts.records.clone(),
            store: parts.store.clone(),
            tables: parts.tables.clone(),
            searches: parts.searches.clone(),
            colleagues: parts.colleagues.clone(),
            work: parts.work,
            shards: shards.clone(),
            requests: requests.clone(),
            reader: reader.clone(),
            searcher: searcher.clone(),
            redactor: redactor.clone(),
            inspections,
            entries: parts.entries.clone(),
            writer: writer.clone(),
        });
        Self {
            shards,
            health,
            requests,
            reader,
            writer,
            record_handlers,
            operations,
            trust,
            documents,
            links,
            consultations,
            searcher,
            crossings,
            redactor,
            case_reader,
            case_writer,
            manifests,
            pending,
            images,
            overrides,
            reference,
            stays,
            adviser,
            inspector,
            dispositions,
            history,
            primary,
            screening,
            calibrator,
            audit,
        }
    }

    /// Builds the self-test, which the node then runs.
    pub fn self_test(&self, parts: &Parts, node: &Caller) -> Arc<SelfTest> {
        let subject = Subject {
            groups: parts.groups.clone(),
            replicas: parts.replicas.clone(),
            records: parts.records.clone(),
            tables: parts.tables.clone(),
            health: self.health.clone(),
            searcher: self.searcher.clone(),
            documents: self.documents.clone(),
            unreadable: parts.metrics.unreadable.clone(),
        };
        SelfTest::new(subject, node, parts.work, parts.metrics.self_test.clone())
    }

    /// Starts the task that calibrates the default policy.
    pub fn calibrate(&self, tasks: &TaskTracker, node: &Caller) {
        tasks.spawn((*self.calibrator).clone().keep_calibrated(node.clone()).boxed());
    }
}
