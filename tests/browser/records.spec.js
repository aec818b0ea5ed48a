// An analyst's work: search, records, forms and printouts.

import { test, expect } from "./harness.js";

const ARABIC = "سمير زرقاوني";
const MARKUP = "Orlo <img src=x> Vantrexel";
const ZONE = "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<< L898902C36UTO7408122F1204159ZE184226B<<<<<10";

const main = (page) => page.locator("main");
const press = (page, name) => main(page).getByRole("button", { name, exact: true }).click();
const follow = (page, name) => main(page).getByRole("link", { name, exact: true }).click();
const input = (page, name) => page.locator(`[id="${name}"]`);
const shows = (page, text) => expect(main(page)).toContainText(text);

async function send(page, fields, button) {
  for (const [name, value] of Object.entries(fields)) await input(page, name).fill(value);
  await Promise.all([page.waitForEvent("load"), press(page, button)]);
}

async function confirm(page, label) {
  await page.locator("summary", { hasText: label }).first().click();
  await press(page, label);
}

const search = (page, text) => send(page, { search: text }, "Search");

test("an analyst enters a lookout, finds it, edits it through a conflict and prints it", async ({ page, signIn, check, cluster }) => {
  const urls = [];
  page.on("request", (request) => urls.push(decodeURIComponent(request.url())));
  await signIn("officer");
  await page.goto("/records/lookout/new");
  await input(page, "level").selectOption("1");
  await input(page, "action").selectOption("armed-and-dangerous");
  await input(page, "notify_on_query").selectOption("true");
  await input(page, "documents[0].kind").selectOption("social-security");
  await send(page, { "names[0].full": MARKUP, reason: "Warrant 26-114", "documents[0].number": "987-65-4329" }, "Add another name");
  await send(page, { "names[1].full": ARABIC, "birth_dates[0]": "1971-02-30", "countries[0].code": "Jordan" }, "Create lookout");
  await expect(input(page, "birth_dates[0]")).toBeFocused();
  await expect(input(page, "names[0].full")).toHaveValue(MARKUP);
  await expect(input(page, "names[1].full")).toHaveValue(ARABIC);
  await check("records-form-error");
  await send(page, { "birth_dates[0]": "1971-02-20" }, "Create lookout");
  await expect(page.locator("h1")).toHaveText(MARKUP);
  await expect(page.getByText(ARABIC)).toHaveCSS("direction", "rtl");
  await expect(page).toHaveTitle("Lookout · Portcullis");
  const id = page.url().split("/").pop();

  await follow(page, "Edit");
  await expect(input(page, "documents[0].number")).toHaveValue("***-**-4329");
  await cluster.cli("lookout", "update", id, "--expected-version", 1, "--remarks", "Seen at the ferry", "--as", "supervisor");
  await send(page, { reason: "Warrant 26-115" }, "Save changes");
  await shows(page, /changed while you were editing.*Seen at the ferry/s);
  await check("records-conflict");
  await press(page, "Merge and save");
  await shows(page, /record was updated.*Warrant 26-115.*Seen at the ferry/s);
  await follow(page, "Versions");
  await expect(page.getByRole("table", { name: "Changes in version 3" }).locator("tbody tr")).toHaveText([/Reason.*26-114.*26-115/s]);
  await check("records-versions");
  await follow(page, "Version 1");
  await shows(page, /version 1 of 3.*26-114/s);

  // The form showed neither the whole number nor who is notified; the edit kept both.
  await cluster.cli("find", "--document", "987-65-4329", "--as", "supervisor");
  await expect.poll(async () => JSON.stringify(await cluster.cli("notice", "list"))).toContain(id);

  await page.goto("/search");
  await search(page, "Orlo Vantrexel 02/03/1971");
  await shows(page, /Nothing was searched.*could be two dates/s);
  await search(page, `${ARABIC} 20 Feb 1971`);
  await expect(page.getByRole("group", { name: "Understood as" })).toContainText("Born 1971-02-20");
  await page.getByRole("article").filter({ hasText: MARKUP }).getByRole("link", { name: "Lookout", exact: true }).click();
  await press(page, "Print");
  await shows(page, /For official use only.*Access level 1 · Owned by CBP.*Printed by officer/s);
  await check("print-record");
  const receipt = await page.locator(".marking code").innerText();
  const prints = () => cluster.cli("audit", "search", "--kind", "print", "--record", id, "--as", "auditor");
  await expect.poll(async () => JSON.stringify(await prints())).toContain(receipt);
  expect(urls.join(" ")).not.toMatch(/Vantrexel|1971-02|987-65|سمير/i);
});

