// Chips, seals, licences, visas, stays and faces at the lane.

import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { expect, startPlayground, test as base } from "./harness.js";
import { enter, inspect, lookout, passport, verdict } from "./lane.js";

const MARKUP = "<b>x</b>";

/** A partner that calls two faces the same if they have the same bytes. */
async function startMatcher(cluster) {
  const server = createServer(async (request, response) => {
    const { id, live, reference } = await json(request);
    const isSame = live.content === reference.content;
    response.end(JSON.stringify({ id, result: isSame ? "same" : "different", score: isSame ? 97 : 4, system: `Matcher ${MARKUP}` }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [name, file, secrets] = ["faces", join(cluster.dir, "partner.json"), join(cluster.ready.gateway.dir, "secrets")];
  const [address, query] = [`http://127.0.0.1:${server.address().port}`, { service: "face", deadline_ms: 10_000 }];
  writeFileSync(file, JSON.stringify({ name, partner: "SAMPLE-POLICE", agreement: "sample-feed", system: "sample-feed", address, query }));
  await cluster.cli("--as", "custodian", "interface", "declare", name, "--file", file, "--enable");
  await cluster.cli("--as", "registrar", "interface", "approve", name, "--expected-version", 1);
  copyFileSync(join(secrets, "sample-feed.key"), join(secrets, `${name}.key`));
  await expect.poll(async () => (await cluster.cli("interface", "show", name)).status.state, { timeout: 60_000 }).toBe("running");
  return server;
}

const test = base.extend({
  /** One node with a gateway, which trusts the specimens' root. */
  site: [
    async ({}, use) => {
      const cluster = await startPlayground(["--nodes", "1", "--gateway"]);
      const path = (name) => join(cluster.dir, "specimens", name);
      await cluster.cli("generate", "passports", "--out", path(""));
      const { proposal } = await cluster.cli("--as", "registrar", "trust", "import", path("trust"), "--yes");
      await cluster.cli("--as", "custodian", "approve", proposal, "--yes");
      const file = (name, buffer = readFileSync(path(name))) => ({ name: name.split("/").at(-1), mimeType: "application/octet-stream", buffer });
      const chip = (folder) => ["sod", "dg1", "dg2"].map((name) => file(`${folder}/${name}.bin`));
      await use({ cluster, path, file, chip, zone: (folder) => readFileSync(path(`${folder}/zone.txt`), "utf8") });
      await cluster.stop();
    },
    { scope: "worker", timeout: 180_000 },
  ],
  baseURL: ({ site }, use) => use(site.cluster.ready.portal),
});

const button = (page, name) => page.getByRole("button", { name, exact: true });
const card = (page, name) => page.locator(".checked").filter({ has: page.getByRole("heading", { level: 2, name }) });

async function choose(page, opener, files) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), opener.click()]);
  await chooser.setFiles(files);
}
const attach = (page, number, files) => choose(page, button(page, `Chip or seal files of traveller ${number}`), files);

test.beforeEach(async ({ page, signIn }) => {
  await signIn("officer");
  await page.goto("/lane");
});

