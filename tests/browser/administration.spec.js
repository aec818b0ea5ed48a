// Accounts, agreements, the audit log and the cluster's status, each as the people who do that work.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, expect, startPlayground } from "./harness.js";

const day = (offset) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10);

/** Shorthands for the main part of a page. */
function screen(page) {
  const main = page.locator("main");
  const press = (name) => main.getByRole("button", { name, exact: true }).click();
  return {
    main,
    press,
    follow: (name) => main.getByRole("link", { name, exact: true }).first().click(),
    shows: (text) => expect(main).toContainText(text),
    async fill(fields) {
      for (const [name, value] of Object.entries(fields)) await main.locator(`[name=${name}]`).fill(value);
    },
    async sign(name) {
      await press(name);
      await press("Sign and submit");
    },
    /** Witnesses cosign a moment after an event is logged. */
    verified: () =>
      expect(async () => {
        await page.reload();
        expect(await main.innerText()).toContain("Verified.");
      }).toPass(),
  };
}

const lookout = (cluster, name, ...flags) =>
  cluster.cli("lookout", "create", "--name", name, "--action", "refer", "--reason", "audit journey", ...flags);

test("an auditor sees what an officer was shown, but no hidden record", async ({ page, signIn, check, cluster }) => {
  const { main, press, follow, shows, fill, verified } = screen(page);
  const name = "Quillon <i>Vantrease</i>";
  const open = await lookout(cluster, name);
  const hidden = await lookout(cluster, "Ysolde Marrowgate", "--level", "4", "--document", "passport:QV7731905:SWE");
  await cluster.cli("primary", "inspect", "--lane", "4", "--name", name);
  const view = await cluster.cli("lookout", "get", open.id);
  const query = await cluster.cli("screen", "--document", "QV7731905");
  expect(query.hits[0].id).toBe(hidden.id);

  await signIn("auditor");
  await page.goto("/audit");
  await fill({ name, since: "last week" });
  await press("Search");
  await expect(page.locator("#since")).toHaveAttribute("aria-invalid", "true");
  await fill({ since: `${day(-1)} 08:15` });
  await press("Search");
  await shows(name);
  expect(page.url()).not.toContain("Quillon");
  await check("audit-search");
  await follow(`Checked ${name}`);
  await shows("This matches the original.");
  await expect(main.getByRole("table", { name: "Hit" })).toContainText(name);
  await verified();
  await check("audit-event");
  await page.goto(`/audit/events/${view.audit.receipt}`);
  await shows(name);
  await expect(main.locator("i")).toHaveCount(0);

  await page.goto(`/audit/events/${query.audit.receipt}`);
  await shows("Not compared with the original.");
  expect(await page.content()).not.toMatch(new RegExp(`Marrowgate|${hidden.id}`, "i"));
  await page.goto(`/audit?record=${hidden.id}`);
  await follow("Created a record");
  await shows("Circumstances");
  expect(await page.content()).not.toMatch(/Marrowgate|QV7731905/i);

  await follow("officer");
  await shows("By activity");
  await check("audit-activity");
  await follow("Signs of misuse");
  await shows("A sign is a lead");
  await check("audit-findings");
  await follow("To review");
  await shows("Open signs");
  await check("audit-queue");
  await follow("Verification");
  await verified();
  await shows("Cosigned by");
  await check("audit-verification");

  await page.goto("/cluster");
  await shows("Nodes reachable");
  await shows("Failures tolerated");
  await shows("Not survived: local/default");
  await expect(main.getByRole("row", { name: "directory" })).toContainText("Serving");
  await check("cluster");
});

test("an account goes from request to suspension and back @full", async ({ page, signIn, check }) => {
  const { main, press, follow, shows, fill, sign } = screen(page);
  const as = async (user, path = "/accounts/t.okonkwo") => {
    await signIn(user);
    await page.goto(path);
  };
  await as("control-officer", "/accounts/new/request");
  await fill({ name: "Tamsin Okonkwo", user: "t okonkwo", supervisors: "supervisor" });
  await press("Request account");
  await expect(page.locator("#user")).toHaveAttribute("aria-invalid", "true");
  await check("account-request");
  await fill({ user: "t.okonkwo" });
  await sign("Request account");
  await shows("Waiting for personnel security");

  await as("registrar", "/accounts?show=mine&user=okonkwo");
  await check("accounts");
  await follow("Record investigation");
  await fill({ completed: day(-9) });
  await page.getByLabel("favourably adjudicated").check();
  await check("account-step");
  await sign("Record investigation");
  await shows("The eligibility record is updated.");
  await expect(main).not.toContainText("Approve account");
  await follow("Record training");
  await fill({ passed: day(-2) });
  await sign("Record training");
  await follow("Record nationality");
  await page.locator("#status").selectOption("national");
  await sign("Record nationality");
  await follow("Approve account");
  await sign("Approve account");
  await shows("Waiting for control-officer");

  await as("control-officer");
  await follow("Grant access");
  await expect(page.locator("#access")).not.toContainText(/auditor/i);
  await page.locator("#access").selectOption("function primary-query");
  await sign("Grant access");
  await follow("Certify account");
  await sign("Certify account");
  await shows("certified for a year");
  await check("account");
  await follow("Issue enrolment secret");
  await sign("Issue enrolment secret");
  const enrolment = await page.locator(".secret").innerText();
  await check("account-secret");
  await follow("Done");
  await follow("Suspend account");
  await press("Suspend account");
  await expect(page.locator("h1")).toContainText("Suspended");
  await follow("Approve reinstatement");
  await sign("Approve reinstatement");
  await shows("Waiting for supervisor.");

  await as("supervisor");
  await follow("Approve reinstatement");
  await sign("Approve reinstatement");
  await expect(page.locator("h1")).toContainText("Active");

  const password = "lantern orchard gravel tide";
  await page.goto("/enrol");
  await fill({ port: "2404", agency: "CBP", user: "t.okonkwo", enrolment, new_password: password, repeated: password });
  await press("Set password");
  await shows("Your password is set.");
});

