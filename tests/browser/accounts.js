// Accounts of a test's own, and how they sign in.

import { createHmac } from "node:crypto";
import { expect } from "@playwright/test";

/** Creates an active account with the officer's station and one function. */
export async function createUser(cluster, user, granted) {
  const day = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  const commands = [
    `request ${user} --agency CBP --category general --control-officer control-officer --station 2404 --name ${user}`,
    `standing ${user} --background bi --completed ${day} --adjudicated`,
    `standing ${user} --course ${day}`,
    `standing ${user} --nationality national`,
    `approve ${user}`,
    `grant ${user} --function ${granted}`,
  ];
  for (const command of commands) await cluster.cli("user", ...command.split(" "));
}

/** Writes an enrolment secret to a file. A control officer's own takes two, and they get it themselves. */
export async function issueEnrolment(cluster, user, by, file) {
  const enrol = (as) => cluster.cli("--as", as, "user", "enrol", user, "--secret", file);
  if (!user.startsWith("control-officer")) return enrol(by);
  await expect(enrol(by)).rejects.toThrow(/second-person/);
  return enrol(user);
}

/** An authenticator (RFC 6238) for a base 32 secret. A code works once, so each call uses a later time step. */
export function authenticator(secret) {
  const bits = [...secret].map((it) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(it).toString(2).padStart(5, "0"));
  const key = Buffer.from(bits.join("").match(/.{8}/g).map((byte) => parseInt(byte, 2)));
  let step = 0;
  return () => {
    step = Math.max(step + 1, Math.floor(Date.now() / 30_000));
    const digest = createHmac("sha1", key).update(step.toString(16).padStart(16, "0"), "hex").digest();
    return String((digest.readUInt32BE(digest[19] & 15) & 0x7fffffff) % 1e6).padStart(6, "0");
  };
}

export async function atProvider(page, account) {
  await page.waitForURL(/\/\/localhost:\d+\/interaction\//);
  await page.getByLabel("Account").fill(account);
  await page.getByRole("button", { name: "Log in" }).click();
}

export async function singleSignOn(page, account, path = "/") {
  await page.context().clearCookies();
  await page.goto(path);
  await page.getByText("I have read this notice").click();
  await page.locator("#port").fill("2404");
  await page.getByRole("button", { name: "Sign in with Agency SSO" }).click();
  await atProvider(page, account);
}