test("a forged chip is caught, and stays with its holder until the decision", async ({ page, site, check }) => {
  const forged = card(page, "WIKANDER");
  const isCaught = async (covered) => {
    await expect(page.locator(".verdict")).toContainText(new RegExp(`REFER[^]*${covered}`));
    await expect(forged).toContainText("Chip invalid");
    await expect(page.locator(".evidence")).toHaveCount(1);
  };
  await inspect(page, "Ansgar Vendelbo; 1971-03-02", "GO");
  await enter(page, site.zone("forged"));
  await expect(page.locator(".verdict")).toContainText(/GO[^]*2 travellers/);
  await attach(page, 2, site.chip("forged"));
  await isCaught("2 travellers");
  await expect(forged.locator(".face--unproved")).toContainText("Not proved");
  await expect(button(page, "Refer")).toBeInViewport({ ratio: 1 });
  await check("chip-forged");

  await test.step("the party changes around it", async () => {
    await enter(page, "Runa Vendelbo; 1973-08-19");
    await isCaught("3 travellers");
    await button(page, "Edit traveller 1").click();
    await button(page, "Remove traveller 1").click();
    await isCaught("2 travellers");
    await button(page, "Edit traveller 1").click();
    await page.locator("#roster").getByLabel("Redress number").fill("7KQ2");
    await page.keyboard.press("Enter");
    await expect(forged).toContainText("7KQ2");
    await isCaught("2 travellers");
    const box = page.getByLabel("Scan documents");
    await box.fill((await box.inputValue()).replace(/files: .*\n/, ""));
    await page.keyboard.press("Enter");
    await isCaught("2 travellers");
  });

  await test.step("the lock loses the files, which gives no verdict", async () => {
    const stored = await page.evaluate(() => JSON.stringify({ ...sessionStorage, ...localStorage }));
    expect(stored.length).toBeLessThan(site.file("forged/dg2.bin").buffer.length / 2);
    await button(page, "Lock").click();
    await button(page, "Unlock").click();
    await button(page, "Take up again").click();
    await expect(page.locator(".verdict")).toContainText(/NOT CHECKED[^]*files of traveller 1 are no longer here/);
    await expect(page.locator(".decision")).toHaveCount(0);
    await check("chip-lost");
    await attach(page, 1, site.chip("forged"));
    await isCaught("2 travellers");
  });

  await page.keyboard.press("F4");
  await expect(page.locator("#outcome")).toContainText("MALIN WIKANDER referred");
  await expect(page.locator("#outcome")).toContainText("Secondary has the chip’s photograph.");
  await enter(page, site.zone("genuine"));
  await expect(verdict(page)).toHaveText("GO");
  await expect(page.locator(".evidence")).toHaveCount(0);
});

test("the lane and the case say that a chip's photograph was not kept, and secondary attaches it", async ({ page, site, check }) => {
  const [outcome, findings] = [page.locator("#outcome"), page.getByRole("region", { name: "Findings of the lane" })];
  await inspect(page, passport("BRATTVIK<<SOLVEIG", "DC7700993", "870312").join(""), "GO");
  await attach(page, 1, site.chip("forged"));
  await expect(verdict(page)).toHaveText("REFER");
  await page.route("**/lane/faces/kept", (route) => route.abort());
  await page.keyboard.press("F4");
  await expect(outcome.getByText("The chip’s photograph was not kept. Secondary must read the chip again.")).toBeVisible();

  await page.goto(await outcome.locator("a[href^='/secondary/']").getAttribute("href"));
  await expect(findings).toContainText(/No photograph of the chip was kept\.\s+If the chip is in doubt, read it again/);
  await check("chip-not-kept");
  const send = async (files) => {
    await page.getByLabel("Files from the chip reader").setInputFiles(files);
    await button(page, "Attach the chip’s photograph").click();
  };
  await send([site.file("forged/dg1.bin")]);
  await expect(page.getByRole("alert")).toContainText("including its data group 2");
  await send(site.chip("forged"));
  await expect(findings.locator("figcaption")).toHaveText("Photograph in a chip that was not verified");
  await expect(findings).not.toContainText("No photograph");
});

