// The audit log's rows and download, local times, and wording.

import { readFile } from "node:fs/promises";
import { test, expect } from "./harness.js";
import { lookout } from "./lane.js";
import { internalWording } from "./wording.js";

/** A time as a page shows it, to the second. Port 2404 is in Denver's zone. */
function shown(at, timeZone = "America/Denver") {
  const zone = new Date(at).toLocaleString("en-US", { timeZone, timeZoneName: "short" }).split(" ").pop();
  return `${new Date(at).toLocaleString("sv-SE", { timeZone })} ${zone}`;
}

test("audit rows say the result, newest first, in local time, and can be downloaded", async ({ page, signIn, check, cluster }) => {
  const main = page.locator("main");
  const rows = main.locator("tbody tr");
  const search = async (fields) => {
    for (const [name, value] of Object.entries(fields)) await main.locator(`[name=${name}]`).fill(value);
    const before = page.url();
    await main.getByRole("button", { name: "Search", exact: true }).click();
    await page.waitForURL((url) => url.href !== before);
  };
  const name = "=Orsolya <i>Tennebrook</i>";
  const open = await lookout(cluster, { name: "Orsolya Tennebrook", document: "passport:AU4410001:HUN" });
  const hidden = await lookout(cluster, { name: "Fenwick Ashgrove-Pyle", level: 4, document: "passport:AU7720002:HUN" });
  // A read by ID waits until the node has the record.
  for (const id of [open, hidden]) await cluster.cli("lookout", "get", id);
  for (const [who, document] of [[name, "AU4410001"], ["Bartholomew Quistgaard", "AU7720002"]]) {
    expect((await cluster.cli("primary", "inspect", "--lane", 7, `--name=${who}`, "--document", document)).advice).toBe("refer");
  }

  await signIn("auditor");
  await page.goto("/audit");
  await expect(page.locator("#topic option")).toHaveCount(13);
  await page.locator("#topic").selectOption({ label: "Work at lanes" });
  await search({ user: "officer" });
  await expect(rows.nth(0)).toContainText("Checked Bartholomew Quistgaard: No finding that you can see");
  await expect(rows.nth(1)).toContainText(`Checked ${name}: REFER`);
  await expect(rows.nth(0), "a hidden lookout leaves no trace in a result").not.toContainText(/REFER|Lookout match/);
  expect(await page.content()).not.toMatch(new RegExp(`Ashgrove|${hidden}`));
  await expect(main.locator("i")).toHaveCount(0);

  const time = rows.nth(1).locator("time");
  const at = await time.getAttribute("datetime");
  await expect(time).toHaveText(shown(at));
  await test.step("a filter takes the time that a row shows", async () => {
    await search({ name, until: shown(at).slice(0, 19) });
    await expect(main).toContainText("No matching events");
    await expect(main.locator(".empty")).toContainText("the whole name as it was typed");
    await search({ until: "03/04/1988" });
    await expect(main).toContainText("Before: “03/04/1988” could be two dates");
    await search({ until: "", since: shown(at).slice(0, 19) });
    await expect(rows).toHaveCount(1);
  });
  await search({ name: "" });
  await check("audit-results");

  const [file] = await Promise.all([page.waitForEvent("download"), main.getByRole("button", { name: "Download CSV" }).click()]);
  expect(file.suggestedFilename()).toMatch(/^audit-[\d-]{10}\.csv$/);
  const csv = await readFile(await file.path(), "utf8");
  expect(csv).toContain(`${shown(at)},${at},officer,`);
  expect(csv).toContain(`,Checked,'${name},REFER,`);
  expect(csv).toContain(",Checked,Bartholomew Quistgaard,No finding that you can see,");
  expect(csv).not.toMatch(new RegExp(`Ashgrove|${hidden}`));
  await page.goto(`/audit/events/${csv.match(/Audit receipt ([0-9a-f]{64})/)[1]}`);
  await expect(main).toContainText(/Read the audit log.*Downloaded as\s*CSV/s);

  await page.goBack();
  await page.getByRole("button", { name: "Switch to UTC" }).click();
  await expect(page.locator(".zone-note")).toContainText("Times are in UTC");
  await expect(main.locator(`time[datetime="${at}"]`)).toHaveText(shown(at, "UTC"));
  await expect(page.getByLabel("From (UTC)")).toBeVisible();

  await page.goto("/lane");
  await expect(main.getByRole("alert")).toContainText("Your account lacks the function “Check at the lane”");
  await check("not-allowed");
  await page.goto("/queues/late-hits");
  await expect(main).toContainText("lookouts that a port missed while it was offline");
});

test("the check of a screen finds internal wording only where it is shown as prose", async ({ page }) => {
  const raw = ["57f7b28b57f7b28b", "birth_date", "`ports`", "2027-01-15T03:15:09Z"];
  const fine = `<code>${raw}</code><p hidden>${raw}</p><details><summary>More</summary><p>${raw}</p></details>`;
  await page.setContent(`${fine}<p>GX4410932, 123456789012345, “my_column”, 2027-01-14 20:15 MST</p>`);
  expect(await internalWording(page)).toEqual([]);
  await page.setContent(raw.map((text) => `<p>${text}</p>`).join(""));
  expect(await internalWording(page)).toHaveLength(raw.length);
});
