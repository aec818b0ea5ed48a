// A vetted file stays subscribed, in the portal and on the command line.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";

import { expect, test } from "./harness.js";

/** @type {(days: number) => string} */
const inDays = (days) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);

test("a subscribed file reports only the hits that its batch did not", { tag: "@full" }, async ({ page, signIn, check, cluster }) => {
  /** @type {(name: string) => Promise<void>} */
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  /** @type {(name: string, dob: string) => Promise<unknown>} */
  const want = (name, dob) => cluster.cli("lookout", "create", "--name", name, "--dob", dob, "--action", "refer", "--reason", "Fraud");
  const file = join(cluster.dir, "standing-crew.csv");
  const answers = join(cluster.dir, "standing-crew.ndjson");
  await writeFile(file, "name,dob\nLeopold Quarrendon,1971-03-04\nMarisol Thistlewaite,1980-05-06\n");
  await want("Leopold Quarrendon", "1971-03-04");
  await signIn("officer");
  await page.goto("/batch");
  await page.locator("#file").setInputFiles(file);
  await press("Upload");
  await press("Start screening");
  await expect(page.getByRole("heading", { name: "Matches Leopold Quarrendon" })).toBeVisible({ timeout: 60_000 });
  const job = page.url();
  await cluster.cli("batch", "--in", file, "--out", answers);
  await want("Marisol Thistlewaite", "1980-05-06");

  const flags = ["--in", file, "--answers", answers, "--until", inDays(5), "--name", "from the command line"];
  await expect(cluster.cli("subscription", "create", ...flags, "--threshold", "0.5")).rejects.toThrow("line 1 is not what");
  const { id } = await cluster.cli("subscription", "create", ...flags);
  await page.getByLabel("Last day").fill(inDays(-2));
  await press("Subscribe");
  await expect(page.getByLabel("Last day")).toHaveAttribute("aria-invalid", "true");
  await page.getByLabel("Last day").fill(inDays(5));
  await press("Subscribe");
  await expect(page.getByRole("heading", { name: "Standing vetting" })).toBeVisible();
  await expect.poll(async () => (await page.request.get(page.url())).text(), { timeout: 60_000 }).toContain("last full check");
  await page.goto("/queues/notices");
  await page.getByRole("link", { name: "standing-crew.csv" }).click();
  await expect(page.getByRole("article")).toHaveText([/Row 3[^]*Matches\s+Marisol Thistlewaite/]);
  await check("batch-subscription");
  await press("Mark as read");
  await expect(page.getByText("No new hits")).toBeVisible();
  const later = inDays(9);
  await page.getByLabel("Last day").fill(later);
  await press("Extend");
  await expect(page.locator(".page-head")).toContainText(later);
  await page.getByText("Cancel this subscription").click();
  await press("Cancel and delete");
  await expect(page.getByRole("table", { name: "Your subscriptions" }).getByRole("link")).toHaveText(["from the command line"]);
  await check("batch-subscriptions");

  const listed = async () => (await cluster.cli("subscription", "list")).subscriptions;
  await expect.poll(listed, { timeout: 60_000 }).toMatchObject([{ id, state: "active", unread: 1 }]);
  expect(await cluster.cli("subscription", "hits", id)).toMatchObject({ row: 3, lookout: { name: "Marisol Thistlewaite" } });
  await cluster.cli("subscription", "extend", id, "--until", later);
  expect(await listed()).toMatchObject([{ until: later, hits: 1, unread: 0 }]);
  await cluster.cli("subscription", "cancel", id);
  await page.goto(job);
  await page.getByText("Delete this job").click();
  await press("Delete permanently");
  await expect(page.getByText("The job was deleted")).toBeVisible();
  await expect(page.getByRole("heading", { name: "Standing vetting" })).toHaveCount(0);
});