test("three people make an agreement, and its key works until it is revoked @full", async ({ page, request, signIn, check }) => {
  const { main, press, follow, shows, fill, sign } = screen(page);
  await signIn("registrar");
  await page.goto("/agreements/agency");
  await fill({ id: "HPA", name: "Harbour Police Authority" });
  await sign("Save agency");
  await follow("Draft an agreement");
  await fill({ agreement: "isa-1", authority: "19 U.S.C. 1628", expires: day(700) });
  await page.locator("#kind").selectOption("isa");
  for (const box of ["Search records", "View records", "TECS", "1"]) await page.getByLabel(box, { exact: true }).check();
  await press("Save draft");
  await expect(page.locator("#systems")).toHaveAttribute("aria-invalid", "true");
  await check("agreement-draft");
  await fill({ systems: "berth-watch" });
  await sign("Save draft");
  await follow("Revise");
  await sign("Save draft");
  await shows("Waiting for privacy review");

  await signIn("privacy-officer");
  await page.goto("/agreements");
  await check("agencies");
  await follow("HPA");
  await sign("Record privacy review");
  await shows("Waiting for approval");

  await signIn("custodian");
  await page.goto("/agreements/agencies/HPA");
  await sign("Approve");
  await shows("In force");
  await check("agreement");
  await follow("Issue a key");
  await check("api-key-form");
  await sign("Issue key");
  const key = await page.locator(".secret").innerText();
  await check("api-key");
  const status = async () => (await request.get("/catalog", { headers: { authorization: `ApiKey ${key}` } })).status();
  await expect.poll(status).toBe(200);
  await follow("Done");
  await main.getByRole("row", { name: "berth-watch" }).locator("summary").click();
  expect(await page.content()).not.toContain(key);
  await check("api-keys");
  await press("Revoke key");
  await expect.poll(status).toBe(401);
  await follow("HPA");
  await main.getByText("End this agreement").click();
  await press("End agreement");
  await shows("The agreement is ended.");
});

test("a privacy officer prints a DHS-191, which is audited", async ({ page, signIn, check, cluster }) => {
  const { press, shows, fill } = screen(page);
  const { id } = await lookout(cluster, "Perpetua Halloran-Voss");
  const day = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  await cluster.cli(
    ...["disclosure", "record", id, "--to", "Sgt. Dana Reed", "--agency", "Alaska State Troopers", "--inquiry", "oral"],
    ...["--address", "5700 E Tudor Rd, Anchorage", "--purpose", "border security", "--nature", "warrant and last crossing"],
    ...["--condition", "routine-use", "--reference", "G", "--at", day],
  );
  await signIn("privacy-officer");
  await page.goto("/audit");
  await fill({ record: id });
  await press("Search");
  await page.waitForURL(/record=/);
  await expect(page.locator("main tbody time").first()).toHaveText(day);
  await check("disclosures");
  await press("Print DHS-191");
  await shows(/Privacy Act disclosure record.*Perpetua Halloran-Voss.*5700 E Tudor Rd/s);
  await shows(/Component copy.*Requester copy.*Privacy Office copy/s);
  await expect(page.locator(".form-boxes time").first()).toHaveText(day);
  await check("dhs-191");
  const receipt = await page.locator(".marking--bottom code").innerText();
  const { event } = await cluster.cli("--as", "auditor", "audit", "shown", "--receipt", receipt);
  expect(event).toMatchObject({ kind: "print", user: "privacy-officer" });
});

