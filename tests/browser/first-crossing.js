// Usage: node first-crossing.js LINK
// Accepts an officer's invitation in Chromium, records a crossing at the lane, and prints the result as JSON.

import { launch } from "./chromium.js";
import { acceptInvitation, recordCrossing } from "./invitation.js";

const [link, ...others] = process.argv.slice(2);
if (others.length || !URL.canParse(link ?? "")) {
  console.error("usage: node first-crossing.js LINK");
  process.exit(2);
}

const browser = await launch();
// A new installation's certificate is not yet trusted.
const page = await browser.newPage({ ignoreHTTPSErrors: ["localhost", "127.0.0.1"].includes(new URL(link).hostname) });
try {
  const user = await acceptInvitation(page, link);
  console.log(JSON.stringify({ user, ...(await recordCrossing(page)) }));
} catch (error) {
  const shown = await page.locator("main :is(h1, [role=alert], .verdict)").allInnerTexts();
  console.error(`${error}\nThe page says: ${shown.join("\n")}`);
  process.exitCode = 1;
} finally {
  await browser.close();
}