test("a level 4 record stays hidden in search, list, graph and by URL", async ({ page, signIn, check, cluster }) => {
  const create = async (name, ...flags) => (await cluster.cli("subject", "create", "--name", name, ...flags)).id;
  const [open, , hidden] = await Promise.all([
    create("Ilsabet Quorndale"),
    create("Brindlewick Freight", "--subject", "business"),
    create("Tavish Quorndale", "--level", 4, "--as", "supervisor"),
    cluster.cli("lookout", "create", "--name", "Tavish Quorndale", "--action", "refer", "--reason", "Inquiry", "--level", 4, "--as", "supervisor"),
  ]);
  await cluster.cli("link", "add", open, hidden, "--kind", "family", "--evidence", "Same address", "--as", "supervisor");
  const hides = async () => expect(await page.content()).not.toMatch(new RegExp(`Tavish|Same address|${hidden}`));
  await signIn("officer");
  await page.goto("/search");
  await search(page, "Quorndale");
  await shows(page, "Ilsabet Quorndale");
  await hides();
  await check("search-results");

  await page.goto("/records/lookout?stage=provisional");
  await hides();
  await page.goto("/records/subject");
  let listed = "";
  for (const next = page.getByRole("link", { name: "Next page" }); ; await Promise.all([page.waitForEvent("load"), next.click()])) {
    await hides();
    listed += await main(page).innerText();
    if (!(await next.count())) break;
  }
  expect(listed).toContain("Ilsabet Quorndale");

  await page.goto(`/records/subject/${open}/links`);
  await send(page, { search: "Brindlewick Freight" }, "Find");
  await page.getByRole("radio", { name: "Brindlewick Freight" }).check();
  await input(page, "relation").selectOption("is employed by");
  await send(page, { evidence: "Pay slip", since: "soon" }, "Create link");
  await send(page, { since: "2024" }, "Create link");
  await expect(async () => {
    await page.reload();
    expect(await page.locator(".link-graph__node").count()).toBe(2);
  }).toPass({ timeout: 20_000 });
  await shows(page, "Brindlewick Freight employs Ilsabet Quorndale");
  await hides();
  await check("records-links");
  await confirm(page, "End link");
  await shows(page, "No links");

  // Two misses only: a few more would suspend the account.
  const visit = async (id) => [(await page.goto(`/records/subject/${id}`)).status(), await page.title(), await main(page).innerHTML()];
  const missing = await visit("0123456789abcdef".repeat(2));
  expect(missing[0]).toBe(404);
  expect(await visit(hidden)).toEqual(missing);
});

test("a lookout gets an image, an override and a note, and is removed by two people @full", async ({ page, signIn, check, cluster }) => {
  const { id } = await cluster.cli("lookout", "create", "--name", "Pell Drumhaldy", "--dob", "1980-05-06", "--nationality", "IRL",
    "--document", "passport:PD7710042:IRL:stolen", "--action", "refer", "--reason", "Undeclared currency", "--draft");
  const step = async (label, fields, outcome) => {
    await follow(page, `${label}…`);
    await send(page, fields, label);
    await shows(page, outcome);
  };
  const switchTo = async (user) => {
    await page.context().clearCookies();
    await signIn(user);
    await page.goto(`/records/lookout/${id}`);
  };
  await switchTo("officer");
  await step("Submit", {}, "awaiting approval");

  await follow(page, "Images");
  const choose = (buffer) => input(page, "image").setInputFiles({ name: "photo.png", mimeType: "image/png", buffer });
  await choose(Buffer.from("not an image"));
  await shows(page, "cannot be read as an image");
  await expect(input(page, "image")).toHaveAttribute("aria-invalid", "true");
  await choose(await page.locator(".masthead__brand img").screenshot({ caret: "initial" }));
  await send(page, { caption: "At secondary, 2025" }, "Attach");
  await page.getByAltText("At secondary, 2025").evaluate((image) => image.decode());
  await check("records-images");
  await follow(page, "Overview");
  await follow(page, "Take off primary…");
  await check("records-lookout");
  await follow(page, "Images");
  await confirm(page, "Detach");
  await shows(page, "No images");

  await follow(page, "Overrides");
  await send(page, { name: "Pell Drumhaldy", birth_date: "1980-05-06", reason: "Fingerprints differ" }, "Record false match");
  await expect(page.getByRole("alert")).toBeVisible();
  await send(page, { birth_date: "1994-11-23" }, "Record false match");
  await shows(page, "In force");
  await check("records-overrides");
  await confirm(page, "End override");
  await shows(page, "override was ended");

  await follow(page, "Notes");
  await send(page, { field: "nationality", seen: "British passport" }, "Send note");
  await confirm(page, "Settle");
  await shows(page, "No open discrepancies");

  await follow(page, "Overview");
  await step("Place legal hold", { matter: "case-2041" }, "hold was placed");
  await step("Release legal hold", {}, "release was requested");
  await switchTo("supervisor");
  await step("Release legal hold", {}, "hold was released");
  await switchTo("officer");
  await step("Remove", { reason: "Case closed" }, "Removal requested");
  await switchTo("supervisor");
  await step("Approve", {}, "Approved by supervisor");
  await step("Remove", { reason: "Agreed" }, "Removed by supervisor");
});

