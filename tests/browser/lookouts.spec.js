// Safe lookouts: duplicates, photographs, the trial and encounters.

import { readFileSync } from "node:fs";
import { desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";

/** An EXIF segment that says: turn a quarter clockwise. */
const TURNED = Buffer.from("ffe100224578696600004d4d002a00000008000101120003000000010006000000000000", "hex");

const input = (page, name) => page.locator(`[id="${name}"]`);

/** A JPEG of some megabytes, from a camera that was held upright. */
async function photograph(page) {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 1800, height: 1200 });
    const pixels = new ImageData(canvas.width, canvas.height);
    new Uint32Array(pixels.data.buffer).forEach((_, at, all) => (all[at] = 0xff000000 | (Math.random() * 0xffffff)));
    canvas.getContext("2d").putImageData(pixels, 0, 0);
    return canvas.toDataURL("image/jpeg", 0.95);
  });
  const jpeg = Buffer.from(url.split(",")[1], "base64");
  return Buffer.concat([jpeg.subarray(0, 2), TURNED, jpeg.subarray(2)]);
}

async function begin(page, fields) {
  await page.goto("/records/lookout/new");
  await input(page, "level").selectOption("1");
  for (const [name, value] of Object.entries({ reason: "Warrant 26-301", ...fields })) await input(page, name).fill(value);
}

test("a new lookout is tried, compared with others and saved with its photograph", async ({ page, cluster, signIn, check }) => {
  const { main, press } = desk(page);
  const [name, dob] = ["Ysolde <i>Karabanov</i>", "1968-04-17"];
  const [, hidden] = await Promise.all([
    lookout(cluster, { name, dob, reason: "Earlier <b>warrant</b>" }),
    cluster.cli("lookout", "create", "--name", name, "--dob", dob, "--action", "refer", "--reason", "Sealed inquiry", "--level", 4, "--draft", "--as", "supervisor"),
    cluster.cli("primary", "inspect", "--lane", 7, "--name", name, "--dob", dob),
  ]);
  await signIn("officer");
  await begin(page, { "names[0].full": name, "birth_dates[0]": dob });

  const choose = (buffer) => input(page, "image").setInputFiles({ name: "photo.jpg", mimeType: "image/jpeg", buffer });
  await choose(Buffer.from("not an image"));
  await expect(main).toContainText("cannot be read as an image");
  const large = await photograph(page);
  expect(large.length).toBeGreaterThan(768 * 1024);
  await choose(large);
  await press("Try on last week’s travellers");
  await expect(page.locator("#trial tbody tr")).toHaveText([/Ysolde <i>Karabanov<\/i>.*Stopped/s], { timeout: 20_000 });
  await expect(page.getByAltText("The chosen image")).toBeVisible();
  await check("lookouts-form-trial");

  await press("Create lookout");
  const warning = page.getByRole("region", { name: "A similar lookout already exists" });
  await expect(warning).toContainText(/Ysolde <i>Karabanov<\/i>.*Earlier <b>warrant<\/b>/s);
  expect(await page.content()).not.toMatch(new RegExp(`Sealed inquiry|${hidden.id}`));
  await expect(input(page, "names[0].full")).toHaveValue(name);
  await check("lookouts-duplicates");

  await press("Create anyway");
  await expect(page.locator("h1")).toHaveText(name);
  const [width, height] = await page.getByAltText("Image: Photograph").evaluate(async (image) => {
    await image.decode();
    return [image.naturalWidth, image.naturalHeight];
  });
  expect(height).toBeLessThanOrEqual(1600);
  expect(width / height).toBeCloseTo(2 / 3, 1);

  await test.step("the node converts JPEG 2000, which the browser cannot read", async () => {
    await begin(page, { "names[0].full": "Oswin Quarrendon" });
    await choose(readFileSync(new URL("../../crates/portrait/tests/images/lossless.jp2", import.meta.url)));
    await expect(page.getByAltText("JPEG 2000")).toBeVisible();
    await press("Create lookout");
    await expect(page.getByAltText("Image: Photograph")).toHaveJSProperty("naturalWidth", 48);
  });

  await test.step("a photograph that the node refuses does not cost the lookout", async () => {
    await begin(page, { "names[0].full": "Tancred Vollenhove" });
    await expect(input(page, "birth_dates[0]"), "nothing is left of the saved lookout").toHaveValue("");
    await expect(main.locator(".draft")).toHaveCount(0);
    await page.locator("[name=image_data]").evaluate((field) => (field.value = btoa("not an image")));
    await press("Create lookout");
    await expect(main).toContainText(/The lookout was created.*was not attached.*neither JPEG nor PNG/s);
    await check("lookouts-unattached");
    await main.getByRole("link", { name: "Continue without it" }).click();
    await expect(page.locator("h1")).toHaveText("Tancred Vollenhove");
  });
});

test("a lookout lists its encounters, and its approver sees whom an edit releases", async ({ page, cluster, signIn, check }) => {
  const { main, link, follow, press, row } = desk(page);
  const [name, dob] = ["Anselm Drevenack", "1959-09-23"];
  const id = await lookout(cluster, { name, dob });
  const { version } = await cluster.cli("--as", "supervisor", "lookout", "approve", id);
  await cluster.cli("screen", "--name", name, "--freshness", "linearizable");
  const inspection = await refer(cluster, "--name", name, "--dob", dob);
  await cluster.cli("lookout", "update", id, "--expected-version", version, "--action", "information-only");
  const [trial, found] = await Promise.all(["trial", "encounters"].map((verb) => cluster.cli("lookout", verb, id)));
  expect([trial.released, found.encounters[0].cases[0].id]).toEqual([1, inspection]);

  await signIn("supervisor");
  await page.goto("/queues/approvals");
  await page.getByRole("article").filter({ hasText: name }).getByRole("link", { name: "Run a trial" }).click();
  await expect(row(name)).toContainText(/Released.*Before: Refer.*After: Information only.*Referred/s);
  await check("lookouts-trial");
  await press("Reject edit");
  await expect(main).toContainText("The edit is rejected");

  await expect(link("Person page")).toHaveAttribute("href", `/persons/of/${id}`);
  await follow("Encounters");
  await expect(row(name)).toContainText(/lane 7.*Refer.*Referred.*Secondary inspection.*Waiting/s);
  await expect(row(name).getByRole("link", { name: "Secondary inspection" })).toHaveAttribute("href", `/cases/${inspection}`);
  await expect(link(name)).toHaveAttribute("href", /^\/persons\/of\/[0-9a-f]{32}$/);
  await check("lookouts-encounters");
});
