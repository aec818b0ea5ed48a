//! The official lists that Portcullis can read, and where their publishers offer them.

use serde::Serialize;

/// A published list. It is switched on while its source has a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct OfficialList {
    /// The source that an import of its file gets by default.
    pub source: &'static str,
    pub title: &'static str,
    pub url: &'static str,
}

pub const OFFICIAL_LISTS: [OfficialList; 12] = [
    OfficialList {
        source: "ofac-sdn",
        title: "US OFAC Specially Designated Nationals",
        url: "https://sanctionslistservice.ofac.treas.gov/api/PublicationPreview/exports/SDN_ADVANCED.XML",
    },
    OfficialList {
        source: "ofac-non-sdn",
        title: "US OFAC Consolidated (non-SDN) List",
        url: "https://sanctionslistservice.ofac.treas.gov/api/PublicationPreview/exports/CONS_ADVANCED.XML",
    },
    OfficialList {
        source: "us-csl",
        title: "US Consolidated Screening List, which includes OFAC's",
        url: "https://data.trade.gov/downloadable_consolidated_screening_list/v1/consolidated.csv",
    },
    OfficialList {
        source: "un-sc",
        title: "UN Security Council Consolidated List",
        url: "https://scsanctions.un.org/resources/xml/en/consolidated.xml",
    },
    OfficialList {
        source: "eu-fsf",
        title: "EU financial sanctions",
        // The token is public, and the same for everyone.
        url: "https://webgate.ec.europa.eu/fsd/fsf/public/files/xmlFullSanctionsList_1_1/content?token=dG9rZW4tMjAxNw",
    },
    OfficialList {
        source: "uk-sanctions-list",
        title: "UK Sanctions List",
        url: "https://sanctionslist.fcdo.gov.uk/docs/UK-Sanctions-List.xml",
    },
    OfficialList {
        source: "ch-seco",
        title: "Swiss sanctions (SECO)",
        url: "https://www.sesam.search.admin.ch/sesam-search-web/pages/downloadXmlGesamtliste.xhtml?lang=en&action=downloadXmlGesamtlisteAction",
    },
    OfficialList {
        source: "ca-sema",
        title: "Canadian autonomous sanctions",
        url: "https://www.international.gc.ca/world-monde/assets/office_docs/international_relations-relations_internationales/sanctions/sema-lmes.xml",
    },
    OfficialList {
        source: "au-dfat",
        title: "Australian Consolidated List",
        url: "https://www.dfat.gov.au/sites/default/files/Australian_Sanctions_Consolidated_List.xlsx",
    },
    OfficialList {
        source: "interpol-red",
        title: "INTERPOL public Red Notices (wanted persons)",
        url: "https://ws-public.interpol.int/notices/v1/red",
    },
    OfficialList {
        source: "interpol-yellow",
        title: "INTERPOL public Yellow Notices (missing persons)",
        url: "https://ws-public.interpol.int/notices/v1/yellow",
    },
    OfficialList {
        source: "interpol-un",
        title: "INTERPOL-UN Security Council Special Notices",
        url: "https://ws-public.interpol.int/notices/v1/un",
    },
];

impl OfficialList {
    pub fn named(source: &str) -> Option<Self> {
        OFFICIAL_LISTS.into_iter().find(|list| list.source == source)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::SourceList;
    use crate::records::source::TEXT_BYTES_MAX;

    #[test]
    fn each_list_has_a_source_of_its_own_and_a_secure_address() {
        for list in OFFICIAL_LISTS {
            assert_eq!(OfficialList::named(list.source), Some(list));
            assert!(SourceList::new(list.source).is_ok(), "{}", list.source);
            assert!(list.url.starts_with("https://") && list.url.len() <= TEXT_BYTES_MAX, "{}", list.source);
        }
        assert_eq!(OfficialList::named("ours"), None);
    }
}
