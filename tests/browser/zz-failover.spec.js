// Kills nodes of the shared playground, so its name makes it run last.

import { expect, test } from "./harness.js";
import { inspect, lookout } from "./lane.js";

test.skip(process.env.NODES === "1", "needs three nodes");

test("a shift goes on while each node in turn is killed", async ({ page, cluster, signIn }) => {
  const traveller = "Thaddeus Wrenfield; 1981-03-09";
  const eventually = (attempt) => expect(attempt).toPass({ timeout: 60_000, intervals: [200] });
  await lookout(cluster, { name: "Thaddeus Wrenfield", dob: "1981-03-09" });
  await signIn("officer");
  await page.goto("/lane");
  const { nodes } = cluster.ready;
  for (const { id, pid, http } of nodes) {
    process.kill(pid, "SIGKILL");
    await inspect(page, traveller, "REFER");
    await eventually(async () => {
      await page.keyboard.press("F4");
      await expect(page.locator("#outcome")).toContainText("recorded: Thaddeus Wrenfield referred", { timeout: 8_000 });
    });
    await eventually(() => cluster.cli("playground", "restart-node", id));
    await eventually(async () => expect((await fetch(`http://${http}/readyz`)).ok).toBe(true));
  }
  await inspect(page, traveller, "REFER");
  await expect(page.getByRole("cell", { name: "Referred" })).toHaveCount(nodes.length);
});