test("subject records keep their narratives, and documents, results and lists print @full", async ({ page, signIn, check, cluster }) => {
  await signIn("officer");
  await page.goto("/records/subject/new");
  await check("records-subject-form");
  await follow(page, "Vehicle");
  await input(page, "level").selectOption("4");
  await input(page, "shared_with").fill("supervisor");
  await send(page, { "plates[0].number": "QZV7731", "registrations[0].number": "1M8GDM9A1KP042788", "vehicle.year": "2019" }, "Create subject record");
  await shows(page, "Saved with warnings");
  await check("records-warnings");
  await follow(page, "Continue to the record");
  await follow(page, "Notes");
  await send(page, { narrative: "Fresh welds under the rear seat." }, "Add narrative");
  await send(page, { field: "colour", seen: "Repainted blue" }, "Send note");
  await check("records-notes");
  await follow(page, "Edit");
  await page.getByRole("group", { name: "Registration 1" }).getByLabel("Remove").check();
  await send(page, { "violations[0].code": "19 USC 1497", "violations[0].text": "Undeclared goods" }, "Save changes");
  await shows(page, /record was updated.*2019.*19 USC 1497.*Fresh welds/s);
  await expect(main(page)).not.toContainText("1M8GDM");
  await check("records-subject");
  const id = page.url().split("/").pop();

  await page.goto("/search");
  await check("search");
  await search(page, ZONE);
  await shows(page, /machine readable zone.*Born 1974-08-12.*Document L898902C3/s);
  await search(page, "Nobodie Xylphrast 1970");
  await shows(page, /No (local )?matches/);
  await expect(main(page)).not.toContainText("by a name alone");
  await expect(page.getByRole("article")).toHaveCount(0);
  await search(page, "Nobodie Xylphrast 19700102");
  await shows(page, /read as a number.*Inconclusive/s);
  await page.locator("main summary").click();
  await check("search-inconclusive");
  for (const text of [id, "QZV 7731"]) {
    await search(page, text);
    await expect(page.getByRole("link", { name: "QZV7731" })).toBeVisible();
  }
  await press(page, "Print this page");
  await shows(page, "Access level 4");
  await check("print-results");
  const prints = () => cluster.cli("audit", "search", "--kind", "print", "--user", "officer", "--as", "auditor");
  await expect.poll(async () => JSON.stringify(await prints())).toContain(await page.locator(".marking code").innerText());

  await cluster.cli("document", "add", "--number", "WK5520917", "--country", "SWE", "--name", "Yrsa Wennerkvist", "--expires", "2039-04-15");
  await page.goto("/search");
  await search(page, "passport WK5520917");
  await page.getByRole("article").filter({ hasText: "Yrsa Wennerkvist" }).getByRole("link", { name: "Travel document" }).click();
  await follow(page, "Edit");
  await input(page, "status").selectOption("stolen");
  await send(page, { status_since: "2025-03-01", reported_by: "Port police" }, "Save changes");
  await shows(page, "Reported stolen");
  await check("records-document");

  await cluster.cli("lookout", "create", "--name", "Corvin Ashgrelle", "--action", "refer", "--reason", "Overstay");
  await page.goto("/records");
  await check("records-list");
  await press(page, "Print this page");
  await shows(page, "Audit receipt");
  await check("print-list");
});
