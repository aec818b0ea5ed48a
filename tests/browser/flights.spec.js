// A flight from the carrier's message to the lane.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "./harness.js";
import { inspect, lookout } from "./lane.js";
import { day, paxlst } from "./paxlst.js";

test("a flight is vetted, a hit is decided, and the lane knows who was announced @full", async ({ page, cluster, signIn, check }) => {
  const main = page.locator("main");
  const row = (text) => page.getByRole("row").filter({ hasText: text });
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  // A page may come from a node that has not applied the last write yet.
  const open = (path, text) => expect(async () => {
    await page.goto(path);
    expect(await main.innerText()).toMatch(text);
  }).toPass({ timeout: 60_000 });
  async function submit(text) {
    await page.goto("/flights/submit");
    await page.getByLabel("Message file").setInputFiles({ name: "flight.edi", mimeType: "text/plain", buffer: Buffer.from(text) });
    await press("Submit and screen");
  }
  await lookout(cluster, { name: "Torvald Quennerstedt", dob: "1968-05-17" });
  await signIn("supervisor");

  await test.step("the sender learns results, not hits", async () => {
    await submit(paxlst("QZ481", [
      ["QUENNERSTED:TORVALD", "19680517", "FQ4810001"], ["YXKULL:SIGNHILD", "19910203", "FQ4810002"], ["<b>OXHUFVUD:EBBE", "19851332", "FQ4810003"],
    ]));
    await expect(main.locator("tbody .tag")).toHaveText(["Review", "Board", "Unchecked"]);
    await expect(row("<b>OXHUFVUD")).toContainText("segment 19 (DTM)");
    await expect(main).not.toContainText("Warrant");
    await check("flights-submit");
  });

  await test.step("the board shows the flight and a coach from a table", async () => {
    const file = join(cluster.dir, "coach.csv");
    writeFileSync(file, "Surname;First name;Date of birth;Passport\nZetterwall;Ylva;23.11.1985;FQ4810004\n");
    const { receipts } = await cluster.cli("manifest", "submit", file, "--mode=bus", "--number=Coach 402", `--departure=${day}T08:30`);
    expect(receipts[0].results).toMatchObject([{ surname: "Zetterwall", result: "board" }]);
    await open("/flights/all", /Coach ?402[^]*QZ481/i);
    await check("flights-all");
    await open("/flights", /QZ481/);
    await expect(main).toContainText(/Coach ?402/i);
    await check("flights-board");
    await page.getByRole("link", { name: "QZ481" }).click();
    await expect(row("YXKULL")).toContainText("FQ4810002");
    await check("flights-flight");
  });

  await test.step("a decision reaches the carrier", async () => {
    await open("/flights/hits", /QUENNERSTED/);
    await check("flights-hits");
    await page.getByRole("link", { name: "QUENNERSTED" }).click();
    await expect(main).toContainText("Warrant 17/2026");
    await check("flights-passenger");
    await page.getByLabel("Reason").fill("The warrant is confirmed");
    await press("Do not board");
    await expect(main).toContainText("The decision is recorded.");
    await expect.poll(async () => JSON.stringify(await cluster.cli("manifest", "updates")), { timeout: 60_000 }).toContain("ERC+1Z");
  });

  await test.step("an unreadable message is kept and corrected", async () => {
    const message = paxlst("QZ482", [["WRANGELIUS:BODIL", "19770809", "FQ4820001"]]);
    await submit(message.replace("PAXLST", "PAXLIST"));
    await expect(main).toContainText("Quarantined.");
    await open("/flights/quality", /66%/);
    await check("flights-quality");
    await open("/flights/quarantine", /neither PAXLST/);
    await check("flights-quarantine");
    await row("neither PAXLST").getByRole("link").click();
    await expect(page.getByLabel("Message")).toHaveValue(/PAXLIST/);
    await check("flights-message");
    await page.getByLabel("Message").fill(message);
    await press("Resubmit");
    await expect(row("WRANGELIUS")).toContainText("Board");
  });

  await test.step("the lane and the timeline show the manifest", async () => {
    await page.goto("/lane?lane=4&mode=air");
    await inspect(page, "Ulrika Jernfeltz; 1979-06-21", "GO");
    await expect(main).toContainText("Not on a manifest");
    await inspect(page, "Signhild Yxkull; 1991-02-03", "GO");
    await expect(main).toContainText("On the manifest of QZ481");
    await check("flights-lane");
    await page.goto("/lane?lane=4&mode=land");
    await inspect(page, "Signhild Yxkull; 1991-02-03", "GO");
    await expect(main).toContainText("On the manifest of QZ481");
    await page.goto("/timeline");
    await page.getByLabel("Document number").fill("FQ4810002");
    await press("Show timeline");
    await expect(page.getByRole("link", { name: "Manifest of QZ481" })).toBeVisible();
    await check("flights-timeline");
    await page.goto("/search");
    await expect(page.locator("[name=kinds][value=manifest]")).toBeAttached();
  });

  await test.step("a crossing shows the carrier's data", async () => {
    const traveller = ["--lane=4", "--mode=air", "--conveyance=QZ481", "--name=Signhild Yxkull", "--dob=1991-02-03", "--document=FQ4810002"];
    const { encounter, travellers } = await cluster.cli("primary", "inspect", ...traveller);
    expect(travellers[0].manifest).toMatchObject({ state: "listed", number: "QZ481" });
    const { crossings } = await cluster.cli("primary", "dispose", encounter, ...traveller, "--disposition=admitted", "--class=B2");
    await open(`/crossings/${crossings[0]}`, /Manifest entry[^]*QZ481, ARN to JFK/);
    expect((await cluster.cli("crossing", "get", crossings[0])).carrier_data.journey.number).toBe("QZ481");
  });
});

