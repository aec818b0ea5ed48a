// The other screens and steps of cases.

import { day, desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";
import { signInAsPartner } from "./partner.js";

const picture = async (page) => ({ name: "photo.png", mimeType: "image/png", buffer: await page.locator(".masthead__brand img").screenshot({ caret: "initial" }) });

test("an inspection is worked, sent back and signed off, and a partner sees only its result @full", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, field, fill, follow, link, press, region, row, save, status, step } = desk(page);
  const name = "Teodor Wrangelius";
  const traveller = ["--name", name, "--dob", "1975-04-12", "--nationality", "SWE", "--document", "CS1180233:SWE"];
  const wanted = await lookout(cluster, { name: "Theodor Wrangelius", dob: "1975-04-12", nationality: "SWE", reason: "Smuggling inquiry" });
  await lookout(cluster, { name: "Radko Zelenkovic", action: "armed-and-dangerous", level: 4, as: "supervisor", reason: "Grand jury" });
  const [id, restricted] = [await refer(cluster, ...traveller), await refer(cluster, "--name", "Radko Zelenkovic")];
  await signIn("officer");
  await page.goto(`/records/lookout/${wanted}/images`);
  await field("File").setInputFiles(await picture(page));
  await save("Attach", { Caption: "Visa application" });

  await test.step("a restricted lookout warns, and can be neither opened, overridden nor printed", async () => {
    await page.goto(`/secondary/${restricted}`);
    await save("Take inspection");
    await expect(main).toContainText("Officer safety");
    await expect(main.getByRole("article").getByRole("link")).toHaveText(["Confirm match", "Reject match"]);
    await expect(main).not.toContainText("Grand jury");
    await step("Confirm match", { Reason: "The case agent identified him" });
    await step("Return to queue");
    await press("Print case");
    await expect(main).toContainText("Returned to the queue");
    await expect(main).not.toContainText(/armed|confirmed|case agent/i);
  });

  await test.step("of two officers who take one traveller, the second is told", async () => {
    await page.goto("/secondary");
    await cluster.cli("--as", "supervisor", "secondary", "take", restricted);
    await row("Zelenkovic").getByRole("button", { name: "Take" }).click();
    await expect(main.getByRole("group", { name: "What changed" })).toContainText("supervisor Inspection taken");
    await expect(link("Confirm match")).toHaveCount(0);
  });

  await page.goto(`/secondary/${id}`);
  await expect(link("Conclude")).toHaveCount(0);
  await save("Take inspection");
  await page.getByAltText("Photograph on the lookout").evaluate((image) => image.decode());
  await save("Add to log", { "New entry": "Says <b>cousin</b> lives in Tucson" });
  await expect(region("Incident log")).toContainText("<b>cousin</b>");
  await step("Record exam", { "Kind of exam": ["baggage"], Result: ["yes"], Details: "Two suitcases" });
  await step("Record finding", { "Kind of finding": ["agriculture"], Details: "Undeclared sausages" });
  await step("Record notice", { "Given orally": true, Language: "Swedish" });
  const outcome = { Disposition: ["admitted"], "Class of admission": ["B2"], "Short comment": "Visiting family" };
  await follow("Conclude");
  await fill(outcome);
  await press("Conclude");
  await expect(main.getByRole("alert")).toContainText("every match");
  await expect(field("Short comment")).toHaveValue("Visiting family");
  await check("cases-conclude");
  await follow("Reject and override");
  await check("cases-override");
  await save("Reject and override", { Reason: "Fingerprints differ" }, /warning/);
  const { overrides } = await cluster.cli("override", "list", wanted);
  await cluster.cli("--as", "supervisor", "override", "approve", wanted, overrides[0].id);
  await expect.poll(async () => (await cluster.cli("primary", "inspect", "--lane", 7, ...traveller)).advice).toBe("go");
  await page.goto(`/secondary/${id}`);
  await follow("Conclude");
  await expect(field("Short comment")).toHaveValue("Visiting family");
  await fill({ Disposition: ["admitted"], "Class of admission": [""] });
  await press("Conclude");
  await expect(main.getByRole("alert")).toContainText("choose the class");
  await save("Conclude", outcome);

  await signIn("supervisor");
  await page.goto("/secondary");
  await check("cases-queue");
  await row(name).getByRole("link", { name: "Review" }).click();
  await follow("Send back");
  await fill({ "What must be done": "Issue a warning" });
  await press("Send back");
  await expect(main).toContainText("override from this inspection stays in force");
  await check("cases-saved-with-warnings");
  await signIn("officer");
  await page.goto(`/secondary/${id}`);
  await expect(main).toContainText("Sent back by supervisor: Issue a warning");
  await step("Conclude", outcome);
  await follow("New warning");
  await save("Create warning", { Violation: "Failure to declare", "Text of the warning": "Declare all meat products." });
  await check("cases-warning");
  await signIn("supervisor");
  await page.goto(`/secondary/${id}`);
  await step("Sign off");
  await expect(link("Legal holds")).toHaveAttribute("href", `/retention/holds?record=${id}`);
  await press("Traveller’s timeline");
  await eventually(main.getByRole("link", { name: "I-94" }));
  await check("cases-timeline");
  await page.goto(`/cases/${id}`);
  await press("Print case");
  await expect(main).toContainText(/Undeclared sausages.*Audit receipt/s);
  await check("cases-print");

  await signInAsPartner(page, cluster, ["record-view", "print"]);
  await page.goto(`/cases/${id}?step=note`);
  await expect(status).toContainText(name);
  await check("cases-partner");
  for (const next of [() => press("Print case"), () => {}]) {
    await expect(region("Result")).toContainText(/Admitted.*B2.*Visiting family/s);
    expect(await page.content()).not.toMatch(new RegExp(`cousin|suitcases|sausages|Smuggling|Theodor|Fingerprints|Add to log|${wanted}`));
    await next();
  }
});

