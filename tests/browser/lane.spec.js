// An officer's shift at the lane.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { singleSignOn } from "./accounts.js";
import { expect, startPlayground, test } from "./harness.js";
import { enter, inspect, lookout, passport, verdict } from "./lane.js";

async function silhouette(page, cluster) {
  const url = await page.evaluate(() => {
    const pen = Object.assign(document.createElement("canvas"), { width: 300, height: 380 }).getContext("2d");
    pen.fillStyle = "#d5dde6";
    pen.fillRect(0, 0, 300, 380);
    pen.fillStyle = "#64748b";
    pen.fill(new Path2D("M15 380c0-85 65-85 105-112v-30C60 195 60 65 150 65s90 130 30 173v30c40 27 105 27 105 112z"));
    return pen.canvas.toDataURL();
  });
  const file = join(cluster.dir, "silhouette.png");
  writeFileSync(file, url.split(",")[1], "base64");
  return file;
}

test("an officer works a shift by keyboard", async ({ page, cluster, signIn, check }) => {
  const { keyboard } = page;
  const outcome = page.locator("#outcome");
  const wanted = passport("VALDERSTROM<<ANNIKA", "LN8902C31", "740812");
  await signIn("officer");
  await page.goto("/lane?lane=4");
  await check("lane-ready");

  await test.step("half a scan is not checked; a whole one is admitted with its class", async () => {
    await keyboard.type(wanted[0]);
    await expect(verdict(page)).toHaveText("NOT CHECKED");
    await check("lane-not-checked");
    await keyboard.type(wanted[1]);
    await expect(verdict(page)).toHaveText("GO");
    await check("lane-go");
    await keyboard.press("F2");
    await keyboard.type("WT");
    await keyboard.press("F2");
    await expect(outcome).toContainText("recorded: ANNIKA VALDERSTROM admitted");
  });

  await test.step("a referral shows the warning, differences, photograph and history", async () => {
    const id = await lookout(cluster, {
      name: "Anika Valderstrom",
      dob: "1974-08-21",
      nationality: "SWE",
      document: "passport:LN8902C31:SWE",
      action: "armed-and-dangerous",
      reason: "Arrest warrant 17/2026 for armed robbery. Call for support.",
    });
    await cluster.cli("image", "attach", id, await silhouette(page, cluster), "--caption", "Visa application, 2024");
    await page.reload();
    await inspect(page, wanted.join(""), "REFER");
    await expect(page.locator("#announcement")).toHaveText(/^Officer safety: Armed and dangerous\.\s+REFER/);
    await expect(page.locator("mark")).toHaveText(["ANNIKA", "Anika", "12", "21"]);
    await expect(page.getByAltText("Photograph on the lookout")).toHaveJSProperty("naturalWidth", 300);
    await expect(page.getByRole("table", { name: "Latest crossings" })).toContainText("Admitted");
    await check("lane-refer");
  });

  await test.step("a scan into the reason field decides nothing and joins the party", async () => {
    await keyboard.press("F2");
    await expect(page.getByLabel("Reason or comment")).toBeFocused();
    await page.getByRole("button", { name: "Refuse" }).press("Enter");
    await keyboard.press("F2");
    const companion = passport("QUILLFELDT<<BRITTA", "LN1234567", "600102").join("");
    await keyboard.type(companion.slice(0, 2));
    await expect(verdict(page)).toHaveText("READING");
    await enter(page, companion.slice(2));
    await page.getByLabel("Plate").focus();
    await enter(page, "TX:LNE4821");
    await expect(page.locator(".verdict")).toContainText("2 travellers and vehicle");
    await expect(outcome).toBeEmpty();
    await page.getByText("Decide differently").press("Enter");
    await page.getByLabel("2. BRITTA QUILLFELDT").press("ArrowDown");
    await page.getByLabel("Class of admission of BRITTA").selectOption("WT");
    await check("lane-party");
    await keyboard.press("F4");
    await expect(outcome).toContainText("ANNIKA VALDERSTROM referred; BRITTA QUILLFELDT admitted");
  });

  await test.step("a decision that fails keeps its reason and can be corrected", async () => {
    await inspect(page, wanted.join(""), "REFER");
    await page.getByLabel("Class of admission").selectOption("BCC");
    await keyboard.press("F2");
    await keyboard.insertText("Warrant withdrawn today");
    await keyboard.press("F2");
    await expect(page.getByLabel("Class of admission")).toBeFocused();
    await check("lane-unsaved");
    await page.getByLabel("Class of admission").selectOption("B2");
    await keyboard.press("F2");
    await expect(outcome).toContainText("admitted");
    await inspect(page, wanted.join(""), "REFER");
    const crossings = page.getByRole("table", { name: "Latest crossings" }).locator("tbody tr");
    await expect(crossings).toHaveText([/Admitted \(B2\)\s+Warrant withdrawn today/, /Referred/, /Admitted/]);
  });
});