test("a reader's folder and a camera's file feed the party, and no GO stands while either is unsettled", async ({ page, site, check }) => {
  // The browser's private file system stands in for what the officer would pick.
  await page.evaluate(async () => {
    const root = await navigator.storage.getDirectory();
    const [folder, feed] = [await root.getDirectoryHandle("reader", { create: true }), await root.getFileHandle("plates", { create: true })];
    Object.assign(window, { showDirectoryPicker: async () => folder, showOpenFilePicker: async () => [feed], folder, feed });
  });
  const write = (files) =>
    page.evaluate(async (files) => {
      for (const [name, bytes] of files) {
        const stream = await (name ? await window.folder.getFileHandle(name, { create: true }) : window.feed).createWritable();
        await stream.write(new Uint8Array(bytes));
        await stream.close();
      }
    }, files.map(({ name, buffer }) => [name, [...buffer]]));
  const film = (...plates) => write([{ buffer: Buffer.from(plates.map((plate) => `${JSON.stringify({ results: [{ plate, region: "us-tx" }] })}\n`).join("")) }]);
  const [rows, [sod, ...groups]] = [page.locator("#roster li"), site.chip("forged")];
  await button(page, "Connect a plate camera").click();
  await button(page, "Connect a reader’s folder").click();
  await expect(button(page, "Disconnect the folder")).toBeVisible();

  await inspect(page, "Ansgar Vendelbo; 1971-03-02", "GO");
  await write(groups);
  await expect(verdict(page)).toHaveText("READING");
  await write([sod]);
  await expect(card(page, "WIKANDER")).toContainText("Chip invalid");
  await expect(page.locator(".evidence")).toHaveCount(1);
  await expect(rows).toContainText(["Vendelbo", /WIKANDER[^]*3 files/]);
  expect(await page.evaluate(async () => (await window.folder.keys().next()).done), "the folder is empty").toBe(true);

  await page.keyboard.press("Escape");
  await film("BRG4410");
  await expect(verdict(page)).toHaveText("ADD DRIVER");
  await write([site.file("genuine/zone.txt"), ...site.chip("genuine")]);
  await expect(page.locator("#result")).toContainText(/GO[^]*Chip valid/);
  await film("BRG4410", "BRG4410", "BRG5520");
  await expect(verdict(page)).toHaveText("NOT CHECKED");
  await check("lane-bridge");
  await button(page, "Keep for the next party").click();
  await expect(verdict(page)).toHaveText("GO");
  await expect(rows.last()).not.toContainText("BRG5520");
  await page.keyboard.press("Escape");
  await expect(rows).toHaveText([/Vehicle TX:BRG5520/]);
});

test("valid, differing, undetermined and unreadable chips are told apart", async ({ page, site, check }) => {
  const result = page.locator("#result");
  const present = async (folder, files) => {
    await inspect(page, site.zone(folder), "GO");
    await attach(page, 1, files);
  };
  await present("genuine", [...site.chip("genuine"), site.file("visa-seal.bin")]);
  await expect(result).toContainText(/Chip valid[^]*does not detect a cloned chip[^]*Visa seal valid/);
  await expect(page.getByAltText("Photograph in the chip")).toHaveJSProperty("naturalWidth", 240);
  await expect(verdict(page)).toHaveText("COMPARE");
  await expect(result).toContainText("The issuer has not reported this visa");
  await check("chip-valid");

  await test.step("the next visitor does not inherit the chip, even with the same page", async () => {
    await page.getByLabel("Scan documents").fill("");
    await enter(page, site.zone("genuine"));
    await expect(verdict(page)).toHaveText("GO");
    await expect(page.locator(".evidence")).toHaveCount(0);
  });

  await present("jpeg2000", site.chip("jpeg2000"));
  await expect(page.getByAltText("Photograph in the chip")).toHaveJSProperty("naturalWidth", 240);
  await expect(page.locator(".face")).toContainText("Signed by the issuer");
  await expect(verdict(page)).toHaveText("GO");

  await present("jpeg2000", site.chip("genuine"));
  await expect(verdict(page)).toHaveText("REFER");
  await expect(result).toContainText(/Differs from the printed page:.*Date of birth/);

  await present("unknown-issuer", site.chip("unknown-issuer"));
  await expect(verdict(page)).toHaveText("COMPARE");
  await expect(result).toContainText(/Chip undetermined[^]*Not proved/);

  await test.step("a certificate's name stays text", async () => {
    const { signer } = await site.cluster.cli("primary", "inspect", "--lane", 4, "--mrz", site.path("genuine/zone.txt"),
      "--sod", site.path("genuine/sod.bin"), "--dg", site.path("genuine/dg1.bin")).then(({ travellers }) => travellers[0].chip);
    const [[sod, ...groups], name] = [site.chip("genuine"), /CN=([^,]+)/.exec(signer)[1]];
    sod.buffer.write(MARKUP, sod.buffer.indexOf(name));
    await present("genuine", [sod, ...groups]);
    await expect(result).toContainText(`CN=${MARKUP}`);
    await expect(page.locator("#result b, .evidence--good")).toHaveCount(0);
  });

  await test.step("the traveller is still screened beside malformed and oversized files", async () => {
    await lookout(site.cluster, { name: "Hedvig Almgrund", dob: "1980-01-02" });
    await inspect(page, passport("ALMGRUND<<HEDVIG", "DC5500771", "800102").join(""), "REFER");
    const [cut, large] = [site.file("genuine/sod.bin").buffer.subarray(0, 100), Buffer.alloc(5_000_000, 0x75)];
    await attach(page, 1, [site.file("sod.bin", cut), site.file("dg2.bin", large), site.file("notes.pdf", Buffer.from("%PDF"))]);
    await expect(result).toContainText(/“dg2.bin” is larger than 512 KiB[^]*“notes.pdf” is not a chip’s file[^]*Chip (undetermined|invalid)[^]*Lookout: Hedvig Almgrund/);
    await check("chip-unreadable");
  });
});