test("a conflict keeps the input and shows what changed, and a MOIR becomes a SAR @full", async ({ page, context, signIn, check }) => {
  const { main, eventually, field, fill, follow, group, link, press, save, status, step } = desk(page);
  await signIn("officer");
  await page.goto("/cases/new/moir");
  await save("Create MOIR", { Name: "Evander Quistorp", Category: "Surveillance", Place: "Gate 2", Narrative: "Filmed the fence." });
  const url = page.url();
  const tab = await context.newPage();
  const other = desk(tab);
  await tab.goto(url);

  await follow("Revise");
  await fill({ Narrative: "Filmed the fence on three nights." });
  await other.step("Revise", { Place: "Gate 5" });
  await other.save("Add to log", { "New entry": "The guard corrected the gate" });
  await press("Revise");
  await expect(group("What changed").getByRole("listitem")).toContainText(["Revised", "The guard corrected the gate"]);
  await expect(field("Narrative")).toHaveValue("Filmed the fence on three nights.");
  await expect(main).toContainText("Now saved: Gate 5");
  await check("cases-conflict");
  await save("Revise", { Place: "Gate 5" });
  await expect(main).toContainText(/Gate 5.*three nights/s);

  await test.step("adding a row does not hide a conflict", async () => {
    await follow("Correct personal details");
    await tab.reload();
    await other.step("Correct personal details", { Nationality: "DEU", Reason: "Licence seen" });
    await press("Add person");
    await fill({ Name: "Ilse Quistorp" }, group("Person 2"));
    await fill({ Reason: "She drove" });
    await press("Correct personal details");
    await expect(main).toContainText("Now saved: DEU");
  });

  await test.step("input stays when its step is no longer possible", async () => {
    await other.step("Submit for review");
    await press("Correct personal details");
    await expect(main.getByRole("alert")).toContainText("no longer open to you");
    await expect(field("Reason")).toHaveValue("She drove");
    await expect(main.getByRole("button", { name: "Correct personal details" })).toHaveCount(0);
  });
  await tab.close();

  await signIn("supervisor");
  await page.goto("/cases");
  await check("cases-start");
  await main.getByRole("link", { name: "MOIRs to review" }).click();
  await eventually(link("Evander Quistorp"));
  await follow("Evander Quistorp");
  await follow("Nominate as SAR");
  await check("cases-nominate");
  await save("Nominate as SAR", { Photography: true, "Testing of security": true, "Nexus to terrorism": "Timed the patrols" });
  await step("Record SAR as sent", { Receipt: "ISE-2291" });
  await expect(status).toContainText("SAR sent");
  await expect(main).toContainText("Photography Testing of security");
  await page.goto(`${url}?version=1`);
  await expect(main).toContainText(/This is version 1.*Gate 2/s);
});