test("a control officer maintains an account and closes it @full", async ({ page, signIn, check }) => {
  const { press, follow, shows, fill, sign } = screen(page);
  const cluster = await startPlayground(["--nodes", "1"]);
  try {
    await cluster.cli("whoami");
    await signIn("control-officer", cluster.ready.portal);
    await page.goto(`${cluster.ready.portal}/accounts`);
    await follow("officer");
    await shows("Live");
    await check("account-sessions");
    await follow("End sessions");
    await press("End sessions");
    await shows("sessions are ended");
    for (const role of ["officer", "playground-officer", "ncic"]) {
      await follow("Revoke access");
      await page.locator("#access").selectOption(`role ${role}`);
      await press("Revoke access");
    }
    await shows("No roles or functions");
    for (const [step, fields, result] of [
      ["Unlock account", {}, "is unlocked"],
      ["Register signing key", {}, "is registered"],
      ["Change ports", { stations: "2404, 2506" }, "2404 (Fabens), 2506 (Otay Mesa"],
      ["Change superiors", { control_officer: "control-officer-2" }, "Waiting for control-officer-2"],
    ]) {
      await follow(step);
      await fill(fields);
      await sign(step);
      await shows(result);
    }
    await follow("Close account");
    await page.getByLabel("cannot be undone").check();
    await sign("Close account");
    await shows("There is no step for you");
  } finally {
    await cluster.stop();
  }
});

test("an agency is edited, and a memorandum drafted and ended @full", async ({ page, signIn, check }) => {
  const { press, follow, shows, fill, sign } = screen(page);
  await signIn("registrar");
  await page.goto("/agreements/agency");
  await fill({ id: "RVP", name: "River Patrol" });
  await check("agency-form");
  await sign("Save agency");
  await follow("Edit agency");
  await fill({ name: "River Police" });
  await sign("Save agency");
  await shows("River Police");
  await follow("Agencies");
  await follow("Memoranda");
  await follow("Draft a memorandum");
  await fill({ memorandum: "river-1", class: "CBP/river", to_agency: "RVP", to: day(90) });
  await page.getByLabel("View records").check();
  await check("memorandum-form");
  await sign("Save draft");
  await shows("Waiting for a custodian");
  await page.locator("section", { hasText: "river-1" }).locator("summary").click();
  await check("memoranda");
  await press("End memorandum");
  await shows("The memorandum is ended.");
});

test("a log that the policy does not trust fails verification @full", async ({ page, signIn, check, cluster }) => {
  const policy = join(cluster.dir, "no-logs.policy");
  writeFileSync(policy, "quorum none\n");
  const { audit } = await cluster.cli("screen", "--name", "Playground supervisor");
  const portal = await cluster.portal("--audit-policy", policy);
  await signIn("auditor", portal.url);
  for (const path of [`events/${audit.receipt}`, "verification"]) {
    await page.goto(`${portal.url}/audit/${path}`);
    await screen(page).shows("Verification failed.");
  }
  await check("audit-verification-failed");
  await portal.stop();
});

test("an auditor follows a sign of misuse and pages through events @full", async ({ page, signIn, check, cluster }) => {
  const { main, press, follow, shows, fill } = screen(page);
  for (let n = 0; n < 55; n++) await cluster.cli("screen", "--name", "Wystan Pellerin", "--document", `KX${5512000 + n}`);
  await signIn("auditor");
  await page.goto("/audit/findings?only=sequence");
  await check("audit-findings-found");
  await follow("Screened");
  await shows(/Screened Wystan Pellerin: No finding that you can see.*by officer/s);
  await follow("Audit");
  await fill({ name: "Wystan Pellerin" });
  await press("Search");
  await shows("Matching events");
  await expect(main.locator("tbody tr")).toHaveCount(50);
  await expect(main.locator("tbody tr").first()).toContainText("KX5512054");
  await follow("Older events");
  await shows("KX5512000");
  await expect(main).not.toContainText("KX5512054");
});

test("an auditor reviews a queued sign of misuse @full", async ({ page, signIn, check, cluster }) => {
  // The scan runs once a minute.
  test.setTimeout(240_000);
  const { main, follow, shows } = screen(page);
  for (let n = 0; n < 16; n++) await cluster.cli("screen", "--document", `KY${7712000 + n}`);
  await signIn("auditor");
  const row = main.getByRole("row", { name: /Consecutive numbers/ }).first();
  await expect(async () => {
    await page.goto("/audit/queue");
    await expect(row).toBeVisible({ timeout: 1_000 });
  }).toPass({ timeout: 180_000 });
  await page.goto("/");
  await main.getByRole("link", { name: /of misuse to review/ }).click();
  await check("audit-queue-open");
  await row.getByLabel("What you found").fill("A test of the readers");
  await row.getByRole("button", { name: "Mark as reviewed" }).click();
  await expect(page.getByText("The finding is marked as reviewed.").first()).toBeVisible();
  await follow("Reviewed in the last 90 days");
  await shows("A test of the readers");
});

test("the cluster's status reports a lost node @full", async ({ page, signIn, check }) => {
  const cluster = await startPlayground(["--nodes", "3"]);
  const { portal, nodes } = cluster.ready;
  try {
    await signIn("administrator", portal);
    process.kill(nodes[2].pid, "SIGKILL");
    await expect(async () => {
      await page.goto(`${portal}/cluster`);
      const shown = await page.locator("main").innerText();
      for (const part of ["Core nodes down: 3", "Under-replicated: directory", "Stop no other node"]) {
        expect(shown).toContain(part);
      }
    }).toPass({ timeout: 60_000 });
    await check("cluster-degraded");
  } finally {
    await cluster.stop();
  }
});
