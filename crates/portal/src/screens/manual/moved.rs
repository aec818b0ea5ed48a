//! Maps the addresses that manual pages had in earlier releases to their current ones.

use super::library::DOCS;

/// The old and the current name of each file, or of a folder if it ends with a slash.
const MOVED: &[(&str, &str)] = &[
    ("accounts.md", "security/accounts.md"),
    ("accuracy.md", "reference/accuracy.md"),
    ("adapters.md", "integrate/adapters.md"),
    ("api-keys.md", "integrate/api-keys.md"),
    ("architecture.md", "internals/architecture.md"),
    ("audit-script.md", "security/audit-script.md"),
    ("audit.md", "security/verification.md"),
    ("auditing.md", "security/audit-log.md"),
    ("backup.md", "operate/backup.md"),
    ("cases.md", "use/cases.md"),
    ("controls.md", "security/controls.md"),
    ("crossings.md", "use/crossings.md"),
    ("day.svg", "images/day.svg"),
    ("decisions/", "internals/decisions/"),
    ("errors.md", "reference/errors.md"),
    ("features.md", "internals/requirements.md"),
    ("federation.md", "integrate/federation.md"),
    ("feeds.md", "integrate/partners.md"),
    ("files.md", "use/files.md"),
    ("gateway.md", "integrate/gateway.md"),
    ("guide/", "start/tutorials/"),
    ("install.md", "operate/install.md"),
    ("integrate/face-comparison.md", "integrate/federation.md"),
    ("integrate/feeds.md", "integrate/partners.md"),
    ("integrate/grpc-and-rust.md", "integrate/api-keys.md"),
    ("integrate/interfaces.md", "integrate/partners.md"),
    ("interfaces.md", "integrate/partners.md"),
    ("internals/decisions/0122-profile-guided-build.md", "internals/decisions/0122-one-shipped-build.md"),
    ("internals/guarantees.md", "internals/architecture.md"),
    ("islands.md", "operate/offline-ports.md"),
    ("keys.md", "security/certificates.md"),
    ("limits.md", "reference/limits.md"),
    ("lists.md", "use/lists.md"),
    ("lookouts.md", "use/lookouts.md"),
    ("manifests.md", "integrate/manifests.md"),
    ("matching.md", "internals/matching.md"),
    ("metrics.md", "reference/metrics.md"),
    ("operate/compose.md", "operate/install.md"),
    ("operate/helm.md", "operate/kubernetes.md"),
    ("operate/install-by-hand.md", "operate/install.md"),
    ("operate/repair.md", "operate/scaling.md"),
    ("operate/single-sign-on.md", "operate/portal.md"),
    ("operate/status.md", "operate/running-nodes.md"),
    ("operations.md", "operate/scaling.md"),
    ("operator-guide.md", "operate/running-nodes.md"),
    ("performance.md", "reference/performance.md"),
    ("portal.md", "operate/portal.md"),
    ("portal/", "use/portal/"),
    ("portal/batch.md", "use/sources.md"),
    ("portal/cases.md", "use/cases.md"),
    ("portal/queues.md", "use/portal/start.md"),
    ("portal/retention.md", "security/retention.md"),
    ("promises.md", "internals/architecture.md"),
    ("records.md", "use/records.md"),
    ("reference/", "reference/commands/"),
    ("reports.md", "use/reports.md"),
    ("retention.md", "security/retention.md"),
    ("runbooks.md", "operate/runbooks.md"),
    ("screening.md", "use/screening.md"),
    ("security.md", "security/model.md"),
    ("security/passkeys.md", "security/accounts.md"),
    ("security/witnesses.md", "security/audit-log.md"),
    ("sources.md", "use/sources.md"),
    ("use/licences.md", "use/chips.md"),
    ("use/portal/batch.md", "use/sources.md"),
    ("use/portal/cases.md", "use/cases.md"),
    ("use/portal/persons.md", "use/portal/records.md"),
    ("use/portal/queues.md", "use/portal/start.md"),
    ("use/portal/retention.md", "security/retention.md"),
    ("use/stays.md", "use/crossings.md"),
    ("user-guide.md", "start/command-line.md"),
    ("verdict.md", "use/verdict.md"),
    ("witnesses.md", "security/audit-log.md"),
];

/// The current name of a moved file. Only embedded files are returned, so a request cannot choose another target.
pub fn current_name(file: &str) -> Option<&'static str> {
    MOVED.iter().find_map(|(old, new)| {
        let rest = file.strip_prefix(old).filter(|rest| rest.is_empty() || old.ends_with('/'))?;
        DOCS.get_file(format!("{new}{rest}"))?.path().to_str()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_old_name_leads_to_an_embedded_file_or_folder() {
        for (old, new) in MOVED {
            match new.strip_suffix('/') {
                Some(folder) => assert!(DOCS.get_dir(folder).is_some(), "{new}"),
                None => assert_eq!(current_name(old), Some(*new)),
            }
        }
    }

    #[test]
    fn files_follow_their_folder_and_unknown_names_lead_nowhere() {
        assert_eq!(current_name("guide/officer.md"), Some("start/tutorials/officer.md"));
        assert_eq!(current_name("reference/audit.md"), Some("reference/commands/audit.md"));
        for unknown in ["guide/missing.md", "guide/", "guide/../overview.md", "audit.mdx", "//example.org", ""] {
            assert_eq!(current_name(unknown), None, "{unknown}");
        }
    }
}