test("names stay text, hidden lookouts stay hidden, and no failure reads GO", async ({ page, cluster, signIn, check }) => {
  const [markup, arabic] = ["Zebulon <img src=x> Thrupplewick", "نصرالدين الزعفراني"];
  const [hidden] = await Promise.all([
    lookout(cluster, { as: "supervisor", name: "Isolde Marchbanks", level: 4, reason: "Operation Nightjar" }),
    lookout(cluster, { name: markup }),
    lookout(cluster, { name: arabic }),
  ]);
  await signIn("officer");
  await page.goto("/lane");
  await page.getByLabel("Name", { exact: true }).focus();
  await enter(page, markup);
  await enter(page, arabic);
  await expect(page.locator(".hit h3 bdi")).toHaveText([markup, arabic]);
  await expect(page.locator(".hit h3 bdi").last()).toHaveCSS("direction", "rtl");
  await enter(page, "Isolde Marchbanks");
  await expect(page.getByText("withheld from you")).toBeVisible();
  expect(await page.content()).not.toMatch(new RegExp(`Nightjar|${hidden}|<img src="x"`));
  await check("lane-names");

  for (const [line, why] of [["Perpetua Oddleigh; 31st of never", "date of birth"], ["LNE482", "no digits"]]) {
    await page.keyboard.press("Escape");
    await enter(page, line);
    await expect(verdict(page)).toHaveText("NOT CHECKED");
    await expect(page.locator("#result")).toContainText(why);
  }

  await test.step("a GO that arrives after new input is not shown", async () => {
    await inspect(page, "Perpetua Oddleigh", "GO");
    await page.route("**/lane", (route) => page.keyboard.type("I").then(() => route.continue()), { times: 1 });
    await Promise.all([page.waitForEvent("requestfinished", (it) => it.url().endsWith("/lane")), page.keyboard.press("Enter")]);
    await check("lane-reading");
    await expect(verdict(page)).toHaveText("READING");
  });

  await page.route("**/lane", (route) => route.abort(), { times: 1 });
  await enter(page, "solde Marchbanks");
  await expect(verdict(page)).toHaveText("NOT CHECKED");

  await test.step("a check resumes after the session is unlocked", async () => {
    await page.request.post("/lock", { form: { csrf: await page.locator("#entry [name=csrf]").inputValue() } });
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Unlock" }).press("Enter");
    await expect(verdict(page)).toHaveText("REFER");
    await expect(page.getByLabel("Scan documents")).toHaveValue("Perpetua Oddleigh\nIsolde Marchbanks\n");
  });
});

test("a stolen document, a wanted vehicle and a possible match are explained", async ({ page, cluster, signIn, check }) => {
  await Promise.all([
    cluster.cli("document", "add", "--kind=passport", "--number=LN7700123", "--country=SWE", "--name=Gudrun Tollefsrud", "--status=stolen"),
    lookout(cluster, { subject: "vehicle", plate: "LNV9034:TX", action: "refer-to-customs" }),
    lookout(cluster, { name: "Osric Hallowmere", document: "passport:LN5519274:NOR" }),
  ]);
  await signIn("officer");
  await page.goto("/lane");
  await inspect(page, "Evander Pellingbrook; 1964-11-23; CAN; passport:LN5519274:CAN", "GO");
  await expect(page.locator(".hit")).toContainText("Possible match");
  const misread = passport("TOLLEFSRUD<<GUDRUN", "LN7700123", "800506").join("").replace("800506", "800507");
  await enter(page, `${misread}plate TX:LNV9034`);
  await expect(verdict(page)).toHaveText("REFER");
  await expect(page.locator(".checked")).toContainText(["Document stolen", "Refer to customs", "Possible match"]);
  await check("lane-findings");
});