test("a party's money is summed, then seized, photographed, linked and disposed of @full", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, field, fill, follow, group, press, row, save, status, step } = desk(page);
  await signIn("officer");
  await page.goto("/cases/new/cmir");
  await fill({ Name: "Ottilie Marchbanks", "Date of birth": "1968-02-03", Direction: ["outbound"], Amount: "6000" });
  await press("Add person");
  await fill({ Name: "Jasper Marchbanks" }, group("Person 2"));
  await press("Add instrument");
  await press("Add instrument");
  await fill({ "Carried by": ["2"], "Currency code": "EUR", Amount: "3700", "Not declared": true }, group("Instrument 3"));
  await press("Remove instrument 2");
  await press("Create CMIR");
  await expect(field("Value in USD", group("Instrument 2"))).toBeFocused();
  await check("cases-new-cmir");
  await fill({ "Value in USD": "4000" }, group("Instrument 2"));
  await save("Create CMIR");
  await expect(main).toContainText("no more than USD 10,000");
  await follow("Revise");
  await fill({ Amount: "6000.01" }, group("Instrument 1"));
  await save("Revise");
  await expect(main).toContainText(/A report is required.*USD 10,000.01/s);
  await expect(row("Jasper")).toContainText(/EUR 3,700.00.*No/s);
  await check("cases-cmir");

  await follow("New seizure");
  await press("Remove person 2");
  await fill({ Statute: "31 U.S.C. 5317", Description: "Euro notes", Kind: ["currency"], Quantity: "3700", Unit: "EUR", "Value in USD": "4000" });
  await check("cases-new-seizure");
  await save("Create seizure");
  const path = new URL(page.url()).pathname;
  await step("Add item", { Description: "Money belt", Kind: ["other"], Quantity: "1" });
  await follow("Hand over item 2");
  await save("Record custody", { "Handed to": "The owner", Disposal: ["returned"] });
  await follow("Images");
  await field("File").setInputFiles(await picture(page));
  await save("Attach", { Caption: "The notes" });
  await follow("Overview");
  await page.getByAltText("The notes").evaluate((image) => image.decode());
  await check("cases-seizure");
  await follow("Set dates and penalty");
  await fill({ "Closed on": day(0) });
  await press("Set dates and penalty");
  await expect(main.getByRole("alert")).toContainText("item 1 is in custody");
  await step("Record custody", { Item: ["1"], "Handed to": "Treasury", Disposal: ["forfeited"] });
  await step("Set dates and penalty", { "Closed on": day(0), "Penalty in USD": "500" });
  await expect(status).toContainText("Closed");
  await step("Reopen", { Reason: "A petition arrived" });

  const { id } = await cluster.cli("subject", "create", "--name", "Lucan Ferrowby");
  await follow("Links");
  await fill({ "Name, number or ID of the other record": id });
  await press("Find");
  await main.getByRole("radio").check();
  await save("Create link", { Evidence: "Owns the money" });
  await page.goto(`/records/subject/${id}/links`);
  await eventually(group("Link graph"));
  await group("Link graph").getByRole("link").click();
  await expect(page).toHaveURL(`${path}/links`);
  await check("cases-links");
  await page.goto("/search");
  await page.locator("#search").fill("Ottilie Marchbanks 1968-02-03");
  await press("Search");
  await expect(main.getByRole("article").getByRole("link", { name: "Seizure" })).toHaveAttribute("href", path);
  await check("cases-search");
});

test("an overstay is extended and departs, and a record check is decided @full", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, fill, follow, link, press, row, save, status, step } = desk(page);
  const person = { Name: "Anselm Drakenberg", "Date of birth": "1988-11-30" };
  await lookout(cluster, { name: person.Name, dob: "1988-11-30" });
  await signIn("officer");
  await page.goto("/cases/new/i94");
  await save("Create paper I-94", { ...person, "Arrived on": day(-200), "Class of admission": "B2", "Admit until": day(-20) });
  const number = await status.locator(".mono").textContent();
  await check("cases-i94");
  await page.goto("/cases");
  await follow("Overstays");
  await eventually(row(number));
  await expect(row(number)).toContainText(/(19|2[01]) days over/);
  await check("cases-overstays");
  await follow(person.Name);
  await step("Extend or change class", { "Admit until": "D/S", "New class": "F1", Reason: "Change of status approved" });
  await expect(main).toContainText("Duration of status");
  await page.goto("/cases?kind=i94&state=overstay");
  await expect(row(number)).toHaveCount(0);
  await follow("Start");
  await fill({ "Case, admission or redress number": number });
  await press("Open");
  await step("Record departure", { "Departed on": day(-1), Evidence: "Boarding pass" });
  await expect(status).toContainText("Departed");

  await page.goto("/cases/new/check");
  await save("Create record check", { ...person, Purpose: ["visa"], Reference: "DS-160 4471" });
  await follow("Add lookout");
  await press("Find");
  await main.getByRole("radio").check();
  await check("cases-check");
  await save("Add lookout", { Reason: "Same name" });
  await step("Confirm match", { Reason: "Same date of birth" });
  await step("Record result", { Outcome: ["unfavourable"], Explanation: "Open warrant" });
  await expect(status).toContainText("Closed");

  await page.goto("/cases/new/warning");
  await save("Create warning", { Name: "Drakenberg Imports", Violation: "Marking" });
  await step("Void", { Reason: "Entered twice" });
  await expect(main).toContainText("entered in error");
  await expect(link("Revise")).toHaveCount(0);
});