test("a licence that is typed line by line is one traveller and one check", async ({ page, check }) => {
  const barcode = (number, surname) => {
    const subfile = `DLDAQ${number}\nDCS${surname}\nDACCORWIN\nDADNONE\nDBB06061986\nDBA12312089\nDBC1\nDAJVA\nDCGUSA\n`;
    return `@\n\nANSI 636000100001DL0031${String(subfile.length).padStart(4, "0")}${subfile}`;
  };
  const checks = [];
  page.on("request", (request) => request.url().endsWith("/lane") && checks.push(request));
  await page.clock.install();
  const scan = async (text) => {
    // The barcode must not seem to end because the machine is busy.
    await page.clock.pauseAt((await page.evaluate(() => Date.now())) + 10_000);
    await page.keyboard.type(text);
    await page.clock.resume();
  };
  await scan(barcode("T64200017", "HALLOWAY"));
  await expect(verdict(page)).toHaveText("GO");
  await expect(card(page, "CORWIN HALLOWAY")).toContainText(/unsigned barcode[^]*1986-06-06[^]*T64200017[^]*is not signed/);
  await expect(page.locator("#roster li")).toContainText(["CORWIN HALLOWAY"]);
  expect(checks).toHaveLength(1);
  await expect(page.getByLabel("Scan documents")).toHaveValue(/^AAMVA\|.*\n$/);
  await check("licence");

  await page.getByLabel("Reason or comment").fill("Commuter");
  await scan(barcode("T64200028", `PELL${MARKUP}`));
  await expect(page.locator("#roster li")).toHaveCount(2);
  await expect(page.locator("#result")).toContainText("T64200028");
  await expect(page.getByLabel("Reason or comment")).toHaveValue("Commuter");
  await expect(page.locator(".lane b")).toHaveCount(0);

  await test.step("British Columbia's tracks are moved out of a field, and need no Enter", async () => {
    await page.getByLabel("Reason or comment").focus();
    await scan("%BCNELSON^OAKES,$HARRIET JO^12 CEDAR LANE$NELSON BC  V1L 0A0^?;6360287654321=890319790314=?_%0AV1L0A0                     F170 65BRNBLU?");
    await expect(page.locator("#roster li")).toHaveCount(3);
    await expect(card(page, "OAKES")).toContainText(/unsigned barcode[^]*1979-03-14[^]*7654321/);
    await expect(page.getByLabel("Reason or comment")).toHaveValue("Commuter");
  });
});

test("a visa's entries are counted, and an open stay shows its days left", async ({ page, site, check }) => {
  const holder = ["--name", "Sigrid Tallmyr", "--dob", "1983-05-09", "--nationality", "SWE"];
  await site.cluster.cli("document", "add", "--kind", "visa", "--number", "K4400123", "--country", "USA", ...holder,
    "--issued", "2020-01-01", "--expires", "2089-12-31", "--visa-class", "B2", "--visa-entries", "one");
  const present = async () => {
    await page.keyboard.press("Escape");
    await enter(page, passport("TALLMYR<<SIGRID", "DC6600882", "830509").join(""));
    await button(page, "Edit traveller 1").click();
    await page.getByLabel("Visa number or zone").fill("K4400123:USA");
    await page.keyboard.press("Enter");
    await expect(page.locator("#roster .tag")).toHaveText("Visa");
  };
  await present();
  await expect(page.locator("#result")).toContainText(/Visa valid[^]*B2[^]*2089-12-31[^]*0 of 1 used/);
  await page.getByLabel("Class of admission").selectOption("B2");
  await page.keyboard.press("F2");
  await expect(page.locator("#outcome")).toContainText("I-94");

  await present();
  await expect(verdict(page)).toHaveText("REFER");
  await expect(page.locator("#result")).toContainText(/Visa has no entry left[^]*1 of 1 used[^]*Open stay, 1\d\d days left: I-94 \w+, class B2/);
  await check("visa-used");
});

