// A supervisor works through the queues.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";

test("an edit that weakens an approved lookout waits for a supervisor, who sees before and after", async ({ page, cluster, signIn, check }) => {
  const name = "Leopold Vanterpool";
  const create = ["--name", name, "--action", "armed-and-dangerous", "--reason", "Warrant 31", "--remarks", "Call the duty agent"];
  const { id } = await cluster.cli("--as", "officer", "lookout", "create", ...create);
  await cluster.cli("--as", "supervisor", "lookout", "approve", id);
  const action = async () => (await cluster.cli("screen", "--name", name, "--freshness", "linearizable")).hits[0].action;
  const press = (within, name) => within.getByRole("button", { name, exact: true }).click();
  const weaken = async () => {
    await page.goto(`/records/lookout/${id}/edit`);
    await page.locator("[name=action]").selectOption("information-only");
    await page.locator("[name='documents[0].number']").fill("LV4400221");
    await press(page, "Save changes");
    await expect(page.locator(".usa-alert--success")).toContainText("Saved as a pending edit");
  };

  await signIn("officer");
  await weaken();
  await check("records-pending-edit");
  await expect(page.getByRole("button", { name: "Approve edit" })).toHaveCount(0);
  await press(page, "Withdraw edit");
  await expect(page.getByRole("heading", { name: "Pending edit" })).toHaveCount(0);
  await weaken();
  expect(await action()).toBe("armed-and-dangerous");

  await signIn("supervisor");
  await page.goto("/queues/approvals");
  const card = page.getByRole("article").filter({ hasText: name });
  await expect(card).toContainText("Call the duty agent");
  await expect(card.getByRole("table", { name: "wait for approval" })).toContainText(/Armed and dangerous.*Information only/s);
  await expect(card.getByRole("table", { name: "Additions in force" })).toContainText("LV4400221");
  await check("queues-pending-edit");
  await press(card, "Approve edit");
  await expect(page.locator(".usa-alert--success")).toContainText("The edit is approved");
  expect(await action()).toBe("information-only");
});

test("a supervisor works through the queues", async ({ page, cluster, signIn, check }) => {
  const open = (name) => page.getByRole("navigation", { name: "Queues" }).getByRole("link", { name }).click();
  const press = (within, name) => within.getByRole("button", { name, exact: true }).click();
  const confirmed = (text) => expect(page.locator(".usa-alert--success")).toContainText(text);
  /** Other specs fill the queues too, so the item may be on a later page. */
  const item = async (hasText) => {
    const found = page.getByRole("article").filter({ hasText });
    await page.waitForLoadState();
    while (!(await found.count())) await page.goto(await page.getByRole("link", { name: "Next page" }).getAttribute("href"));
    return found;
  };
  const [name, own] = ["Philippa Grimsditch", "Cornelius Haverbrook"];
  const [id, ownId] = await Promise.all([lookout(cluster, { name, nationality: "GBR" }), lookout(cluster, { name: own, as: "supervisor" })]);
  await signIn("supervisor");

  await test.step("approve and recertify, but not one's own", async () => {
    await page.goto("/queues");
    await expect(await item(own)).toContainText("another supervisor must approve it");
    await open("Approvals");
    await press(await item(name), "Take off primary");
    await expect(page.getByRole("alert")).toContainText("Reason: is needed");
    await check("queues-approvals");
    await press(await item(name), "Approve");
    await confirmed("approved");
    await open("Expiring");
    await page.getByRole("link", { name: "A year" }).click();
    await press(await item(name), "Recertify");
    await confirmed("recertified");
    await check("queues-expiring");
  });

  await test.step("end an override that was used at a lane", async () => {
    const namesake = ["--name", name, "--dob", "1985-06-07"];
    const expires = `${new Date().getFullYear() + 1}-06-30`;
    const terms = [...namesake, "--reason", "Another woman, compared by photograph", "--expires", expires];
    const waiting = await cluster.cli("--as", "officer", "override", "record", id, ...terms);
    await cluster.cli("--as", "supervisor", "override", "approve", id, waiting.id);
    await cluster.cli("primary", "inspect", "--lane", 4, ...namesake);
    await open("Overrides");
    await check("queues-overrides");
    await page.getByRole("row", { name }).getByRole("link", { name: "Review" }).click();
    await check("queues-override");
    await press(page, "End override");
    await expect(page.getByRole("heading", { name: "Override for" })).toContainText("Ended");
  });

  await test.step("read the notice of a removal request, and complete it", async () => {
    await cluster.cli("--as", "officer", "lookout", "remove", ownId, "--reason", "Entered twice");
    await open("Notices");
    await check("queues-notices");
    await press(page.getByRole("row", { name: own }), "Mark as read");
    await confirmed("Marked as read");
    await expect(page.getByRole("row", { name: own })).toHaveCount(0);
    await open("Removals");
    await (await item(own)).getByLabel("Your reason").fill("Duplicate confirmed");
    await check("queues-removals");
    await press(await item(own), "Remove");
    await confirmed("is removed");
  });

  await test.step("approve a held import", async () => {
    const [source, file] = ["queue-warrants", join(cluster.dir, "queue-warrants.csv")];
    const load = (...rows) => {
      writeFileSync(file, `id,name,action,reason\n${rows.map((row) => `${row},refer,Warrant\n`).join("")}`);
      return cluster.cli("import", "--source", source, "--yes", file);
    };
    await load("1,Barnaby Quenneville", "2,Hesper Lockridge");
    await cluster.cli("source", "limit", source, 10);
    await expect(load("1,Barnaby Quenneville")).rejects.toMatchObject({ code: 7 });
    await open("Held imports");
    await expect(await item(source)).toContainText("1 of 2 entries");
    await check("queues-imports");
    await press(await item(source), "Approve");
    await confirmed("approved");
    await load("1,Barnaby Quenneville");
  });

  await test.step("authorise the port to work offline", async () => {
    await open("Late hits");
    await check("queues-late-hits");
    await page.getByLabel("Authorise port").selectOption("72 hours");
    await press(page, "Authorise");
    await page.getByRole("main").getByRole("button", { name: "Sign" }).click();
    await confirmed("may work offline until");
    await page.getByText("End the authorisation").click();
    await press(page, "Withdraw");
    await confirmed("no longer");
  });
});
