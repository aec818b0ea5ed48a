// Whether the caller may use the function, here and now.

@id("R11") @code("FUNC") @stage("function")
forbid (principal, action in Action::"service", resource)
unless {
  principal.functions.contains(context.function) || principal.transactions.contains(context.function)
};

@id("R12") @code("TXN") @stage("function")
forbid (principal, action in Action::"service", resource)
unless {
  principal.functions.contains(context.function) ||
  !principal.transactions.contains(context.function) ||
  context.transactionOpen
};

@id("R06-function") @code("MOA") @stage("function")
forbid (principal, action in Action::"service", resource)
unless { !principal.external || context.system || principal.agreementFunctions.contains(context.function) };

// Lists of what is allowed, so that a new function is closed until somebody thought of it.

@id("R09-maintenance") @code("DUTY") @stage("function")
forbid (principal, action in Action::"service", resource)
unless {
  principal.category != "maintenance" ||
  ["matching-policies", "cluster-status", "cluster-administration"].contains(context.function)
};

@id("R09-security-administrator") @code("DUTY") @stage("function")
forbid (principal, action in Action::"service", resource)
unless {
  principal.category != "security-administrator" ||
  ["audit-read", "findings-read", "cluster-status", "user-view", "session-end"].contains(context.function)
};

// What the audit says against somebody is for internal affairs. Control officers may hold the function to assign it, and use it as
// little as others.

@id("R09-findings") @code("DUTY") @stage("function")
forbid (principal, action in Action::"service", resource)
unless { context.function != "findings-read" || principal.category == "security-administrator" };

@id("R05-foreign-service") @code("NATION") @stage("function")
forbid (principal, action in Action::"service", resource)
unless {
  principal.national || !principal.foreignServiceNational || context.system ||
  ["primary-query", "subject-query", "record-view", "override-list"].contains(context.function)
};

@id("R14") @code("STATION") @stage("function")
forbid (principal, action in Action::"service", resource)
unless { principal.stations.contains(context.station) || context.system };

// A function bears the act that it is for: reading needs one that reads, and so on. The record's own gates come on top.

@id("R13-read") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"read", resource)
unless {
  [
    "primary-query", "subject-query", "batch-vetting", "ncic-query", "record-view", "record-history", "record-list",
    "override-list", "matching-compare", "query-history", "secondary-inspect", "redress-case", "management-report",
    "legal-hold", "retention-manage", "manifest-view", "interface-exchange"
  ].contains(context.function)
};

@id("R13-create") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"create", resource)
unless {
  [
    "lookout-create", "list-import", "record-create", "document-feed", "crossing-record", "case-write", "redress-case",
    "manifest-submit", "interface-exchange"
  ].contains(context.function)
};

@id("R13-update") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"update", resource)
unless {
  [
    "lookout-update", "list-import", "record-update", "document-feed", "crossing-record", "secondary-inspect",
    "case-write", "case-approve", "redress-case", "legal-hold", "manifest-submit", "manifest-view", "interface-exchange"
  ].contains(context.function)
};

@id("R13-remove") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"remove", resource)
unless { ["lookout-remove", "list-import", "record-remove", "interface-exchange"].contains(context.function) };

@id("R13-approve") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"approve", resource)
unless { context.function == "lookout-approve" };

@id("R13-override") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"override", resource)
unless { ["override-record", "override-end"].contains(context.function) };

@id("R13-export") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"export", resource)
unless { context.function == "export" };

@id("R13-print") @code("TXN_REC") @stage("function")
forbid (principal, action == Action::"print", resource)
unless { context.function == "print" };

@id("P-USE") @stage("function")
permit (principal, action == Action::"use", resource);
