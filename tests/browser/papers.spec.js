// What a traveller or requester is given on paper, and hourly trends that open their cases.

import { day, desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";

const MARKUP = "<b>bold</b>";

test("an I-94 slip and a custody receipt hold nothing internal", async ({ page, cluster, signIn, check }) => {
  const { press } = desk(page);
  const sheet = page.locator(".handout");
  const holder = ["--name", "Thessaly Okonjobe", "--dob", "1988-04-02", "--document", "PQ4410927:SWE"];
  const until = day(60);
  const stay = await cluster.cli("i94", "create", ...holder, "--arrived", day(-2), "--class", "B2", "--admit-until", until);
  const seizure = await cluster.cli("seizure", "create", ...holder, "--statute", "19 U.S.C. 1497", "--method", "Informant",
    "--item", `${MARKUP} watches,kind=merchandise,quantity=12`);

  await signIn("officer");
  await page.goto(`/cases/${stay.id}`);
  await press("Print traveller’s slip");
  for (const text of ["Thessaly Okonjobe", "PQ4410927 (SWE)", "Port of Fabens, TX", `on or before ${until}`]) await expect(sheet).toContainText(text);
  await expect(sheet).not.toContainText(new RegExp(`official use|receipt|Level|${stay.id}`));
  await check("papers-slip");

  await page.goto(`/cases/${seizure.id}`);
  await press("Print custody receipt");
  await expect(sheet.getByRole("row").last()).toContainText(`${MARKUP} watches`);
  await expect(sheet).not.toContainText(new RegExp(`Informant|officer|official use|${seizure.id}`));
  await expect(sheet).toContainText("at the port of Fabens, TX");
  await check("papers-receipt");
  await page.emulateMedia({ media: "print" });
  await expect(sheet).toBeVisible();
});

test("an access request gathers its records, and an hour opens its inspections", async ({ page, cluster, signIn, check }) => {
  const { main, field, follow, press, row, save, step } = desk(page);
  const name = "Perpetua Valdismarr";
  const person = ["--name", name, "--dob", "1979-11-23", "--document", "PQ7731046:SWE"];
  await refer(cluster, ...person);
  const admission = ["i94", "create", "--class", "F1", "--name", name, "--dob", "1979-11-23"];
  await cluster.cli(...admission, "--arrived", "2021-01-05", "--document", "PQ7731046:SWE");
  await cluster.cli(...admission, "--arrived", "2022-02-06", "--document", "ZZ9990001:SWE");
  await cluster.cli(...admission, "--arrived", "2023-03-07", "--document", "PQ7731046:SWE", "--level", "4");
  await lookout(cluster, { name, dob: "1979-11-23", reason: "Wanted for fraud" });
  const request = await cluster.cli("redress", "open", ...person, "--request", "access", "--route", "foia", "--statement", "All my records");

  await signIn("redress");
  await page.goto(`/cases/${request.id}`);
  await step("Decide", { Outcome: ["granted"], Explanation: "A copy is enclosed." });
  await follow("Documents");
  const buffer = await page.locator(".masthead__brand img").screenshot({ caret: "initial" });
  await field("File").setInputFiles({ name: "scan.png", mimeType: "image/png", buffer });
  await save("Attach", { Caption: MARKUP });
  await expect(main.locator("figcaption")).toContainText(MARKUP);
  await check("papers-documents");

  await follow("Gathered records");
  await expect(main.getByRole("checkbox")).toHaveCount(3);
  await expect(main).not.toContainText(/2023-03-07|fraud/);
  await row("2021-01-05").getByRole("checkbox").check();
  await field("Reason").fill(MARKUP);
  await press("Record decision");
  await expect(main.getByRole("alert")).toContainText("Exemption");
  await save("Record decision", { Exemption: ["b7a"] });
  await expect(row("2021-01-05")).toContainText(`552(b)(7)(A): ${MARKUP}`);
  await check("papers-review");
  await row("ZZ9990001").getByRole("button", { name: "Someone else" }).click();
  await expect(row("2022-02-06")).toContainText("Someone else’s");
  await save("Release");

  await press("Print the requester’s copy");
  const sheet = page.locator(".handout");
  await expect(sheet.locator("tbody tr")).toHaveText([/Fabens, TX.*Inbound by land/s]);
  await expect(sheet).toContainText(/neither confirm nor deny.*Send your appeal to:/s);
  await expect(sheet).not.toContainText(/2021-01-05|2022-02-06|2023-03-07|ZZ9990001|referred|withheld|fraud|bold/i);
  await expect(sheet).toContainText("no such records");
  await expect(main).not.toContainText(/continued|next part/i);
  await check("papers-bundle");

  await signIn("supervisor");
  await page.goto("/reports/referrals");
  await follow("By hour");
  await expect(main.getByRole("heading", { level: 2 })).toContainText(/Fabens.*local time/);
  await check("papers-hours");
  await page.locator(".chart--trend").first().locator("a").last().click();
  await expect(row(name)).toContainText("Waiting");
  await check("papers-cases");
  await page.goto("/reports/traffic?by=lane");
  await check("papers-lanes");
  await follow("Lane 7");
  await expect(row(name)).toBeVisible();
});
