// Two people bring a root into the trust store, and one distrusts it.

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "./harness.js";

test("a root is previewed, imported, approved by a second person and distrusted", async ({ page, signIn, check, cluster }) => {
  const main = page.locator("main");
  const press = (name) => main.getByRole("button", { name, exact: true }).click();
  const specimens = join(cluster.dir, "trust-specimens");
  await cluster.cli("generate", "passports", "--out", specimens);
  const file = (name) => ({ name, mimeType: "application/octet-stream", buffer: readFileSync(join(specimens, "trust", name)) });
  const fingerprint = new X509Certificate(file("csca.cer").buffer).fingerprint256.replaceAll(":", "").toLowerCase();
  const row = main.getByRole("row").filter({ hasText: fingerprint });

  await signIn("registrar");
  await page.goto("/trust/import");
  await check("trust-import");
  const junk = { name: "<b>notes.txt", mimeType: "text/plain", buffer: Buffer.from("no certificate") };
  await main.getByLabel("Files").setInputFiles([file("csca.cer"), file("csca.crl"), junk]);
  await press("Preview");
  await expect(main.locator("#needs-approval")).toContainText(fingerprint);
  await expect(main.locator("#new")).toContainText("Revocation list");
  await expect(main).toContainText("<b>notes.txt: 0 read, 1 unreadable");
  await check("trust-preview");
  await press("Import");
  await main.getByText("I have compared the fingerprints").click();
  await press("Propose these roots");
  await expect(main.locator("#statement")).toContainText(fingerprint);
  await press("Sign and submit");
  await expect(main).toContainText("Still needed");
  await expect(main.getByRole("button", { name: "Approve", exact: true })).toHaveCount(0);
  const proposal = page.url();
  await page.goto("/trust/items?state=SE");
  await expect(row).toContainText("Not approved");

  await signIn("custodian");
  await page.goto(proposal);
  await check("trust-approval");
  await main.getByText("I have compared the fingerprints").click();
  await press("Approve");
  await press("Sign and submit");
  await expect(page.getByText("has taken effect")).toBeVisible();
  await page.goto("/trust");
  await expect(main.getByRole("row").filter({ has: page.getByRole("link", { name: "SE", exact: true }) })).toContainText("Current");
  await check("trust-states");
  await main.getByRole("link", { name: "SE", exact: true }).click();
  await expect(row).toContainText("By registrar and custodian");

  await row.getByText("Distrust", { exact: true }).click();
  await row.getByLabel("Reason").fill("Key compromised");
  await row.getByRole("button", { name: "Distrust certificate" }).click();
  await expect(row).toContainText("Distrusted");
  await expect(row).toContainText("Key compromised");
  await check("trust-items");
});