test("a family with visas is admitted with one key, and a traveller without one only with a reason", async ({ page, site, check }) => {
  const family = [["MAJA", "KF7710458", "1984"], ["NILS", "LG2290317", "1986"], ["EBBA", "MH5830926", "2014"], ["OLLE", "NJ9460172", "2020"]];
  for (const [name, number, year] of family) {
    await site.cluster.cli("document", "authorisation", "add", "--kind=visa", `--number=V${number.slice(2)}`, "--country=USA", `--passport=${number}`,
      `--name=${name} TRANEFORS`, "--nationality=SWE", `--dob=${year}-07-01`, "--issued=2021-01-01", "--expires=2089-12-31",
      "--status=valid", "--visa-class=B1/B2", "--visa-entries=multiple");
  }
  await site.cluster.cli("table", "switch", "entry-rules", "visa-data");
  const [lists, terms] = [page.getByLabel("Class of admission"), page.getByLabel("Admit until")];
  await inspect(page, family.flatMap(([name, number, year]) => passport(`TRANEFORS<<${name}`, number, `${year.slice(2)}0701`)).join(""), "GO");
  await expect(page.locator(".entry-line")).toContainText([1, 2, 3, 4].map((number) => `Traveller ${number}: May enter as B2 until`));
  expect(await lists.evaluateAll((all) => all.map((it) => it.value))).toEqual(["B2", "B2", "B2", "B2"]);
  const [last, bar] = await Promise.all([lists.last(), page.locator(".lane-bar")].map((it) => it.boundingBox()));
  expect(last.y + last.height, "the last row is above the bar").toBeLessThanOrEqual(bar.y);
  const term = await terms.first().getAttribute("placeholder");
  expect(term).toMatch(/^\d{4}-\d\d-\d\d$/);
  await check("lane-family-papers");
  await page.keyboard.press("F2");
  await expect(page.locator("#outcome")).toContainText(/(TRANEFORS admitted[^]*){4}/);
  await expect(page.locator("#outcome")).toContainText(`admit until ${term}`);

  await inspect(page, "Devika Raghunath; 1988-04-19; IND; passport:Z4410982:IND", "COMPARE");
  await expect(page.locator(".entry-line")).toHaveText("Needs a visa");
  await lists.selectOption("B2");
  await page.keyboard.press("F2");
  await expect(page.locator("#result")).toContainText("An admission after COMPARE needs a reason");
  await page.keyboard.insertText("The consulate confirms a visa");
  await page.keyboard.press("F2");
  await expect(page.locator("#outcome")).toContainText("Devika Raghunath admitted");
});

test("photographs stand side by side, and a partner's comparison only informs", async ({ page, site, check }) => {
  const { cluster } = site;
  const present = async () => {
    await inspect(page, site.zone("genuine"), "REFER");
    await attach(page, 1, site.chip("genuine"));
    await expect(page.locator(".face strong")).toHaveText(["Chip", "Lookout"]);
  };
  await cluster.cli("image", "attach", await lookout(cluster, { name: "Elin Sandelius", dob: "1985-06-14" }), site.path("live.jpg"), "--caption", "Booking");
  await present();
  await expect(page.locator("[data-compare]")).toHaveCount(0);

  const matcher = await startMatcher(cluster);
  try {
    await present();
    await choose(page, button(page, "Compare face with photograph 1"), site.path("live.jpg"));
    await expect(page.locator(".face").first()).toContainText(/Same person, score 97 of 100, says Matcher <b>x<\/b>\.\s+Information only/);
    await expect(verdict(page)).toHaveText("REFER");
    await check("faces");
  } finally {
    matcher.close();
  }
});
