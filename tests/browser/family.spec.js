// One family from the carrier's message, through a lookout that is added in flight, to the lane and sign-off.

import { desk } from "./cases.js";
import { expect, test } from "./harness.js";
import { enter, inspect, lookout, verdict } from "./lane.js";
import { paxlst } from "./paxlst.js";

const FATHER = "Anselm Drakenberg";
const DAUGHTER = "Liv Drakenberg";

test("a lookout that is added in flight follows a family to sign-off", async ({ page, cluster, signIn, check }) => {
  test.slow();
  const { main, eventually, fill, follow, group, region, row, save, step } = desk(page);
  await signIn("supervisor");

  await test.step("both may board", async () => {
    const message = paxlst("QZ733", [["DRAKENBERG:ANSELM", "19710309", "FQ7330001"], ["DRAKENBERG:LIV", "20090822", "HT5918264"]]);
    await page.goto("/flights/submit");
    await page.getByLabel("Message file").setInputFiles({ name: "flight.edi", mimeType: "text/plain", buffer: Buffer.from(message) });
    await page.getByRole("button", { name: "Submit and screen" }).click();
    await expect(main.locator("tbody .tag")).toHaveText(["Board", "Board"]);
  });

  await test.step("a new lookout withdraws the father's result", async () => {
    await lookout(cluster, { name: FATHER, dob: "1971-03-09", action: "armed-and-dangerous", remarks: "Meet the aircraft at the gate" });
    await expect.poll(async () => JSON.stringify(await cluster.cli("manifest", "updates")), { timeout: 60_000 }).toMatch(/ANSELM.*do-not-board/);
    await page.goto("/flights/hits");
    await eventually(row("ANSELM"));
  });

  await test.step("the lane refers both, with the warning and the instruction", async () => {
    await signIn("officer");
    await page.goto("/lane?lane=4&mode=air");
    await inspect(page, `${FATHER}; 1971-03-09; SWE; FQ7330001`, "REFER");
    await enter(page, `${DAUGHTER}; 2009-08-22; SWE; HT5918264`);
    await expect(page.locator(".verdict")).toContainText("2 travellers");
    await expect(verdict(page)).toHaveText("REFER");
    await expect(page.locator(".safety")).toContainText("Armed and dangerous");
    await expect(page.locator(".instruction")).toContainText("Meet the aircraft at the gate");
    await expect(main).toContainText("On the manifest of QZ733");
    await check("family-lane");
    await page.keyboard.press("F4");
    await expect(page.locator("#outcome")).toContainText("referred");
  });

  await test.step("the daughter gets no green GO while her inspection is open", async () => {
    await expect(() => inspect(page, `${DAUGHTER}; 2009-08-22; SWE; HT5918264`, "COMPARE")).toPass({ timeout: 60_000 });
    await expect(main).toContainText("Open inspection");
    await expect(page.getByRole("button", { name: "Admit" })).toHaveClass(/outline/);
    await check("family-compare");
  });

  await test.step("secondary takes, concludes and signs off both together", async () => {
    await page.goto("/secondary");
    await eventually(row(DAUGHTER));
    await row(DAUGHTER).getByRole("button", { name: "Take party" }).click();
    await expect(main).toContainText("Meet the aircraft at the gate");
    await step("Confirm match", { Reason: "Fingerprints agree" });
    const inspection = page.url();
    await follow("Conclude party");
    await fill({ Disposition: ["detained"] }, group(`${FATHER}, SWE`));
    await fill({ Disposition: ["admitted"], "Class of admission": ["WT"] }, group(`${DAUGHTER}, SWE`));
    await save("Conclude party");
    await signIn("supervisor");
    await page.goto(inspection);
    await step("Sign off party");
    await expect(region("Party of 2")).toContainText(/Closed\s+Detained.*Closed\s+Admitted WT/s);
  });
});
