// Correcting a party at the lane, and input that survives another page, another form and the lock.

import { desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { enter, inspect, lookout, passport, verdict } from "./lane.js";

const MARKUP = "Odile <b>Farrowgate</b>";

const button = (page, name) => page.getByRole("button", { name, exact: true });
/** Whether closing the tab would ask first. */
const asks = (page) => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
const storage = (page) => page.evaluate(() => JSON.stringify({ ...sessionStorage, ...localStorage }));

test("a party is corrected in its rows, and no edit leaves a verdict standing", async ({ page, cluster, signIn, check }) => {
  const [bar, rows] = [page.locator(".lane-bar"), page.locator("#roster li")];
  const nameOf = (place) => rows.nth(place).getByLabel("Name", { exact: true });
  const [hidden] = await Promise.all([
    lookout(cluster, { as: "supervisor", name: "Petronella Askvik", dob: "1985-01-02", level: 4, reason: "Operation Curlew" }),
    lookout(cluster, { name: "Ingvar Sollentorp", dob: "1988-04-03", action: "armed-and-dangerous" }),
  ]);
  await signIn("officer");
  await page.goto("/lane");

  await test.step("a plate alone asks for the driver", async () => {
    await enter(page, "plate TX:LNR7710");
    await expect(verdict(page)).toHaveText("ADD DRIVER");
    await check("lane-driver");
    await page.keyboard.press("F4");
    await expect(page.getByLabel("Name", { exact: true })).toBeFocused();
    await page.keyboard.insertText(MARKUP);
    await page.getByLabel("Date of birth").focus();
    await enter(page, "14 Mar 1988");
    await expect(verdict(page)).toHaveText("GO");
    await expect(rows).toContainText([/Odile <b>Farrowgate<\/b>\s+1988-03-14/, "TX:LNR7710"]);
    await page.getByLabel("Class of admission").selectOption("B2");
  });

  await test.step("a date that could be two is chosen, not guessed", async () => {
    await page.getByLabel("Scan documents").focus();
    await enter(page, "Ingvar Sollentorp; 03/04/1988");
    await expect(bar).toContainText("could be two dates");
    await expect(page.locator("#result")).toContainText(/The date of birth of traveller \d is unclear\./);
    await expect(page.locator(".verdict--go, .decision")).toHaveCount(0);
    await check("lane-date");
    await button(page, "3 April 1988").click();
    await expect(page.getByLabel("Class of admission of Odile")).toHaveValue("B2");
    await expect(verdict(page)).toHaveText("REFER");
    await expect(rows.nth(1)).toContainText("1988-04-03");
  });

  await test.step("on a tablet the decisions are in view and large enough", async () => {
    for (const [width, height] of [[1180, 820], [820, 1180]]) {
      await page.setViewportSize({ width, height });
      for (const name of ["Admit", "Withdrawn"]) await expect(button(page, name)).toBeInViewport({ ratio: 1 });
      for (const name of ["Refer", "Edit traveller 1"]) expect((await button(page, name).boundingBox()).height).toBeGreaterThanOrEqual(44);
      const [scan, typed] = await Promise.all([".entry__scan", ".entry__typed"].map((it) => page.locator(it).boundingBox()));
      expect(typed.x >= scan.x + scan.width || typed.y >= scan.y + scan.height, "the fields do not cover the scan box").toBe(true);
    }
    await check("lane-tablet");
    await page.setViewportSize({ width: 1180, height: 820 });
  });

  await test.step("an edit voids the verdict, and Escape undoes it", async () => {
    const ownDecision = page.locator("[name=decision-1]");
    await page.getByText("Decide differently").click();
    await ownDecision.selectOption("admit");
    await button(page, "Edit traveller 2").click();
    await nameOf(1).fill("Somebody Else");
    await expect(verdict(page)).toHaveText("CHANGED");
    await page.keyboard.press("F4");
    await check("lane-edit");
    await expect(page.locator("#outcome")).toBeEmpty();
    await nameOf(1).press("Escape");
    await expect(verdict(page)).toHaveText("REFER");
    await expect(ownDecision).toHaveValue("");
    await button(page, "Edit traveller 2").click();
    await button(page, "Remove traveller 2").click();
    await expect(page.locator(".verdict")).toContainText(/GO[^]*1 traveller and vehicle/);
  });

  await test.step("a corrected scan is checked, and a hidden lookout stays hidden", async () => {
    await enter(page, passport("LINDGRAV<<PETRA", "LR5500771", "850102").join(""));
    await expect(page.locator(".verdict")).toContainText(/GO[^]*2 travellers/);
    await button(page, "Edit traveller 2").click();
    await expect(nameOf(1)).toHaveValue("PETRA LINDGRAV");
    await nameOf(1).fill("Petronella Askvik");
    await page.keyboard.press("Enter");
    await expect(verdict(page)).toHaveText("REFER");
    await expect(rows.nth(1)).toContainText(/Corrected[^]*LR5500771/);
    expect(await page.content()).not.toMatch(new RegExp(`Curlew|${hidden}`));
  });
});

test("an unrecorded decision and an undecided party survive the lock", async ({ page, signIn, check }) => {
  await signIn("officer");
  await page.goto("/lane");
  await inspect(page, "Wilhelmina Tarrasque; 1970-05-06; USA", "GO");
  await page.getByLabel("Reason or comment").fill("Commuter");
  await page.route("**/lane/decision", (route) => route.abort(), { times: 1 });
  await page.keyboard.press("F2");
  await expect(page.locator("#unsaved")).toContainText("Not confirmed");
  expect(await asks(page)).toBe(true);
  await inspect(page, `${MARKUP}; 1988`, "GO");
  await expect(page.getByRole("link", { name: "An earlier decision is not recorded." })).toBeVisible();

  await button(page, "Lock").click();
  await button(page, "Unlock").click();
  await expect(page.locator("#undecided")).toContainText(MARKUP);
  await expect(verdict(page)).toHaveText("READY");
  await expect(page.getByLabel("Reason or comment")).toHaveValue("Commuter");
  await check("lane-kept");
  await button(page, "Admit").click();
  await expect(page.locator("#outcome")).toContainText("Wilhelmina Tarrasque admitted");
  expect(await asks(page)).toBe(false);
  await button(page, "Take up again").click();
  await expect(verdict(page)).toHaveText("GO");
});

test("a form keeps its input through another form, another class and the idle lock, but not a sign-out", async ({ page, cluster, signIn, check }) => {
  const { main, field, fill, follow, row, save, step } = desk(page);
  const name = page.locator('[id="names[0].full"]');
  await lookout(cluster, { name: "Theobald Quincaster", dob: "1966-02-17" });
  await page.clock.install();
  await signIn("officer");

  await page.goto(`/secondary/${await refer(cluster, "--name", "Teobald Quincaster", "--dob", "1966-02-17")}`);
  await save("Take inspection");
  await expect(row("Theobald")).toContainText("≈ Similar");
  await fill({ "New entry": MARKUP });
  await step("Record exam", { "Kind of exam": ["baggage"], Result: ["yes"], Details: "One trunk" });
  await expect(field("New entry")).toHaveValue(MARKUP);
  await check("draft-restored");
  await save("Add to log");
  await expect.poll(() => storage(page)).not.toContain("kept.");

  await page.goto("/records/subject/new");
  await name.fill(MARKUP);
  expect(await asks(page)).toBe(true);
  await follow("Vehicle");
  await expect(main.locator(".draft")).toBeVisible();
  await follow("Person");
  await expect(name).toHaveValue(MARKUP);
  expect(await storage(page)).toContain("kept.");
  expect(await storage(page)).not.toContain("Farrowgate");

  await page.clock.fastForward("10:01");
  await expect(button(page, "Unlock")).toBeVisible();
  await expect.poll(() => storage(page)).not.toContain("kept.");
  await button(page, "Unlock").click();
  await expect(name).toHaveValue(MARKUP);

  await button(page, "Sign out").click();
  await expect(page.getByText("You have signed out.")).toBeVisible();
  await expect.poll(() => storage(page)).not.toContain("kept.");
});
