// An analyst vets files of travellers and imports lists.

import { execFileSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { expect, test } from "./harness.js";

/** @typedef {import("@playwright/test").Page} Page */

/** @type {(page: Page, name: string) => Promise<void>} */
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

/** @type {(page: Page, name: string, lines: string[]) => Promise<void>} */
const choose = (page, name, lines) =>
  page.locator("#file").setInputFiles({ name, mimeType: "text/csv", buffer: Buffer.from(`${lines.join("\n")}\n`) });

/** @type {(page: Page, button: string) => Promise<Buffer>} */
const download = async (page, button) => {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, button)]);
  return readFile(await file.path());
};

test("a job and its decisions survive a reload and a restart of the portal", async ({ page, signIn, check, cluster }) => {
  const list = join(cluster.dir, "batch-wanted.csv");
  await writeFile(list, "ref,name,dob,action,reason\n1,Casimir Oddlethorpe,1971-03-04,refer,Fraud\n2,Dorothea Plinkhurst,1980-05-06,refer,Smuggling\n");
  await cluster.cli("import", "--source", "batch-wanted", list);
  await signIn("officer");
  let portal = await cluster.portal();
  await page.goto(`${portal.url}/batch`);
  await choose(page, "ferry.csv", [
    "Name,Name,Date of birth,Passport No,Seat",
    "Agency,Casimir Oddlethorpe,04/03/1971,,=1+1",
    "Agency,Dorothea Plinkhurst,06/05/1980,,<img src=x>",
    "Agency,Hesper Brackwater,01/02/1990,1.23457E+11,4C",
    ...Array.from({ length: 100 }, (_, n) => `Agency,,,QZ${7_310_001 + 7 * n},`),
  ]);
  await press(page, "Upload");
  await expect(page.getByRole("alert")).toContainText("columns 1 and 2 are both read as name");
  await page.getByLabel("Read Name as").first().selectOption("ignore");
  await page.getByLabel("Date order").selectOption("dmy");
  await press(page, "Check again");
  await expect(page.getByText("Ignored")).toBeVisible();
  await check("batch-columns");

  let steps = 0;
  await page.route("**/step", (route) => (steps++ === 0 ? route.continue() : route.abort()));
  await press(page, "Start screening");
  await expect(page.getByText("Screening is interrupted")).toBeVisible({ timeout: 60_000 });
  await page.reload();
  await expect(page.getByText("100 of 103 rows screened")).toBeVisible();
  await check("batch-progress");
  expect(await (await page.request.get(`${portal.url}/batch`)).text()).toContain("Unfinished: 97%");
  const partial = String(await download(page, "Download the incomplete report"));
  expect(partial.match(/,not checked,.*has not screened this row/g)).toHaveLength(3);

  const job = new URL(page.url()).pathname;
  await portal.stop();
  portal = await cluster.portal();
  await page.unroute("**/step");
  await page.goto(portal.url + job);
  await expect(page.getByRole("link", { name: "2 To review" })).toBeVisible();
  await expect(page.locator("#row-2")).toContainText("<img src=x>");
  await expect(page.locator("#row-1")).not.toContainText("Not identical");
  await check("batch-review");

  /** @type {(tab: Page, row: number, name: string, note: string) => Promise<void>} */
  const decide = async (tab, row, name, note) => {
    await tab.locator(`#row-${row}`).getByLabel("Note").fill(note);
    await Promise.all([tab.waitForEvent("load"), tab.locator(`#row-${row}`).getByRole("button", { name }).click()]);
  };
  const other = await page.context().newPage();
  await other.goto(portal.url + job);
  await decide(page, 1, "Confirm match", "Same <b>photograph</b>");
  await decide(other, 1, "False match", "From an old tab");
  await expect(other.getByRole("alert")).toContainText("decided in another tab");
  await expect(other.locator("#row-1").getByLabel("Note")).toHaveValue("From an old tab");
  await other.close();
  await decide(page, 2, "False match", "");
  await expect(page.getByRole("alert")).toContainText("say why");
  await decide(page, 2, "False match", "Another birthplace");
  await expect(page.getByText("No match is waiting")).toBeVisible();
  await portal.stop();

  await page.goto(`${job}?show=all`);
  await expect(page.locator("#row-1 .lines")).toHaveText("Same <b>photograph</b>");
  await expect(page.locator("#row-3")).toContainText("Not fully checked");
  await check("batch-decided");
  await page.getByRole("link", { name: "Next page" }).click();
  await expect(page.locator("article").first()).toHaveId("row-21");
  const report = String(await download(page, "Download CSV"));
  expect(report).toMatch(/,'=1\+1,hit,Casimir Oddlethorpe,.*,confirmed,.*Same <b>photograph/);
  expect(report).toMatch(/,hit,Dorothea Plinkhurst,.*,false match,.*Another birthplace/);
  expect(report).toContain(",4C,not checked,");
  expect(report.match(/,clear,/g)).toHaveLength(100);
  expect(String((await download(page, "Download for Excel")).subarray(0, 2))).toBe("PK");
  const events = async () => JSON.stringify(await cluster.cli("audit", "search", "--kind", "download", "--as", "auditor"));
  await expect.poll(events).toContain(job.replace("/batch/", "job "));

  await press(page, "Screen this file again");
  await expect(page.getByLabel("Date order")).toHaveValue("dmy");
  await page.goto("/batch");
  await check("batch-jobs");
  await page.getByRole("row", { name: "ferry.csv 103" }).getByText("Delete", { exact: true }).click();
  await press(page, "Delete permanently");
  await expect(page.getByText("The job was deleted")).toBeVisible();
  expect((await page.goto(job))?.status()).toBe(404);

  const namesakes = join(cluster.dir, "batch-namesakes.csv");
  await writeFile(namesakes, "ref,name,dob,reason\n1,Evander Quillfeather,1961-03-04,Fraud\n2,Evander Quillfeather,1975-08-09,Theft\n");
  await cluster.cli("import", "--source", "batch-namesakes", namesakes);
  /** @type {(ids: string[]) => Promise<void>} */
  const screen = async (ids) => {
    await page.goto("/batch");
    await choose(page, "customers.csv", ["Customer ID,Name", ...ids.map((id) => `${id},Evander Quillfeather`)]);
    await press(page, "Upload");
    await press(page, "Start screening");
    await expect(page.getByRole("link", { name: "1 To review" })).toBeVisible({ timeout: 60_000 });
  };
  await screen(["C-17"]);
  await expect(page.locator("#row-1")).toContainText("1975-08-09");
  await page.getByLabel("Why is this none of them?").fill("Born in 1990");
  await press(page, "Clear all open matches");
  await expect(page.getByText("No match is waiting")).toBeVisible();
  await screen(["C-18", "C-17"]);
  await page.goto(`${new URL(page.url()).pathname}?show=all`);
  await expect(page.locator("#row-1")).not.toContainText("Cleared earlier");
  await expect(page.locator("#row-2").getByText("Cleared earlier by officer")).toHaveCount(2);
  await check("batch-cleared-earlier");
  await page.locator("#row-2").getByText("Change the decision").first().click();
  await page.locator("#row-2").getByRole("button", { name: "Withdraw" }).first().click();
  await expect(page.getByRole("link", { name: "2 To review" })).toBeVisible();
});

test("a file beyond the limits is refused", async ({ page, signIn }) => {
  await signIn("officer");
  await page.goto("/batch");
  const huge = join(test.info().outputPath(), "huge.csv");
  await writeFile(huge, Buffer.alloc(10_100_001, "x"));
  await page.locator("#file").setInputFiles(huge);
  await expect(page.getByRole("alert")).toContainText("portcullis batch");
  await page.locator("main form").first().evaluate((form) => form.setAttribute("novalidate", ""));
  await press(page, "Upload");
  await expect(page.getByRole("heading", { name: "Too large" })).toBeVisible();

  const bomb = join(test.info().outputPath(), "bomb.xlsx");
  const pack = "import sys, zipfile\nwith zipfile.ZipFile(sys.argv[1], 'w', 8) as z: z.writestr('xl/sheet.xml', bytes(65 << 20))";
  execFileSync("python3", ["-c", pack, bomb]);
  await page.goto("/batch");
  await page.locator("#file").setInputFiles(bomb);
  await press(page, "Upload");
  await expect(page.getByRole("alert")).toContainText("64 MiB");

  await page.goto("/batch");
  await choose(page, "long.csv", ["name", ...Array(10_001).fill("Al Bo")]);
  await press(page, "Upload");
  await expect(page.getByRole("alert")).toContainText("portcullis batch");
  await expect(page.getByRole("button", { name: "Start screening" })).toHaveCount(0);
});

test("a list is previewed, imported, held and undone @full", async ({ page, signIn, check, cluster }) => {
  const rows = ["a1,Lambert Fossgrave,1960-01-20,refer,Fraud", "a2,Marisol Venncroft,1975-07-21,refer,Theft"];
  const [figures, source] = [page.locator(".figures"), page.getByRole("row", { name: "batch-local" })];
  await signIn("officer");
  await page.goto("/lists/import");
  await choose(page, "local.csv", ["ref,name,dob,action,Why", ...rows, "a3,Ansel Drummock,1975-13-40,refer,Theft"]);
  await expect(page.getByLabel("Read Why as")).toContainText("Remarks (detected)");
  await check("lists-columns");
  await page.getByLabel("Read Why as").selectOption("reason");
  await page.getByLabel("Source name").fill("batch-local");
  await press(page, "Preview the change");
  await expect(figures).toContainText("2 To add");
  await expect(page.getByRole("table", { name: "Rejected rows" })).toContainText("a3");
  await check("lists-preview");
  expect(JSON.stringify(await cluster.cli("source", "list"))).not.toContain("batch-local");

  await page.getByText("Format and settings").click();
  await page.getByText("Remove entries that the file lacks").click();
  await press(page, "Import");
  await expect(page.getByText("check this new preview")).toBeVisible();
  await press(page, "Import");
  await expect(figures).toContainText("2 Added");

  await cluster.cli("source", "limit", "batch-local", "10", "--as", "supervisor");
  await page.goto("/lists");
  await source.getByRole("link", { name: "Update" }).click();
  await page.waitForURL("**/lists/import?*");
  await choose(page, "shorter.csv", ["ref,name,dob,action,reason", ...rows.slice(1)]);
  await press(page, "Preview the change");
  await expect(figures).toContainText("1 To remove");
  await press(page, "Request approval");
  await expect(page.getByText("The import is held")).toBeVisible();
  expect(await (await page.request.get("/lists")).text()).toContain("A change to batch-local is held");
  expect(await (await page.request.get("/")).text()).toMatch(/Lists that need attention[^]*batch-local/);
  await cluster.cli("source", "approve", "batch-local", "--as", "supervisor");
  await press(page, "Preview the change");
  await press(page, "Import this large change");
  await expect(figures).toContainText("1 Removed");
  await check("lists-imported");

  await page.goto("/lists");
  await source.getByRole("link", { name: "Undo" }).click();
  await expect(figures).toContainText("1 To restore");
  await check("lists-undo");
  await press(page, "Undo the import");
  await expect(source.getByRole("cell").first()).toHaveText("2");
  await check("lists-sources");
});