test("an amendment is denied, appealed, and granted by correcting the record @full", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, fill, follow, link, press, region, row, save, status, step } = desk(page);
  const name = "Isaura Pellegrove";
  const id = await lookout(cluster, { name, dob: "1979-07-07", reason: "Convicted in 2019" });
  await signIn("redress");
  for (const [Name, age] of [[name, -90], ["Barnaby Oxlade", -2]]) {
    await page.goto("/cases/new/redress");
    await save("Create redress case", {
      Name, "Date of birth": "1979-07-07", Address: "12 Alder Street\nEl Paso, TX 79901", Request: ["amendment"],
      "Received through": ["privacy-act"], "Received on": day(age), Statement: "The conviction was overturned.",
    });
  }
  await page.goto("/redress");
  await eventually(row("Oxlade"));
  await expect(row(/Pellegrove|Oxlade/)).toContainText([/Pellegrove.*Overdue/s, "Oxlade"]);
  await check("cases-backlog");
  await follow(name);
  const url = page.url();
  await step("Extend deadline", { Reason: "Waiting for the court" });
  await expect(link("Extend deadline")).toHaveCount(0);
  await follow("Decide");
  await main.getByLabel("(j)(2)").check();
  await save("Decide", { Outcome: ["denied"], Explanation: "The court did not confirm it." });
  await press("Print letter");
  await expect(main).toContainText(/12 Alder Street.*552a\(j\)\(2\).*You may appeal/s);
  await check("cases-letter");
  await page.goto(url);
  await step("Record appeal", { Grounds: "The judgment is enclosed." });
  await expect(link("Decide appeal")).toHaveCount(0);

  await signIn("redress-2");
  await page.goto(url);
  await follow("Correct a record");
  await press("Find");
  await follow("Edit");
  await page.locator("#reason").fill("Charged in 2019");
  await check("cases-correction");
  await save("Save changes", { "What is corrected, and why": "Conviction overturned" });
  await expect(region("Log")).toContainText("Version 2: Conviction overturned");

  await test.step("if the record is saved and the case is not, the page says so", async () => {
    await page.goto(`/records/lookout/${id}/edit?case=${url.split("/").pop()}`);
    await page.locator("#reason").fill("Acquitted in 2021");
    await fill({ "What is corrected, and why": " " });
    await press("Save changes");
    await expect(main).toContainText("The record was saved as version 3");
    await check("cases-unlogged");
    await save("Log correction", { "What was corrected": "Acquittal added" });
    await expect(region("Log")).toContainText("Version 3: Acquittal added");
  });
  await step("Decide appeal", { Outcome: ["granted"], Explanation: "The record was amended." });
  await expect(status).toContainText("Closed");
  await check("cases-appeal");
  await page.goto("/redress?state=closed");
  await expect(row(name)).toContainText("Amendment: granted");
});

test("the navigation fits on one line, and the fact sheet prints on one page @full", async ({ page, signIn, check }) => {
  await signIn("supervisor");
  const navigation = page.getByRole("navigation", { name: "Main" });
  await navigation.getByText("More").click();
  const titles = async (links) => (await links.allTextContents()).sort();
  expect(await titles(navigation.getByRole("link"))).toEqual(await titles(page.locator(".tile strong")));
  await expect(navigation.locator("> a", { hasText: "Queues" })).toBeVisible();
  await check("cases-home");
  await navigation.getByRole("link", { name: "Timeline" }).click();
  await expect(navigation.locator("[aria-current]")).toBeVisible();
  expect((await page.locator(".masthead__bar").boundingBox()).height).toBeLessThan(60);

  await page.goto("/redress/fact-sheet");
  await check("cases-fact-sheet");
  await page.emulateMedia({ media: "print" });
  for (const route of ["trip.dhs.gov", "Freedom of Information Act", "You may appeal"]) await expect(page.getByText(route)).toBeVisible();
  expect((await page.pdf()).toString("latin1").match(/\/Type \/Page\b/g)).toHaveLength(1);
});