test("an IMO crew list is submitted as a manifest @full", async ({ page, cluster, signIn, check }) => {
  await lookout(cluster, { name: "Halvard Tjernstrom", dob: "1966-09-21" });
  await signIn("supervisor");
  await page.goto("/flights/submit");
  const rows = [
    "6. No.;7. Family name;8. Given names;10. Nationality;11. Date and place of birth;15. Number of identity document",
    "1;Tjernstrom;Halvard;NOR;21.09.1966 Bergen;HV5510001", "2;Okkenhaug;Ragnfrid;NOR;30.01.1990 Molde;HV5510002", "3;;;;;",
  ];
  const file = { name: "crew.csv", mimeType: "text/csv", buffer: Buffer.from(rows.join("\n")) };
  await page.getByLabel("Message file").setInputFiles(file);
  await page.getByRole("button", { name: "Submit and screen" }).click();
  await expect(page.locator("main")).toContainText("That file is a spreadsheet.");
  await page.getByLabel("Crew or passenger list").setInputFiles(file);
  await page.getByLabel("Vessel name or service number").fill("HAVORN");
  await page.getByLabel("Departure").fill(`${new Date(Date.now() + 86_400_000).toISOString().slice(0, 10)}T09:00`);
  await page.getByRole("button", { name: "Submit the list" }).click();
  await expect(page.locator("main tbody .tag")).toHaveText([/^(?!Board)/, "Board"]);
  await expect(page.locator("main")).toContainText("unused lines of a form: 1");
  await check("flights-table");
});

test("a vessel's notice is recognised by its content @full", async ({ page, signIn }) => {
  await signIn("supervisor");
  const notice = readFileSync(new URL("../../crates/arrivals/tests/samples/enoad.xml", import.meta.url), "utf8");
  async function submit(text) {
    await page.goto("/flights/submit");
    await page.getByLabel("Message file").setInputFiles({ name: "notice.txt", mimeType: "text/plain", buffer: Buffer.from(text) });
    await page.getByRole("button", { name: "Submit and screen" }).click();
  }
  await submit(notice.replace("</NOTICE>", ""));
  await expect(page.locator("main")).toContainText("cut short");
  await submit(notice);
  await expect(page.locator("main")).toContainText("QUIET HERON");
  await expect(page.locator("main tbody tr")).toHaveCount(3);
});
