// Adding people, approving proposals, invitation links and signing keys.

import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createUser } from "./accounts.js";
import { expect, test } from "./harness.js";
import { PASSWORD, acceptInvitation, checkTraveller, choosePassword, enterCode, recordCrossing } from "./invitation.js";
import { program, serve } from "./playground.js";

const MARKUP = "Ann <b>Lee</b>";

const heading = (page) => page.getByRole("heading", { level: 1 });
const shows = (page, text) => expect(page.locator("main")).toContainText(text);
const press = (page, name) => page.locator("main").getByRole("button", { name, exact: true }).click();
const visit = (page, path) => page.goto(new URL(path, page.url()).href);

/** Presses a button and signs, with a key file unless the user is a sample user. */
async function sign(page, button, keyFile) {
  await press(page, button);
  await expect(heading(page)).toHaveText("Sign this change");
  await page.waitForLoadState();
  if (keyFile) await page.locator("#key").setInputFiles(keyFile);
  await press(page, "Sign and submit");
}

async function describeOfficer(page, user, port) {
  await visit(page, "/accounts/new/person");
  await page.locator("#name").fill(MARKUP);
  await page.locator("#user").fill(user);
  await page.locator("#role").selectOption("officer");
  await page.locator("#port").fill(port);
}

/** Opens a proposal by way of the start page's count. */
async function openProposal(page, summary) {
  await visit(page, "/");
  await page.getByRole("link", { name: /\d+ proposals? (is|are) waiting for your approval/ }).click();
  await page.getByRole("link", { name: summary }).click();
  await expect(heading(page)).toContainText(summary);
}

async function download(page, button) {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, button)]);
  return file.path();
}

test("one form, one approval and a link give a new officer a working lane", async ({ page, context, signIn, check }) => {
  await signIn("control-officer");
  await describeOfficer(page, "a.lee", "");
  await press(page, "Add person");
  await expect(page.locator("#port")).toHaveAttribute("aria-invalid", "true");
  await expect(page.locator("#name")).toHaveValue(MARKUP);
  await expect(page.locator("#role")).toHaveValue("officer");
  await check("add-person");
  await page.locator("#port").fill("2404");
  await sign(page, "Add person");
  const link = await page.locator(".link").textContent();
  const secret = new URLSearchParams(new URL(link).hash.slice(1)).get("secret");
  expect(secret).toMatch(/^[0-9a-f]{32}$/);

  const addresses = [];
  context.on("request", (request) => addresses.push(request.url().split("#")[0], request.headers().referer ?? ""));
  await page.goto(link);
  await expect(heading(page)).toHaveText("Your account is not approved yet");

  await signIn("registrar");
  await openProposal(page, "Create the account a.lee as officer");
  await expect(page.locator("#changes")).toContainText("a.lee of CBP as officer at 2404");
  await expect(page.getByRole("table", { name: "Holders" })).toContainText(MARKUP);
  const text = await page.locator("#text").textContent();
  await check("proposal");
  await press(page, "Approve");
  expect(await page.locator("#statement").textContent()).toContain(text);
  await press(page, "Sign and submit");
  await shows(page, "has taken effect");

  await context.clearCookies();
  expect(await acceptInvitation(page, link)).toBe("a.lee");
  expect((await recordCrossing(page)).outcome).toContain("I-94");
  await page.goto(link);
  await expect(heading(page)).toHaveText("This invitation is not valid");
  expect(addresses.filter((address) => address.includes(secret))).toEqual([]);
});

test("a spreadsheet is refused by row, reviewed, proposed and rejected @full", async ({ page, signIn, check }) => {
  const upload = async (...rows) => {
    const buffer = Buffer.from(["User name,Name,Job,Port", ...rows].join("\n"));
    await page.locator("#file").setInputFiles({ name: "staff.csv", mimeType: "text/csv", buffer });
    await press(page, "Review");
  };
  await signIn("control-officer");
  await page.goto("/accounts/new/many");
  await upload("b.kim,Bo Kim,officer,2404", "b.kim,Cy Roe,officer,");
  await shows(page, "Row 3: port: is missing");
  await shows(page, "Row 3: user: is also in row 2");
  await check("add-many");
  await upload("b.kim,Bo Kim,officer,2404", "supervisor,Cy Roe,officer,2404");
  await shows(page, "Row 3: user: supervisor exists already");

  await page.goto("/accounts/new/many");
  await upload(`b.kim,${MARKUP},officer,2404`, "c.roe,Cy Roe,officer,2404");
  await expect(page.getByRole("table", { name: "People to add" })).toContainText(MARKUP);
  await check("add-review");
  await sign(page, "Add people");
  await expect(page.locator(".link")).toHaveCount(2);
  await check("invited");
  const links = await page.locator(".link").allTextContents();
  expect(new Set(links.map((link) => link.split("secret=")[1])).size).toBe(2);
  expect(readFileSync(await download(page, "Download as a spreadsheet"), "utf8")).toContain(`c.roe,Cy Roe,,${links[1]}`);

  await signIn("registrar");
  await openProposal(page, "Create 2 accounts");
  await page.getByText("Reject", { exact: true }).click();
  await page.locator("#reason").fill("Wrong <i>port</i>");
  await press(page, "Reject proposal");
  await shows(page, "The proposal is rejected.");
  await page.goto(links[0]);
  await expect(heading(page)).toHaveText("This invitation is not valid");

  await signIn("control-officer");
  await page.goto("/approvals?show=closed");
  await check("approvals");
  await page.getByRole("link", { name: "Create 2 accounts" }).click();
  await shows(page, "Wrong <i>port</i>");
});

