// Two records officers take old crossings through a hold, a purge, a shorter term and a release.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, expect } from "./harness.js";

test("a purge deletes what is due, and a held record only after two people release it @full", async ({ page, signIn, check, cluster }) => {
  const main = page.locator("main");
  const press = (name) => main.getByRole("button", { name, exact: true }).click();
  const link = (name) => main.getByRole("link", { name, exact: true });
  const follow = (name) => link(name).first().click();
  const shows = (text) => expect(main).toContainText(text);
  const row = (text) => main.getByRole("row").filter({ hasText: text });
  async function send(button, fields = {}) {
    for (const [name, value] of Object.entries({ reason: "Yearly review", ...fields })) await main.locator(`[name=${name}]`).fill(value);
    await press(button);
  }
  async function sign(button, fields) {
    await send(button, fields);
    await press("Sign and submit");
  }
  const soon = (text) =>
    expect(async () => {
      await page.reload();
      expect(await main.innerText()).toContain(text);
    }).toPass({ intervals: [500] });
  const preview = (on) => page.goto(`/retention/purge?class=crossing-resident&on=${on}`);
  const stored = async () =>
    (await cluster.cli("crossing", "list", "--document", "RT1990001")).crossings.map((it) => it.at.slice(0, 10));

  const file = join(cluster.dir, "old-crossings.csv");
  const rows = ["USC", "USC", "B2"].map((code, at) => `${at},1990-03-0${at + 1}T12:00:00Z,2404,1,admitted,Odile Varnhagen,RT1990001,${code}\n`);
  writeFileSync(file, `ref,at,port,lane,disposition,name,document,class_of_admission\n${rows.join("")}`);
  await cluster.cli("crossing", "load", "--source", "retention-journey", file);

  await signIn("records");
  await preview("2005-03-01");
  await shows("0 records due");
  await preview("2005-12-31");
  await shows("2 records due");
  await follow("Crossings of citizens and residents");
  await check("retention-records");
  await row("2005-03-02").getByRole("link", { name: "Place a hold" }).click();
  await send("Place hold", { matter: "two words" });
  await expect(main.locator("[name=matter]")).toHaveAttribute("aria-invalid", "true");
  await check("retention-hold");
  await send("Place hold", { matter: "05-cv-1990" });
  await follow("Request release");
  await send("Request release");
  await shows("Release requested by records");
  await expect(link("Confirm release")).toHaveCount(0);
  await check("retention-holds");

  await preview("2005-12-31");
  await expect(row("Crossings of citizens").getByRole("cell")).toHaveText(["1", "1", "0", "0", "0"]);
  await check("retention-purge");
  await sign("Purge due records");
  await soon("Complete");
  await expect(row("Crossings of citizens").getByRole("cell")).toHaveText("1");
  await check("retention-certificate");
  expect(await stored()).toEqual(["1990-03-03", "1990-03-01"]);

  await follow("Schedule");
  await row("Subject records").getByRole("link").click();
  await check("retention-term");
  await sign("Change term", { years: "74" });
  await shows("A shorter term awaits approval");
  await expect(row("Subject records")).toContainText("75 years");
  await check("retention-schedule");
  await follow("Keys");
  await follow("Request destruction");
  await check("retention-key");
  await sign("Request destruction");
  await check("retention-keys");

  await signIn("records-2");
  await page.goto("/retention");
  await follow("Approve");
  await sign("Approve term");
  await expect(row("Subject records")).toContainText("74 years");
  await follow("Keys");
  await follow("Approve destruction");
  await sign("Approve destruction");
  await soon("Destroyed");
  expect(await stored()).toEqual(["1990-03-03", "1990-03-01"]);

  await page.goto("/retention/holds?matter=05-cv-1990");
  await follow("Confirm release");
  await send("Confirm release");
  await shows("No legal holds");
  await preview("2005-12-31");
  await sign("Purge due records");
  await soon("Complete");
  expect(await stored()).toEqual(["1990-03-03"]);
  await follow("Certificates");
  await expect(row("Complete")).toHaveCount(2);
  await check("retention-certificates");
});
