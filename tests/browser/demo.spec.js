// What `scripts/demo --serve` tells a newcomer to try.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, startPlayground, test } from "./harness.js";
import { inspect } from "./lane.js";
import { program } from "./playground.js";

const script = fileURLToPath(new URL("../../scripts/demo-border", import.meta.url));

test("the demo's border has a referral with a photograph, and work in the queues @full", async ({ page, signIn, check }) => {
  const cluster = await startPlayground(["--nodes", "1"]);
  try {
    const { portal } = cluster.ready;
    expect(execFileSync(script, [program, join(cluster.dir, "ready.json")], { encoding: "utf8" })).toContain(portal);
    await signIn("supervisor", portal);
    await page.goto(`${portal}/lane?lane=4`);
    await inspect(page, "Hannah Lindqvist;", "GO");
    await inspect(page, "Victor Honcharenko; 1961-04-12", "REFER");
    await expect(page.getByAltText("Photograph on the lookout")).toHaveJSProperty("naturalWidth", 480);
    await check("demo-lane");
    await page.goto(`${portal}/queues`);
    await expect(page.locator("main")).toContainText("Tomas Verhoeven");
  } finally {
    await cluster.stop();
  }
});