test("an admission gets its I-94, a photograph and a biometric reference @full", async ({ page, cluster, signIn, check }) => {
  await signIn("officer");
  await page.goto("/lane");
  await inspect(page, "Marisol Quenneville; 1991-03-02; FRA; LN4410982", "GO");
  await page.getByLabel("Redress number").focus();
  await enter(page, "no; such");
  await expect(page.locator(".details")).toContainText("Redress number no? such");
  await expect(verdict(page)).toHaveText("GO");
  await page.getByLabel("Class of admission").selectOption("H1B");
  await page.getByLabel("Admit until").fill("D/S");
  await page.getByLabel("Reason or comment").fill("The petition names no end");
  await page.route("**/lane/decision", (route) => route.abort(), { times: 1 });
  await page.keyboard.press("F2");
  await expect(page.locator("#unsaved")).toContainText("Not confirmed");
  await page.keyboard.press("F2");
  await expect(page.locator("#outcome")).toContainText(/I-94\s+\w{11}, admit until D\/S/);
  await expect(page.locator("#outcome a").first()).toHaveAttribute("href", /^\/cases\/\w{32}$/);
  await check("lane-admitted");

  await page.goto(await page.getByRole("link", { name: "Open crossing" }).getAttribute("href"));
  await page.getByLabel("File").setInputFiles(await silhouette(page, cluster));
  await page.getByLabel("Caption").fill("Booth camera");
  await page.getByRole("button", { name: "Attach" }).click();
  await expect(page.getByAltText("Booth camera")).toHaveJSProperty("naturalWidth", 300);
  await page.getByLabel("System").fill("IDENT");
  await page.getByRole("textbox", { name: "Reference" }).fill("<b>E-17");
  await page.getByRole("button", { name: "Add" }).click();
  await expect(page.getByRole("table", { name: "Biometric references" })).toContainText("<b>E-17");
  await check("crossing");
  const id = page.url().split("/").pop();
  expect(await cluster.cli("crossing", "get", id)).toMatchObject({ images: [{ width: 300 }], biometrics: [{ modality: "face" }] });
  await page.getByText("Remove…").click();
  await page.getByRole("button", { name: "Remove" }).click();
  await expect(page.getByText("No biometric references")).toBeVisible();
});

test.describe("without script", () => {
  test.use({ javaScriptEnabled: false });

  test("the lane checks, and the node asks for the reason", async ({ page, cluster, signIn }) => {
    await lookout(cluster, { name: "Leopold Fennimore" });
    await signIn("officer");
    await page.goto("/lane");
    await page.getByLabel("Name", { exact: true }).focus();
    await enter(page, "Leopold Fennimore");
    await expect(verdict(page)).toHaveText("REFER");
    await page.getByLabel("Scan documents").fill("P");
    await expect(verdict(page)).toBeHidden();
    await page.getByLabel("Scan documents").clear();
    await page.getByLabel("Class of admission").selectOption("LPR");
    await page.getByRole("button", { name: "Admit" }).click();
    await expect(page.getByRole("alert")).toContainText("give a reason");
    await page.getByLabel("Reason or comment").fill("Another man");
    await page.getByRole("button", { name: "Admit" }).click();
    await expect(page.locator("#outcome")).toContainText("recorded: Leopold Fennimore admitted");
  });
});

