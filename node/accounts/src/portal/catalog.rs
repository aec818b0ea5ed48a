//! Lists the watchlists that a caller may see.

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::ids::GroupId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::record::RecordKind;
use model::storage::tables::IMPORTS;
use node_core::gate::Admitted;
use node_core::records::marks::{self, MarksFirst};
use node_core::rpcs;
use node_core::services::requests::Call;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::portal::PortalService;

rpcs! { catalog_server::Catalog for PortalService, |service, admitted, call, it| {
    list as LIST: Call::new("catalog_list", EventKind::List, Function::SubjectQuery),
        audit ["list" = "catalog".into()]
        => service.catalog(admitted, it).await;
} }

impl PortalService {
    async fn catalog(&self, admitted: &Admitted, _: message::CatalogRequest) -> Reply<message::CatalogResponse> {
        let (routing, mut sources) = (self.shards.current(admitted).await?, std::collections::BTreeMap::new());
        for share in routing.shares() {
            let imports = share
                .read(|state| IMPORTS.scan(state.0).rows(LIST_LOOKED_AT_MAX + 1, |source, import| (source, import)))?;
            model::records::lookout::bounded("sources", imports.len(), LIST_LOOKED_AT_MAX)?;
            let query = MarksFirst { sources: imports.iter().map(|(source, _)| source.clone()).collect() };
            let firsts = marks::ask(share, &query).await?;
            for ((source, import), first) in imports.into_iter().zip(firsts) {
                // All entries of a source have the same kind, owner and level.
                let Some(first) = first else { continue };
                let first = self.store.watched(first, None)?.filter(|it| it.header.kind == RecordKind::Lookout);
                let Some(Ok(first)) = first.map(|record| admitted.visibility.admit(Hidden::new(record))) else {
                    continue;
                };
                let settings = self
                    .groups
                    .get(GroupId::Directory)?
                    .read(|state| state.source(&first.get().header.owner, &source))?;
                let entry = message::CatalogEntry {
                    source: source.to_string(),
                    import_id: import.import.to_string(),
                    imported_at: import.ended.map(|at| at.rfc3339_seconds()).unwrap_or_default(),
                    stale: settings.is_some_and(|it| it.is_stale(admitted.at)),
                };
                if import.ended.is_none() || !sources.contains_key(&entry.source) {
                    sources.insert(entry.source.clone(), entry);
                }
            }
        }
        let body = message::CatalogResponse { sources: sources.into_values().collect(), audit: None };
        self.reader.release_showing(admitted, LIST, &[], body).await
    }
}
