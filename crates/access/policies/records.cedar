// Whether the caller may do it to this record. What opens a record is said twice, as a permit and as a gate: the gate gives the
// refusal its code, and a permit that somebody adds opens nothing that a gate closes.

@id("R06-dataset") @code("MOA") @stage("record")
forbid (principal, action in Action::"service", resource is Record)
unless { !principal.external || principal.agreementDatasets.contains(resource.dataset) };

@id("R30") @code("CLOSED") @stage("record")
forbid (principal, action in Action::"service", resource is Record)
unless { principal.datasets.contains(resource.dataset) };

@id("R03") @code("BI_TYPE") @stage("record")
forbid (principal, action in Action::"sight", resource is Record)
unless { resource.level != 1 || principal.levelOne || principal.classes.contains(resource.ownersMembers) };

@id("R17") @code("L3") @stage("record")
forbid (principal, action in Action::"sight", resource is Record)
unless { resource.level == 1 || resource.level == 4 || principal.classes.containsAny(resource.classes) };

@id("R18") @code("L4") @stage("record")
forbid (principal, action in Action::"sight", resource is Record)
unless {
  resource.level != 4 ||
  (resource.users.contains(principal) &&
   (!principal.external || principal.agency == resource.owner || principal.classes.contains(resource.ownersLevelFour)))
};

@id("R19") @code("ETC_EDL") @stage("record")
forbid (principal, action in Action::"service", resource is Record)
unless { !resource.enhancedDocument || (principal.agency == "CBP" && context.function == "primary-query") };

@id("R16") @code("LEVEL2") @stage("record")
forbid (principal, action in [Action::"create", Action::"update"], resource is Record)
unless { resource.level != 2 };

@id("R20") @code("OWNER") @stage("record")
forbid (principal, action in [Action::"create", Action::"update", Action::"remove"], resource is Record)
unless { principal.agency == resource.owner };

@id("R22") @code("APPROVE") @stage("record")
forbid (principal, action == Action::"approve", resource is Record)
unless {
  principal.category == "supervisor" && principal.agency == resource.owner && principal != resource.creator
};

// Passed on to somebody who is named. An agency outside the department must have the authority in its agreement. What another
// agency owns needs that owner's word as well, but for level 1 that goes to an agency of the system.
@id("R27") @code("REDISS") @stage("record")
forbid (principal, action in [Action::"export", Action::"print"], resource is Record)
unless {
  context.recipientNamed &&
  (!principal.external || principal.redissemination) &&
  (principal.agency == resource.owner || resource.ownerApproves || (resource.level == 1 && context.recipientMember))
};

@id("P-CREATE") @stage("record")
permit (principal, action == Action::"create", resource is Record)
when { principal.agency == resource.owner };

@id("P-L1") @stage("record")
permit (principal, action in Action::"sight", resource is Record)
when { resource.level == 1 && (principal.levelOne || principal.classes.contains(resource.ownersMembers)) };

// What was level 2 reads as level 3 of the owner's members (R16).
@id("P-L3") @stage("record")
permit (principal, action in Action::"sight", resource is Record)
when { (resource.level == 2 || resource.level == 3) && principal.classes.containsAny(resource.classes) };

@id("P-L4") @stage("record")
permit (principal, action in Action::"sight", resource is Record)
when {
  resource.level == 4 && resource.users.contains(principal) &&
  (!principal.external || principal.agency == resource.owner || principal.classes.contains(resource.ownersLevelFour))
};
