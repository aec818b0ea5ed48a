// What `scripts/demo --serve` tells a newcomer to try.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, startPlayground, test } from "./harness.js";
import { inspect } from "./lane.js";
import { program } from "./playground.js";

const script = fileURLToPath(new URL("../../scripts/demo-border", import.meta.url));
const makeClock = fileURLToPath(new URL("../../scripts/demo-clock", import.meta.url));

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

test("the demo's month fills the queue, the flights, the reports and a person's page @full", async ({ page, signIn, check }) => {
  const dir = mkdtempSync(join(tmpdir(), "pcc-"));
  execFileSync(makeClock, [dir]);
  const clock = { LD_PRELOAD: join(dir, "clock.so"), MOVED_CLOCK: join(dir, "clock") };
  Object.assign(process.env, clock);
  let cluster;
  try {
    cluster = await startPlayground(["--nodes", "1"]);
    expect((await cluster.cli("playground", "load-month")).loaded.crossings).toBeGreaterThan(9000);
    const { portal } = cluster.ready;
    execFileSync(script, [program, join(cluster.dir, "ready.json")]);
    const { crossings } = await cluster.cli("crossing", "list", "--document", "GX4410932");
    await signIn("supervisor", portal);
    await check("demo-start");
    for (const [name, path, texts] of [
      ["secondary", "/secondary", ["Marchetti"]],
      ["flights", "/flights", ["ZZ714", "ZZ790"]],
      ["traffic", "/reports/traffic?by=port", ["Fabens", "Laredo", "Blaine", "El Paso"]],
      ["person", `/persons/of/${crossings[0].id}`, ["Viktor Goncharenko", "Arriaga Solano", "ZZ418"]],
    ]) {
      await page.goto(portal + path);
      for (const text of texts) await expect(page.locator("main")).toContainText(text, { ignoreCase: true });
      await check(`demo-${name}`);
    }
  } finally {
    for (const name of Object.keys(clock)) delete process.env[name];
    await cluster?.stop();
    rmSync(dir, { recursive: true, force: true });
  }
});
