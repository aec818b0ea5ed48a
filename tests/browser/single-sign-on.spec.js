// Entra ID and Login.gov through their stand-ins, fresh authentication, and logout at the provider.

import { atProvider, createUser } from "./accounts.js";
import { expect, test } from "./harness.js";

const HOLDER = "agency-holder";
const heading = (page) => page.getByRole("heading", { level: 1 });
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const isSignedOut = async (page) => expect((await page.request.get("/manual")).status()).toBe(401);
let sealed;

async function leaveFor(page, name, path = "/") {
  await page.goto(path);
  await page.getByText("I have read this notice").click();
  await page.locator("#port").fill("2404");
  await press(page, `Sign in with ${name}`);
}

async function signIn(page, name, path) {
  await page.context().clearCookies();
  await leaveFor(page, name, path);
  await atProvider(page, HOLDER);
}

async function expectRefusals(page, standIn, faults) {
  for (const [reason, fault] of Object.entries(faults)) {
    standIn.next = fault;
    await signIn(page, standIn.entry.name);
    await expect(page.getByRole("alert")).toContainText(reason);
    await isSignedOut(page);
  }
}

test.beforeAll(async ({ cluster, provider }) => {
  await createUser(cluster, HOLDER, "record-view");
  const fields = ["--name", "Isaura Pendlewick", "--action", "refer", "--reason", "sealed", "--level", "4", "--label", `U:${HOLDER}`];
  sealed = `/records/lookout/${(await cluster.cli("lookout", "create", ...fields)).id}`;
  for (const standIn of [provider.entra, provider.loginGov]) standIn.link(HOLDER);
});

test("Entra ID signs in, unlocks and signs out, and its cookie alone opens nothing", async ({ page, context, provider: { entra } }) => {
  await signIn(page, "Entra ID", sealed);
  await expect(heading(page)).toContainText("Isaura");
  await press(page, "Lock");
  await expect(heading(page)).toHaveText("Session locked");
  entra.age(120);

  await test.step("someone else discards the portal's cookies and removes prompt=login", async () => {
    const cookies = await context.cookies();
    await context.clearCookies({ domain: "127.0.0.1" });
    entra.next = { query: { prompt: undefined } };
    await leaveFor(page, "Entra ID");
    await expect(page.getByRole("alert")).toContainText("did not ask for your credentials again");
    await isSignedOut(page);
    await context.addCookies(cookies);
  });

  await page.goto(sealed);
  await press(page, "Unlock with Entra ID");
  // auth_time counts whole seconds, and must be later than that of the sign-in.
  await page.waitForTimeout(1000);
  await atProvider(page, HOLDER);
  await expect(heading(page)).toContainText("Isaura");
  const before = entra.sessions.size;
  await press(page, "Sign out");
  await expect(page.getByText("You have signed out.")).toBeVisible();
  expect(entra.sessions.size).toBe(before - 1);
});

test("the node refuses a weak, foreign or old token of Entra ID, and an unlinked user learns their ID", async ({ page, provider: { entra } }) => {
  await expectRefusals(page, entra, {
    "amr claim": { claims: { amr: ["pwd"] } },
    "acrs claim": { query: { claims: undefined } },
    "tid claim": { claims: { tid: "9188040d-6c67-4c5b-b112-36a304b66dad" } },
    "auth_time claim": { claims: { auth_time: undefined } },
    "iat claim": { claims: { iat: Math.floor(Date.now() / 1000) - 601 } },
    "no oid claim": { query: { scope: "openid" } },
    [`this ID: ${entra.idOf("stranger")}`]: { claims: { oid: entra.idOf("stranger") } },
  });
});

test("a token that is sent again after a sign-out opens no session", async ({ page, context, provider: { entra } }) => {
  entra.next = { keepCode: true };
  await leaveFor(page, "Entra ID");
  await page.waitForURL(/\/interaction\//);
  const cookies = await context.cookies();
  const [callback] = await Promise.all([page.waitForRequest(/\/sign-in\/callback\?/), atProvider(page, HOLDER)]);
  await press(page, "Sign out");
  await expect(page.getByText("You have signed out.")).toBeVisible();
  await context.addCookies(cookies);
  await page.goto(callback.url(), { waitUntil: "commit" });
  await expect(heading(page)).toHaveText("Sign in");
  await expect(page.getByRole("alert"), "the provider and the node accept the token").toHaveCount(0);
  await isSignedOut(page);
});

test("Login.gov signs in and out, but neither confirms nor unlocks a session", async ({ page, check, provider: { loginGov } }) => {
  await signIn(page, "Login.gov", sealed);
  await expect(page.getByText("Level 4 records and privileged changes need that proof.")).toBeVisible();
  expect(await page.content()).not.toContain("Isaura");
  await check("sign-in-unproven");
  await page.goto("/");
  await expect(heading(page)).toContainText("Welcome");
  await press(page, "Lock");
  await expect(page.getByText("It cannot unlock this session")).toBeVisible();

  await test.step("the node refuses an unlock that the page does not offer", async () => {
    await page.locator("main form").evaluate((form) => (form.action = "/unlock"));
    await press(page, "Sign in again");
    await expect(page.getByRole("alert")).toContainText("cannot unlock or confirm a session");
  });

  await press(page, "Sign in again");
  await expect(heading(page)).toHaveText("Do you want to sign out of Login.gov?");
  await press(page, "Yes, sign out");
  await expect(page.getByText("You have signed out.")).toBeVisible();
  await expectRefusals(page, loginGov, {
    "aal claim": { query: { acr_values: "urn:acr.login.gov:auth-only" } },
    "acr claim": { claims: { acr: "urn:acr.login.gov:verified" } },
  });
  loginGov.next = { query: { prompt: "login" } };
  await leaveFor(page, "Login.gov");
  await expect(page.getByRole("alert")).toContainText("no valid prompt values");
});

test("on demand, an old login opens only a browser's first session, and signing out reaches the provider", async ({ page, provider }) => {
  provider.next = { age: 5 * 3600 };
  await signIn(page, "Agency SSO");
  await press(page, "Sign out");
  await expect(heading(page)).toHaveText("Sign out of the agency?");
  // The user leaves without confirming, so the provider's cookie stays valid.
  provider.next = { query: { prompt: "none" } };
  await leaveFor(page, "Agency SSO");
  await expect(page.getByRole("alert")).toContainText("did not ask for your credentials again");
  await isSignedOut(page);
});

test("the headers of a sign-in fit nginx's default buffer, whatever the size of the ID token", async ({ page, context, provider }) => {
  const kept = [];
  for (const bytes of [0, 600, 1200]) {
    provider.next = { groups: ["g".repeat(bytes)] };
    const finished = page.waitForResponse((it) => it.request().method() === "POST" && it.url().endsWith("/sign-in/callback"));
    await signIn(page, "Agency SSO");
    const headers = await (await finished).headersArray();
    const lines = ["HTTP/1.1 303 See Other", ...headers.map(({ name, value }) => `${name}: ${value}`), "", ""];
    expect(lines.join("\r\n").length).toBeLessThanOrEqual(4096);
    await expect(page.getByRole("button", { name: "Sign out", exact: true })).toBeVisible();
    kept.push((await context.cookies()).some(({ name, value }) => name.endsWith("portcullis-logout") && value.length > 500));
  }
  expect([kept.at(0), kept.at(-1)], "only a token that fits is kept for the logout").toEqual([true, false]);
});
