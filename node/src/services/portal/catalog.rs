//! Lists the watchlists that a caller may see.

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::ids::GroupId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::record::RecordKind;
use model::storage::tables::IMPORTS;
use proto::v1 as message;

use crate::gate::{Admitted, Need};
use crate::services::handlers::Reply;
use crate::services::{Api, Call};

const LIST: Call = Call { name: "catalog_list", kind: EventKind::List, need: Need::Function(Function::SubjectQuery) };

impl Api {
    async fn catalog(&self, admitted: &Admitted, _: message::CatalogRequest) -> Reply<message::CatalogResponse> {
        let (routing, mut sources) = (self.current(admitted).await?, std::collections::BTreeMap::new());
        for share in routing.shares() {
            let imports = share
                .read(|state| IMPORTS.scan(state.0).rows(LIST_LOOKED_AT_MAX + 1, |source, import| (source, import)))?;
            model::records::lookout::bounded("sources", imports.len(), LIST_LOOKED_AT_MAX)?;
            for (source, import) in imports {
                // All entries of a source have the same kind, owner and level.
                let Some(first) = share.read(|state| state.source_records(&source, None, 1))?.pop() else { continue };
                let first = self.0.store.watched(first, None)?.filter(|it| it.header.kind == RecordKind::Lookout);
                let Some(Ok(first)) = first.map(|record| admitted.cut.admit(Hidden::new(record))) else { continue };
                let settings = self
                    .0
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
        self.release_showing(admitted, LIST, &[], body).await
    }
}

serve! {
    catalog_server::Catalog {
        list: LIST => catalog,
    }
}
