// Two managers declare an interface, widen a running one, and resolve its dead letters through a real gateway.

import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test as base, expect, startPlayground } from "./harness.js";

const test = base.extend({
  site: [
    async ({}, use) => {
      const site = await startPlayground(["--nodes", "1", "--gateway"]);
      await use(site);
      await site.stop();
    },
    { timeout: 180_000 },
  ],
  baseURL: ({ site }, use) => use(site.ready.portal),
});

test("an interface is declared, changed by two people, and its dead letters are resolved @full", async ({ page, signIn, check, site }) => {
  test.slow();
  const main = page.locator("main");
  const button = (name) => main.getByRole("button", { name, exact: true });
  const press = (name) => button(name).click();
  const follow = (name) => main.getByRole("link", { name }).first().click();
  const shows = (text) => expect(main).toContainText(text);
  const row = (text) => main.getByRole("row").filter({ hasText: text });
  async function sign(name) {
    await press(name);
    await press("Sign and submit");
  }
  const soon = (text) =>
    expect(async () => {
      await page.reload();
      expect(await main.innerText()).toContain(text);
    }).toPass({ intervals: [500] });

  const subject = { subject: "person", names: [{ kind: "primary", full: "Odile Varnhagen" }] };
  const items = [{ type: "screening", reference: "S1", data: subject }, { "<b>colour</b>": "red" }];
  writeFileSync(join(site.dir, "items.json"), JSON.stringify(items));
  renameSync(join(site.dir, "items.json"), join(site.ready.gateway.feed, "in", "items.json"));

  await signIn("custodian");
  await page.goto("/interfaces/catalogue");
  await expect(row("arinc")).toContainText("Its own boarding results");
  await check("interfaces-catalogue");
  await follow("Declare dea-plates");
  await main.getByLabel("State").selectOption("true");
  await press("Save");
  await shows("Agreement: is needed to enable the interface");
  await check("interfaces-form");
  await main.getByLabel("State").selectOption("false");
  await sign("Save");
  await expect(row("Fields sent")).toContainText("at, direction, plate, port");
  await expect(row("We send")).toContainText("Primary");

  await follow("Interfaces");
  await soon("2 to resolve");
  await expect(row("dea-plates")).toContainText("Disabled");
  await check("interfaces-list");
  await follow("sample-feed");
  await follow("Edit");
  await main.locator("label[for=inbound-screening]").click();
  await sign("Save");
  await shows("A second person must approve");
  await expect(button("Approve")).toHaveCount(0);

  await page.context().clearCookies();
  await signIn("registrar");
  await page.goto("/interfaces/declared/sample-feed");
  await expect(row("Changed")).toContainText("Lookout, Screening");
  await check("interfaces-proposal");
  await sign("Approve");
  await follow("Dead letters (2)");
  await check("interfaces-dead-letters");
  await follow("row 2: <b>colour</b>: is not a field");
  await shows("The content is withheld");
  await check("interfaces-dead-letter");
  await follow("Dead letters");
  await row("colour").locator("label").click();
  await press("Discard");
  await expect(main.getByRole("alert")).toContainText("Reason");
  await main.getByLabel("Reason").fill("The partner sends it again");
  await press("Discard");
  await shows("1 discarded");
  await main.getByText("All dead letters").click();
  await press("Replay");
  await shows("1 marked for replay");
  await soon("No dead letters");

  await follow("sample-feed");
  await main.locator("summary").click();
  await press("Disable now");
  await expect(main.locator("h1")).toContainText("Disabled");
});
