// Usage: node outside-provider.js HOST CERTIFICATE KEY
// Runs the provider at https://HOST, and prints its client secret. For each line "PORTAL ACCOUNT" of its input, it signs
// that officer in with Chromium, records a crossing, and prints the result as JSON.

import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { chromium } from "@playwright/test";
import { launchOptions } from "./chromium.js";
import { recordCrossing } from "./invitation.js";
import { startProvider } from "./provider.js";

const [host, certificate, key] = process.argv.slice(2);
const server = createServer({ cert: readFileSync(certificate), key: readFileSync(key) }).listen(443, host);
const provider = await startProvider({ server, url: `https://${host}` });
console.log(readFileSync(join(dirname(provider.file), "secret"), "utf8"));

async function signIn(page, portal, account) {
  await page.goto(portal);
  await page.getByText("I have read this notice").click();
  await page.locator("#port").fill("2404");
  await page.getByRole("button", { name: "Sign in with Agency SSO" }).click();
  await page.waitForURL(`https://${host}/interaction/*`);
  await page.getByLabel("Account").fill(account);
  await page.getByRole("button", { name: "Log in" }).click();
  return page.locator(".masthead__user strong").textContent();
}

const args = launchOptions.args.map((it) => (it.startsWith("--host-resolver-rules=") ? `${it}, EXCLUDE ${host}` : it));
for await (const line of createInterface({ input: process.stdin })) {
  const browser = await chromium.launch({ ...launchOptions, args });
  // Chromium knows neither the portal's certificate nor the provider's CA.
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  try {
    const user = await signIn(page, ...line.split(" "));
    console.log(JSON.stringify({ user, ...(await recordCrossing(page)) }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error), shown: await page.locator("body").allInnerTexts() }));
  }
  await browser.close();
}
provider.stop();
