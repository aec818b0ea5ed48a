# The first accounts of docs/operate/install.md, for `portcullis founding hold`. Put in your agency, people, station and their real dates.
# Arguments: $cluster, $day on which investigations and courses were passed, and $keys, the public signing keys by user.
# A restore must be signed by two: here the operator and the auditor.
def founder($user; $category): {
  user: $user, category: $category, roles: [$category], stations: ["2404"], datasets: ["tecs", "apis", "niis", "bci", "seacats"],
  certificates: ["portcullis://cluster/\($cluster)/user/\($user)"], control_officer: "control-1", signing_key: $keys[$user],
  investigation: "bi", investigation_completed: $day, course_passed: $day
};
["primary-query", "subject-query", "record-view", "record-list", "lookout-create", "lookout-update", "crossing-record",
  "secondary-inspect", "case-write", "case-approve", "management-report", "legal-hold", "manifest-view"] as $work
| ($work + ["redress-case", "retention-manage", "manifest-submit", "interface-manage"]) as $assigned
| {
  agency: {id: "CBP", name: "U.S. Customs and Border Protection", national_control_officers: ["control-1", "control-2"]},
  roles: [
    {id: "control-officer", functions: ($assigned + ["function-grant", "user-request", "user-certify", "user-suspend", "user-reinstate",
      "user-close", "user-view", "session-end"])},
    {id: "supervisor", functions: ($work + ["user-request", "user-reinstate", "user-view", "lookout-approve"])},
    {id: "general", functions: ["user-approve", "standing-record", "agency-administration", "access-policies", "user-view"]},
    {id: "maintenance", functions: ["cluster-status", "cluster-administration"]},
    {id: "security-administrator", functions: ["audit-read", "findings-read", "user-view"]}
  ],
  founders: [
    founder("control-1"; "control-officer") + {assigns: $assigned, control_officer: "control-2"},
    founder("control-2"; "control-officer") + {assigns: $assigned},
    founder("supervisor"; "supervisor"),
    (founder("registrar"; "general"), founder("operator"; "maintenance"), founder("auditor"; "security-administrator"))
      + {supervisors: ["supervisor"]}
  ]
}
