# The first accounts of docs/operate/install.md#bootstrap, for `portcullis founding hold`. Put in your agency, people, station and their real dates.
# Arguments: $cluster, $day on which investigations and courses were passed, and $keys, the public signing keys by user.
# A restore must be signed by two, such as the operator and the auditor.
def founder($user; $category; $role): {
  user: $user, category: $category, roles: [$role], stations: ["2404"], datasets: ["tecs", "apis", "niis", "bci", "seacats"],
  certificates: ["portcullis://cluster/\($cluster)/user/\($user)"], control_officer: "control-1", signing_key: $keys[$user],
  investigation: "bi", investigation_completed: $day, course_passed: $day
};
def staff($user; $category): founder($user; $category; $user) + {supervisors: ["supervisor"]};
["primary-query", "subject-query", "record-view", "record-list", "lookout-create", "lookout-update", "crossing-record",
  "secondary-inspect", "case-write", "case-approve", "management-report", "legal-hold", "manifest-view", "list-import"] as $work
# Every function. `k8s/check founders` compares the list with the program's.
| ($work + ["batch-vetting", "record-history", "lookout-remove", "lookout-approve", "override-record", "override-end", "override-list",
  "matching-policies", "matching-compare", "audit-read", "findings-read", "cluster-status", "cluster-administration", "user-request",
  "user-approve", "standing-record", "user-certify", "user-suspend", "user-reinstate", "user-close", "user-view", "function-grant",
  "agency-administration", "agreement-draft", "agreement-review", "agreement-approve", "memorandum-accept", "access-policies",
  "session-end", "export", "print", "disclosure-case", "disclosure-approve", "disclosure-read", "ncic-query", "record-create",
  "record-update", "record-remove", "document-feed", "query-history", "reference-tables", "island-authorise", "redress-case",
  "retention-manage", "manifest-submit", "interface-manage", "interface-exchange"]) as $all
| {
  agency: {id: "CBP", name: "U.S. Customs and Border Protection", national_control_officers: ["control-1", "control-2"]},
  roles: [
    # The built-in role. Holding ncic-query would need a certification.
    {id: "administrator", functions: ($all - ["ncic-query"])},
    {id: "supervisor", functions: ($work + ["user-request", "user-reinstate", "user-view", "lookout-approve"])},
    {id: "registrar", functions: ["user-approve", "standing-record", "agency-administration", "access-policies", "agreement-draft",
      "interface-manage", "user-view"]},
    {id: "privacy-officer", functions: ["agreement-review", "disclosure-approve", "disclosure-read", "user-view"]},
    {id: "custodian", functions: ["agreement-approve", "memorandum-accept", "access-policies", "interface-manage", "user-view"]},
    {id: "operator", functions: ["cluster-status", "cluster-administration", "matching-policies"]},
    {id: "auditor", functions: ["audit-read", "findings-read", "cluster-status", "user-view", "session-end"]}
  ],
  founders: [
    founder("control-1"; "control-officer"; "administrator") + {assigns: $all, control_officer: "control-2"},
    founder("control-2"; "control-officer"; "administrator") + {assigns: $all},
    founder("supervisor"; "supervisor"; "supervisor"),
    staff("registrar"; "general"), staff("privacy-officer"; "general"), staff("custodian"; "general"),
    staff("operator"; "maintenance"), staff("auditor"; "security-administrator")
  ]
}
