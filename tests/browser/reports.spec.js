// A supervisor reads, saves and prints a management report.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "./harness.js";

test("a supervisor reads, saves and prints a management report", async ({ page, cluster, signIn, check }) => {
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  const total = page.locator(".figures__total td");
  const download = async (name) => {
    const [file] = await Promise.all([page.waitForEvent("download"), press(name)]);
    return readFileSync(await file.path());
  };
  // No other spec has crossings in that month.
  const rows = Array.from({ length: 60 }, (_, n) => {
    const at = `2019-06-${10 + Math.floor(Math.sqrt(n * 5))}T12:00:00Z`;
    return `r${n},${at},${n % 3 ? "0401" : "0101"},1,${n % 10 ? "admitted" : "referred"},Odile Marchbanks`;
  });
  const history = join(cluster.dir, "report-history.csv");
  writeFileSync(history, ["ref,at,port,lane,disposition,name", ...rows].join("\n"));
  await cluster.cli("crossing", "load", "--source", "report-history", history);

  await signIn("supervisor");
  await page.goto("/reports");
  await check("reports");
  const reports = await page.locator("a.tile").evaluateAll((links) => links.map((link) => link.href));
  expect(reports).toHaveLength(8);
  for (const url of reports) expect((await page.goto(url)).status(), url).toBe(200);
  await expect(page.getByRole("status")).toContainText("lacks the function “Handle redress”");

  await page.goto("/reports/traffic");
  await page.getByLabel("Last day").fill("2019-06-30");
  await press("Show");
  await expect(page.getByRole("alert")).toContainText("First day: is after the last day");
  await page.getByLabel("First day").fill("2019-06-01");
  await press("Show");
  await expect(total).toHaveText(["60", "60", "0", "6", "10.0", "0"]);
  await expect(page.locator(".chart--trend").first().locator(".chart__bar")).toHaveCount(30);
  await check("reports-trend");
  await page.getByRole("link", { name: "By port" }).click();
  const [crossings, share] = [page.locator(".chart").first(), page.locator(".chart").last()];
  await expect(crossings).toContainText("Highest: Boston (0401) with 40.");
  await expect(crossings.locator(".chart__bar")).toHaveCount(2);
  await expect(share.locator(".chart__bar").first()).toHaveAttribute("width", "10.00%");
  await check("reports-by-port");

  const table = "0101,Portland,20,20,0,2,10,0,\n0401,Boston,40,40,0,4,10,0,\nTotal,,60,60,0,6,10,0,";
  expect(String(await download("Download CSV"))).toContain(table);
  expect((await download("Download for Excel")).includes("xl/worksheets/sheet1.xml")).toBe(true);
  const saved = join(cluster.dir, "traffic.csv");
  const shown = await cluster.cli("report", "traffic", "--last-day", "2019-06-30", "--out", saved);
  expect(shown.rows[1]).toMatchObject({ key: "0401", crossings: 40, referred_percent: 10 });
  expect(readFileSync(saved, "utf8")).toContain(table);
  await expect(cluster.cli("--as", "records-2", "report", "traffic")).rejects.toThrow(/R11/);

  await page.getByRole("link", { name: "By day" }).click();
  await expect(page.locator(".chart--trend")).toHaveCount(2);
  await page.getByLabel("Port", { exact: true }).fill("0401");
  await press("Show");
  await expect(page.locator(".figures tbody tr")).toHaveCount(31);
  await expect(total.first()).toHaveText("40");
  await press("Print");
  await expect(page.locator(".marking--top")).toContainText("Access level 1 · Owned by CBP");
  await check("reports-print");
  await page.emulateMedia({ media: "print" });
  await expect(total.first()).toHaveText("40");
  await expect(page.locator(".chart svg").first()).toBeVisible();
});
