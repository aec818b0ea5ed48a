// Whether the caller may do anything at all. A system link has no investigation and takes no course; R29 is its gate instead.

@id("R23") @code("SUSPEND") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { principal.active };

@id("R01") @code("BI_NONE") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { principal.hasBackground || context.system };

@id("R02") @code("BI_STALE") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { context.now < principal.backgroundUntil || !principal.hasBackground || context.system };

@id("R05") @code("NATION") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { principal.national || principal.foreignServiceNational || context.system };

@id("R06") @code("MOA") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { !principal.external || context.now < principal.agreementUntil || context.system };

@id("R08") @code("CONSENT") @stage("standing")
forbid (principal, action in Action::"work", resource)
unless { context.consent || context.system };

// The next three leave the remedies open, or two that lapse together would lock the user out for good.

@id("R04") @code("COURSE") @stage("standing")
forbid (principal, action in Action::"service", resource)
unless { context.now < principal.courseUntil || context.system };

@id("R07") @code("CERT") @stage("standing")
forbid (principal, action in Action::"service", resource)
unless { context.now < principal.certifiedUntil || context.system };

@id("R10") @code("NCIC") @stage("standing")
forbid (principal, action in Action::"service", resource)
unless { !principal.ncicHolder || context.now < principal.ncicUntil || context.system };

@id("R29") @code("ISA") @stage("standing")
forbid (principal, action in Action::"service", resource)
unless {
  !context.system ||
  (principal.external && context.now < principal.agreementUntil && principal.agreementFunctions.contains(context.function))
};

@id("R29-remedies") @code("ISA") @stage("standing")
forbid (principal, action in Action::"remedy", resource)
unless { !context.system };

@id("P-LOG-OFF") @stage("standing")
permit (principal, action == Action::"log-off", resource);

@id("P-REMEDY") @stage("standing")
permit (principal, action in Action::"remedy", resource);