test("a link from another site survives slips, and the lane says what it cannot show @full", async ({ page, context, cluster, signIn, check }) => {
  await createUser(cluster, "d.poe", "primary-query");
  await signIn("control-officer");
  await page.goto("/accounts/d.poe/enrol");
  await sign(page, "Issue enrolment secret");
  const link = await page.locator(".link").textContent();
  await context.clearCookies();

  await page.goto(link.split("&secret=")[0]);
  await expect(page.getByRole("alert")).toContainText("This link is incomplete.");
  await page.goto("about:blank");
  await page.setContent(`<a href="${link.replaceAll("&", "&amp;")}">Invitation</a>`);
  await page.getByRole("link").click();
  await expect(heading(page)).toHaveText("Open Portcullis?");
  await page.waitForLoadState();
  await page.getByRole("link", { name: "Continue" }).click();

  await page.locator("#new_password").fill(PASSWORD);
  await page.locator("#repeated").fill("something else altogether");
  await press(page, "Set password");
  await expect(page.getByRole("alert")).toContainText("differs from the new password");
  await check("invite-password");
  const nextCode = await choosePassword(page);
  await expect(page.getByRole("img", { name: "The key as a QR code" })).toBeVisible();
  const key = await page.locator("#secret").textContent();
  // One more than would lock the account at the node.
  for (let attempt = 0; attempt < 6; attempt++) {
    await enterCode(page, "12345");
    await expect(page.locator("#code")).toHaveValue("");
    await expect(page.getByRole("alert")).toContainText("does not match this key");
  }
  expect(await page.locator("#secret").textContent()).toBe(key);
  expect(await page.content()).not.toContain(PASSWORD);
  await check("invite-authenticator");
  await enterCode(page, nextCode());
  await expect(heading(page)).toHaveText("Welcome, d.poe");

  await checkTraveller(page);
  await expect(page.locator("#result")).toContainText("your account lacks the dataset BCI");
  await expect(page.locator("#result")).not.toContainText("No earlier crossings found");
  await check("lane-without-history");
});

test.describe("a new installation", () => {
  // It needs no playground.
  test.use({ baseURL: async ({}, use) => use(undefined) });

  let dir, server;
  const run = async (...args) => {
    const options = { cwd: dir, env: { ...process.env, PORTCULLIS_PORTS: "13000-13999" } };
    return (await promisify(execFile)(program, ["--output", "json", ...args], options)).stdout;
  };

  test.afterEach(async () => {
    await server?.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  test("two administrators sign in by their links, replace a key and add an officer @full", async ({ page, browser, check }) => {
    dir = mkdtempSync(join(tmpdir(), "pcb-"));
    const [ann, bob] = JSON.parse(await run("init", "--admin", "ann", "--admin", "bob", "--controls", "on")).administrators;
    server = await serve("serve", "--config", join(dir, "portcullis.toml"));
    const second = await browser.newPage();
    expect([await acceptInvitation(page, ann.link), await acceptInvitation(second, bob.link)]).toEqual(["ann", "bob"]);

    for (const tile of await page.locator("a.tile").evaluateAll((links) => links.map((link) => link.href))) {
      expect.soft((await page.goto(tile)).status(), tile).toBe(200);
    }

    await visit(page, "/signing-key");
    const keyFile = await download(page, "Create and save a key");
    const publicKey = await page.locator("#key").inputValue();
    expect(await run("signing-key", keyFile), "the command line reads the file").toContain(publicKey);
    await check("signing-key");
    await page.locator("#key").fill(readFileSync(keyFile, "utf8"));
    expect(await page.locator("#key").evaluate((field) => field.validationMessage)).toContain("private key");
    await page.locator("#key").fill(publicKey);
    const [sent] = await Promise.all([page.waitForRequest(/\/signing-key$/), press(page, "Ask for approval")]);
    expect([...new URLSearchParams(sent.postData()).keys()]).toEqual(["csrf", "request_id", "key"]);
    const fingerprint = await page.locator("#fingerprint").textContent();

    await openProposal(second, "Register a signing key for ann");
    await expect(second.locator("#fingerprint")).toHaveText(fingerprint);
    await second.getByLabel("I have compared the fingerprint").check();
    await sign(second, "Approve", bob.signing_key);
    await shows(second, "has taken effect");

    await describeOfficer(page, "lee", "2404");
    await sign(page, "Add person", keyFile);
    const link = await page.locator(".link").textContent();
    await openProposal(second, "Create the account lee as officer");
    await sign(second, "Approve", bob.signing_key);
    await shows(second, "has taken effect");
    await second.close();

    const script = fileURLToPath(new URL("first-crossing.js", import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, [script, link]);
    expect(JSON.parse(stdout)).toMatchObject({ user: "lee", verdict: "GO" });
  });
});
