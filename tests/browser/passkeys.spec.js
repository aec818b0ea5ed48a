// Passkeys with Chromium's virtual authenticator, and the way to a new password.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { authenticator, createUser, issueEnrolment } from "./accounts.js";
import { expect, startPlayground, test } from "./harness.js";

const PASSWORD = "granite meadow violin harbour";
const heading = (page) => page.getByRole("heading", { level: 1 });
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
/** Browsers refuse passkeys at an IP address. */
const byName = (cluster) => cluster.ready.portal.replace("127.0.0.1", "localhost");

async function fill(page, fields) {
  for (const [name, value] of Object.entries(fields)) await page.locator(`#${name}`).fill(value);
}

/** Gives the browser a device that verifies its user at once. Returns a function that sends it a command. */
async function addDevice(page) {
  const cdp = await page.context().newCDPSession(page);
  await cdp.send("WebAuthn.enable");
  const options = { protocol: "ctap2", transport: "internal", hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const { authenticatorId } = await cdp.send("WebAuthn.addVirtualAuthenticator", { options });
  return (command, more = {}) => cdp.send(`WebAuthn.${command}`, { authenticatorId, ...more });
}

/** Sets a user's password with an enrolment secret. Returns their source of codes. */
async function setPassword(page, url, user, enrolment) {
  await page.goto(`${url}/enrol`);
  await fill(page, { port: "2404", agency: "CBP", user, enrolment, new_password: PASSWORD, repeated: PASSWORD });
  await press(page, "Set password");
  return authenticator((await page.locator("#secret").textContent()).replaceAll(" ", ""));
}

async function enrol(page, cluster, user, by) {
  const file = join(cluster.dir, `enrolment-${user}`);
  await issueEnrolment(cluster, user, by, file);
  return setPassword(page, byName(cluster), user, readFileSync(file, "utf8").trim());
}

async function fillSignIn(page, url, user) {
  await page.context().clearCookies();
  await page.goto(`${url}/sign-in`);
  await page.getByText("I have read this notice").click();
  await fill(page, { port: "2404", agency: "CBP", user });
}

async function withPassword(page, url, user, code) {
  await fillSignIn(page, url, user);
  await fill(page, { password: PASSWORD, code });
  await press(page, "Sign in");
  await expect(page.locator(".masthead__user strong")).toHaveText(user);
}

async function withPasskey(page, url, user) {
  await fillSignIn(page, url, user);
  await press(page, "Sign in with a passkey");
}

async function addPasskey(page, url, name) {
  await page.goto(`${url}/passkeys`);
  await fill(page, { name });
  await press(page, "Add a passkey");
}

test("a user adds a passkey, signs in and unlocks with it, and removes it", async ({ page, cluster, check }) => {
  const [user, url] = ["passkey-holder", byName(cluster)];
  await createUser(cluster, user, "record-view");
  const [device, nextCode] = [await addDevice(page), await enrol(page, cluster, user, "control-officer")];
  await withPassword(page, url, user, nextCode());
  await addPasskey(page, url, "<b>Laptop</b>");
  await expect(page.getByRole("table", { name: "Passkeys" })).toContainText("<b>Laptop</b>");
  await check("passkeys");
  await addPasskey(page, url, "Again");
  await expect(page.getByText("This device already has a passkey")).toBeVisible();
  await check("passkey-prompt");

  await fillSignIn(page, url, user);
  await check("sign-in-with-passkey");
  await press(page, "Sign in with a passkey");
  await expect(heading(page)).toHaveText(`Welcome, ${user}`);
  await press(page, "Lock");
  await press(page, "Use a passkey");
  await expect(heading(page)).toHaveText(`Welcome, ${user}`);

  await test.step("it opens no other account, and an older copy of the device is refused", async () => {
    await withPasskey(page, url, "officer");
    await expect(page.getByRole("alert")).toContainText("not accepted");
    const [credential] = (await device("getCredentials")).credentials;
    const withCounter = async (signCount) => {
      await device("clearCredentials");
      await device("addCredential", { credential: { ...credential, signCount } });
      await withPasskey(page, url, user);
    };
    await withCounter(0);
    await expect(page.getByRole("alert")).toContainText("not accepted");
    await withCounter(credential.signCount);
    await expect(heading(page)).toHaveText(`Welcome, ${user}`);
  });

  await page.getByRole("link", { name: "Your passkeys" }).click();
  await press(page, "Remove");
  await expect(page.getByText("You have no passkey.")).toBeVisible();
  await withPasskey(page, url, user);
  await expect(page.getByRole("alert")).toContainText("not accepted");

  await test.step("at an IP address the page says where passkeys work, and the password still does", async () => {
    await fillSignIn(page, cluster.ready.portal, user);
    await expect(page.getByText("Passkeys work only at")).toContainText(url);
    await expect(page.getByRole("button", { name: "Sign in with a passkey" })).toHaveCount(0);
    await withPassword(page, cluster.ready.portal, user, nextCode());
  });
});

test("a forgotten password is reset from the account's page, which removes its passkeys", async ({ page, cluster, signIn, check }) => {
  const [user, url] = ["forgetful-holder", byName(cluster)];
  await createUser(cluster, user, "record-view");
  await addDevice(page);
  await withPassword(page, url, user, (await enrol(page, cluster, user, "control-officer"))());
  await addPasskey(page, url, "Laptop");
  await expect(page.getByRole("table", { name: "Passkeys" })).toBeVisible();

  await fillSignIn(page, url, user);
  await page.getByRole("link", { name: "Forgot password?" }).click();
  await expect(page.getByText("A second person may have to approve")).toBeVisible();
  await check("forgot-password");
  await signIn("control-officer");
  await page.goto(`/accounts/${user}`);
  await page.locator(".page-head").getByRole("link", { name: "Reset password" }).click();
  await expect(page.getByText("until a second person approves")).toBeVisible();
  await press(page, "Reset password");
  await press(page, "Sign and submit");
  const nextCode = await setPassword(page, url, user, await page.locator(".secret").innerText());

  await withPasskey(page, url, user);
  await expect(page.getByRole("alert")).toContainText("not accepted");
  // The account has used this time step, although with its old secret.
  nextCode();
  await withPassword(page, url, user, nextCode());
});

test("an approver who signs in by password is asked for a passkey once two people require it @full", async ({ page, check }) => {
  const cluster = await startPlayground(["--nodes", "1"]);
  try {
    const [url, device] = [byName(cluster), await addDevice(page)];
    let nextCode;
    for (const [user, by] of [["control-officer-2", "control-officer"], ["control-officer", "control-officer-2"]]) {
      // The device keeps only the last user's passkey, so that the browser need not ask whose to use.
      await device("clearCredentials");
      nextCode = await enrol(page, cluster, user, by);
      await withPassword(page, url, user, nextCode());
      await addPasskey(page, url, "Laptop");
      await expect(page.getByRole("table", { name: "Passkeys" })).toBeVisible();
    }
    const { proposal } = await cluster.cli("--as", "control-officer", "team", "passkeys", "required");
    await cluster.cli("--as", "control-officer-2", "approve", proposal, "--yes");
    expect(await cluster.cli("--as", "control-officer", "team", "passkeys")).toEqual({ required: true });

    await withPassword(page, url, "control-officer", nextCode());
    await page.goto(`${url}/accounts/officer`);
    await expect(heading(page)).toHaveText("Passkey required");
    await check("passkey-required");
    await press(page, "Confirm with a passkey");
    await expect(heading(page)).toContainText("officer");
  } finally {
    await cluster.stop();
  }
});
