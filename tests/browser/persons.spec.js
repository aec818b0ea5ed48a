// Search results by person, a person's page, and corrections of its group.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { desk } from "./cases.js";
import { expect, test } from "./harness.js";
import { day } from "./paxlst.js";

const NAME = "Zoltan Brevikmoen";
const BORN = "1966-03-09";
const MARKUP = "<img src=x> in a false bulkhead";

test("a search finds one person, whose page gathers the records and can be corrected", async ({ page, cluster, signIn, check }) => {
  const { main, fill, follow, link, press, region, row, save } = desk(page);
  const card = (text) => main.getByRole("article").filter({ hasText: text });
  const search = async (text) => {
    await page.goto("/search");
    await page.locator("#search").fill(text);
    await Promise.all([page.waitForEvent("load"), press("Search")]);
  };
  const admit = async (name, dob, document, ...more) => {
    const traveller = ["--lane=7", `--name=${name}`, `--dob=${dob}`, "--nationality=HUN", `--document=${document}`, ...more];
    const { encounter } = await cluster.cli("primary", "inspect", ...traveller);
    return (await cluster.cli("primary", "dispose", encounter, ...traveller, "--disposition=admitted", "--class=B2")).crossings[0];
  };
  const hidesSecret = async () => {
    expect(await page.content()).not.toMatch(/Sealedname|Escape risk/i);
    await expect(main.locator('img[src="x"]')).toHaveCount(0);
  };
  const [list, portrait] = ["persons.csv", "persons.png"].map((name) => join(cluster.dir, name));
  writeFileSync(list, `Surname;First name;Date of birth;Passport\nBrevikmoen;Zoltan;${BORN};ZB6603091\n`);
  const [crossing] = await Promise.all([
    admit(NAME, BORN, "ZB6603091", "--plate=TX:ZBV6609"),
    admit("Ilka Dunavolgyi", "1971-10-23", "ZB7110232", "--plate=TX:ZBV6609"),
    admit("Piet Ondermolen", BORN, "ZB6603093"),
    cluster.cli("manifest", "submit", list, "--mode=air", "--number=QY731", `--departure=${day}T08:30`),
    cluster.cli("manifest", "submit", list, "--mode=air", "--number=QY640", "--departure=2020-03-01T08:30"),
    signIn("officer"),
  ]);
  const [lookout] = await Promise.all([
    cluster.cli("lookout", "create", "--name", NAME, "--dob", BORN, "--action", "armed-and-dangerous", "--reason", MARKUP),
    cluster.cli("subject", "create", "--name", NAME, "--dob", "1990-12-02", "--narrative", `Carried seeds ${MARKUP} of a van.`),
    // It would join the two men, if it could be seen.
    cluster.cli("subject", "create", "--name", "Zoltan Sealedname", "--dob", BORN, "--document", "passport:ZB6603091", "--document", "passport:ZB6603093",
      "--caution", "escape-risk", "--level", 4, "--as", "supervisor"),
    page.locator(".masthead__brand img").screenshot({ path: portrait, caret: "initial" }),
  ]);
  await cluster.cli("image", "attach", lookout.id, portrait, "--caption", "Portrait");

  await test.step("namesakes can be told apart", async () => {
    await search(NAME);
    await expect(card(BORN)).toHaveCount(1);
    await expect(card(BORN)).toContainText(/Armed and dangerous.*HUN.*ZB6603091.*Grouped by/s);
    await expect(card("1990-12-02")).not.toContainText("Armed");
    await card(BORN).getByAltText("Photograph from the lookout").evaluate((image) => image.decode());
    await hidesSecret();
    await check("persons-search");
    await press("Print this page");
    await expect(main).toContainText(/Armed and dangerous.*Audit receipt/s);
  });

  await test.step("the page has every kind of record, and a companion", async () => {
    await page.goto(`/crossings/${crossing}`);
    await follow("Person page");
    await expect(page).toHaveTitle("Person · Portcullis");
    await expect(main.locator(".record-caution")).toContainText("armed and dangerous");
    await expect(region("Lookouts")).toContainText(MARKUP);
    await expect(region("Crossings")).toContainText("Admitted");
    await expect(region("Flights")).toContainText("QY731");
    await expect(region("Flights").getByRole("row", { name: /QY640/ })).toContainText("Listed");
    await expect(region("Travelled with")).toContainText(/Ilka Dunavolgyi.*Same vehicle/s);
    await expect(main).not.toContainText("Ondermolen");
    await hidesSecret();
    await check("persons-page");
  });
  const number = await region("I-94s").locator(".mono").innerText();

  await test.step("an analyst separates and joins records, and undoes it", async () => {
    await follow("Grouping");
    await main.getByRole("row", { name: /^Lookout/ }).getByRole("link", { name: "Different people" }).click();
    await check("persons-correct");
    await save("Mark as different people", { Reason: MARKUP });
    await expect(main.locator(".record-caution")).toHaveCount(0);
    await expect(region("Similar, but kept apart")).toContainText("An analyst marked them as different people");
    await expect(region("Corrections")).toContainText(MARKUP);
    await hidesSecret();
    await check("persons-grouping");
    await save("Undo");
    await expect(main.locator(".record-caution")).toBeVisible();

    await fill({ "Another name or number that they use": "ZB6603093" });
    await press("Find");
    await follow("Same person…");
    await save("Mark as the same person", { Reason: "Fingerprints agree" });
    await expect(main.locator(".person-head")).toContainText("Piet Ondermolen");
  });

  await test.step("a name alone finds a traveller who has only crossed", async () => {
    await expect(async () => {
      await search("Dunavolgyi");
      expect(await card("1971-10-23").allTextContents()).toEqual([expect.stringContaining("Crossing")]);
    }).toPass({ timeout: 20_000 });
    await expect(main).not.toContainText("by a name alone");
  });

  await test.step("case numbers, flights and phrases are found", async () => {
    await search(`case ${number.toLowerCase()}`);
    await expect(row("I-94").getByRole("link")).toHaveAttribute("href", /^\/cases\//);
    await search("QY 731");
    await expect(link("QY731")).toHaveAttribute("href", /^\/flights\//);
    await expect(async () => {
      await search('"false bulkhead"');
      expect(await main.locator("mark").allInnerTexts()).toEqual(["false bulkhead"]);
    }).toPass({ timeout: 20_000 });
    await expect(main.locator("q")).toContainText(MARKUP);
    await hidesSecret();
    await check("persons-phrase");
    await search('"Ilka Dunavolgyi"');
    await expect(main).toContainText(/Only narratives were searched.*Inconclusive/s);
  });
});
