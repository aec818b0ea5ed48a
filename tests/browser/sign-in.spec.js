// Signing in, locking, confirming an identity and signing a change.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { atProvider, authenticator, createUser, issueEnrolment, singleSignOn } from "./accounts.js";
import { expect, test } from "./harness.js";

const HOLDER = "sign-in-holder";
const heading = (page) => page.getByRole("heading", { level: 1 });
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

async function fill(page, fields) {
  for (const [name, value] of Object.entries(fields)) await page.locator(`#${name}`).fill(value);
}

async function grant(page, granted) {
  await page.locator("#access").selectOption(`function ${granted}`);
  await page.locator("main form button").click();
  await expect(heading(page)).toHaveText("Sign this change");
}

test.beforeAll(({ cluster }) => createUser(cluster, HOLDER, "record-view"));

test("a user sets a password, signs in, signs a change with a key file, unlocks and signs out", async ({ page, context, cluster, check }) => {
  const who = { port: "2404", agency: "CBP", user: "control-officer" };
  const [password, file] = ["granite meadow violin harbour", join(cluster.dir, "enrolment")];
  await issueEnrolment(cluster, who.user, "control-officer-2", file);
  await page.goto("/enrol");
  await fill(page, { ...who, enrolment: readFileSync(file, "utf8").trim(), new_password: password, repeated: password });
  await check("sign-in-enrol");
  await press(page, "Set password");
  const nextCode = authenticator((await page.locator("#secret").textContent()).replaceAll(" ", ""));
  await check("sign-in-enrolled");

  await page.goto(`/accounts/${HOLDER}/grant`);
  await check("sign-in");
  await page.getByText("I have read this notice").click();
  const code = nextCode();
  await fill(page, { ...who, password: "not the right password", code });
  await press(page, "Sign in");
  await expect(page.getByRole("alert")).toContainText("not accepted");
  await expect(page.locator("#user")).toHaveValue(who.user);
  await expect(page.locator("#password")).toHaveValue("");
  await fill(page, { password, code });
  await page.keyboard.press("Enter");
  await expect(page.locator("#new-resets")).toContainText("Your password was set with the invitation that control-officer issued.");

  await test.step("the node refuses the change unsigned, and the key never leaves the browser", async () => {
    await grant(page, "record-list");
    await press(page, "Sign and submit");
    await expect(page.getByRole("alert")).toContainText(/sign/i);
    await grant(page, "record-list");
    await page.locator("#key").setInputFiles(join(cluster.dir, "signing/officer.key"));
    await press(page, "Sign and submit");
    await expect(page.getByText("This key belongs to another user.")).toBeVisible();
    await check("sign-in-sign");
    await page.locator("#key").setInputFiles(join(cluster.dir, "signing/control-officer.key"));
    const [sent] = await Promise.all([page.waitForRequest((it) => it.method() === "POST"), press(page, "Sign and submit")]);
    expect(sent.postData()).not.toContain("PRIVATE");
    await expect(page.getByRole("table", { name: "Grants" })).toContainText("List records");
  });

  await test.step("a code works once, and a copied cookie outlives neither the lock nor the session", async () => {
    const cookie = (await context.cookies()).map((it) => `${it.name}=${it.value}`).join("; ");
    const url = page.url();
    const withCopy = async () => (await fetch(url, { headers: { cookie } })).status;
    await press(page, "Lock");
    await fill(page, { password, code });
    expect(await withCopy()).toBe(401);
    await press(page, "Unlock");
    await expect(page.getByRole("alert")).toContainText("not accepted");
    await check("sign-in-locked");
    await fill(page, { password, code: nextCode() });
    await press(page, "Unlock");
    await expect(heading(page)).toContainText(HOLDER);
    expect(await withCopy()).toBe(200);
    await press(page, "Sign out");
    await expect(page.getByText("You have signed out.")).toBeVisible();
    expect(await withCopy()).toBe(401);
  });
});

test("single sign-on needs a new login to unlock, and a recent one for level 4", async ({ page, cluster, provider }) => {
  const fields = ["--name", "Thessaly Okonkwo-Brandt", "--action", "refer", "--reason", "sealed"];
  const { id } = await cluster.cli("lookout", "create", ...fields, "--level", "4", "--label", `U:${HOLDER}`);
  provider.next = { age: 900 };
  await singleSignOn(page, HOLDER, `/records/lookout/${id}`);
  await expect(heading(page)).toHaveText("Confirm your identity");
  expect(await page.content()).not.toContain("Thessaly");
  provider.next = { age: 30 };
  await press(page, "Confirm with Agency SSO");
  await atProvider(page, HOLDER);
  await expect(heading(page)).toContainText("Thessaly");

  await press(page, "Lock");
  provider.next = { query: { prompt: "none" } };
  await press(page, "Unlock with Agency SSO");
  await expect(page.getByRole("alert")).toContainText("did not ask for your credentials again");
  await press(page, "Unlock with Agency SSO");
  await atProvider(page, HOLDER);
  await expect(heading(page)).toContainText("Thessaly");
});

test("a privileged change keeps its input while the user confirms their identity", async ({ page, cluster, provider, check }) => {
  provider.next = { age: 900 };
  await singleSignOn(page, "control-officer", `/accounts/${HOLDER}/grant`);
  await grant(page, "record-history");
  await page.locator("#key").setInputFiles(join(cluster.dir, "signing/control-officer.key"));
  await press(page, "Sign and submit");
  await expect(heading(page)).toHaveText("Confirm your identity");
  await check("sign-in-confirm");
  await press(page, "Confirm with Agency SSO");
  await atProvider(page, "control-officer");
  await expect(page.getByRole("table", { name: "Grants" })).toContainText("View earlier versions");
});

test("the node refuses an altered ID token, another sign-in's, and a weak one", async ({ page, provider }) => {
  const asAuditor = (token) => {
    const [header, claims, signature] = token.split(".");
    const altered = Buffer.from(claims, "base64url").toString().replace(HOLDER, "auditor");
    return [header, Buffer.from(altered).toString("base64url"), signature].join(".");
  };
  const faults = { signature: { token: asAuditor }, "nonce claim": { query: { nonce: "other" } }, "acr claim": { acr: "password" } };
  for (const [reason, fault] of Object.entries(faults)) {
    provider.next = fault;
    await singleSignOn(page, HOLDER);
    await expect(page.getByRole("alert")).toContainText(reason);
    expect((await page.request.get("/manual")).status()).toBe(401);
  }
});

test("an idle session locks in the browser, and at the portal without script", async ({ page, cluster, signIn }) => {
  await page.clock.install();
  await signIn("policy-officer");
  await page.clock.fastForward("10:01");
  await expect(heading(page)).toHaveText("Session locked");
  await press(page, "Unlock");
  await expect(heading(page)).toContainText("Welcome");

  const impatient = await cluster.portal("--idle-lock", "1");
  await expect.poll(async () => (await page.request.get(impatient.url)).text(), { intervals: [1100] }).toContain("Session locked");
  expect(await impatient.stop()).toBe(0);
});