test("a signed-in lane keeps working while its port is an island @full", async ({ page, signIn, check, provider }) => {
  const cluster = await startPlayground(["--nodes", "3", "--oidc-providers", provider.file]);
  const eventually = (attempt) => expect(attempt).toPass({ timeout: 90_000 });
  try {
    const { grpc } = await cluster.cli("playground", "add-node", 4, "--port", 2404);
    await eventually(() => cluster.cli("placement", "apply", "--add", grpc));
    await lookout(cluster, { name: "Ottilie Vandermolen", action: "armed-and-dangerous" });
    await cluster.cli("island", "authorise", "--hours", 2);
    const atThePort = ["--context", join(cluster.dir, "context-port-2404.json")];
    const status = (wanted) => eventually(async () => expect(await cluster.cli(...atThePort, "island", "status")).toMatchObject(wanted));
    await status({ spools: "ready", authorisations: [{ port: "2404" }] });
    const { url } = await cluster.portal("--endpoints", grpc, "--oidc-providers", provider.file);
    await singleSignOn(page, "officer", `${url}/lane`);
    await page.waitForURL(`${url}/lane`);
    await inspect(page, "Ottilie Vandermolen; 1977-04-19; NLD; NW5510293", "REFER");

    await eventually(() => cluster.cli("drill", "start", "--port", 2404, "--for", "10m"));
    await status({ connected: false });
    await page.keyboard.press("F4");
    await expect(page.locator("#outcome")).toContainText(/Pending: stored at this port[^]*Secondary inspection\s+\w{11}/);
    await lookout(cluster, { name: "Casimir Oyelaran" });
    await page.reload();
    await inspect(page, "Casimir Oyelaran", "GO");
    await page.getByLabel("Class of admission").selectOption("LPR");
    await page.keyboard.press("F2");
    await expect(page.locator("#outcome")).toContainText(/Casimir Oyelaran admitted\.\s+Pending/);
    await expect(page.locator(".offline")).toContainText(/data was \d+ (s|min) old/);
    await inspect(page, "Ottilie Vandermolen", "REFER");
    await check("lane-offline");

    await page.goto(`${url}/lane/referrals`);
    await expect(page.locator(".referral")).toContainText(/Armed and dangerous\s+Ottilie Vandermolen/);
    await page.getByText("Record the final decision").click();
    await page.getByLabel("Reason").fill("Another woman");
    await page.getByLabel("Decision").selectOption("admitted");
    await page.getByRole("button", { name: "Record" }).click();
    await expect(page.getByRole("alert")).toContainText("Class of admission: is missing");
    await check("lane-referrals");
    const stale = await page.locator(".referral form").evaluate((form) => Object.fromEntries(new FormData(form)));
    await page.getByLabel("Class of admission").selectOption("B2");
    await page.getByRole("button", { name: "Record" }).click();
    await expect(page.locator("main")).toContainText(/I-94 \w{11}[^]*Nobody is waiting/);
    const second = await page.request.post(page.url(), { form: { ...stale, request_id: "", class_of_admission: "B1" } });
    expect(second.status()).toBe(409);
    await status({ decisions_spooled: 3 });
    await page.goto(`${url}/lane`);
    await inspect(page, "Ottilie Vandermolen", "REFER");

    const specimens = join(cluster.dir, "specimens");
    await cluster.cli("generate", "passports", "--out", specimens);
    await inspect(page, passport("BRATTVIK<<SOLVEIG", "DC7700993", "870312").join(""), "GO");
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), page.getByRole("button", { name: "Chip or seal files of traveller 1" }).click()]);
    await chooser.setFiles(["sod", "dg1", "dg2"].map((name) => join(specimens, "forged", `${name}.bin`)));
    await expect(verdict(page)).toHaveText("REFER");
    await page.keyboard.press("F4");
    await expect(page.locator("#outcome")).toContainText(/Pending:[^]*The chip’s photograph was not kept/);

    await cluster.cli("drill", "stop");
    await eventually(() => cluster.cli("drill", "report"));
    await status({ connected: true });
    const { crossings } = await cluster.cli("crossing", "list", "--port", 2404);
    expect(crossings.map((it) => it.disposition)).toEqual(["referred", "admitted", "admitted", "referred"]);
    await inspect(page, "Casimir Oyelaran", "REFER");
    await expect(page.locator(".offline")).toHaveCount(0);
    await signIn("supervisor", url);
    await page.goto(`${url}/queues/late-hits`);
    await expect(page.getByRole("table", { name: "Missed lookouts" })).toContainText("Casimir Oyelaran");
    await check("queues-late-hit");
  } finally {
    await cluster.stop();
  }
});
