// Pages that stay current: the queue, counts, safety alerts and the start page.

import { desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";

const isLive = (page) => expect(page.locator("#live-status")).toHaveText("Live");

test("a referral appears by itself, and its alert is acknowledged from another page", async ({ page, context, cluster, signIn, check }) => {
  const { row } = desk(page);
  const [armed, markup] = ["Thaddeus Vercingetti", "Ilse <b>Brackenridge</b>"];
  await lookout(cluster, { name: armed, action: "armed-and-dangerous" });
  await signIn("officer");
  await page.goto("/secondary");
  await isLive(page);
  const badge = page.getByRole("navigation", { name: "Main" }).locator('[href="/secondary"]');
  const before = Number(await badge.getAttribute("data-badge"));
  await refer(cluster, "--name", markup);
  await expect(row(markup)).toBeVisible();
  await expect(badge).toHaveAttribute("data-badge", String(before + 1));
  const take = row(markup).getByRole("button", { name: "Take" });
  await take.focus();

  await expect.poll(async () => (await cluster.cli("primary", "inspect", "--lane", 7, "--name", armed)).advice).toBe("refer");
  await page.locator("#safety-alerts").evaluate((banner) => {
    window.disabledAlerts = [];
    const note = () => window.disabledAlerts.push(banner.querySelector("[data-open]:has(button:disabled)")?.dataset.key);
    new MutationObserver(note).observe(banner, { childList: true });
  });
  const id = await refer(cluster, "--name", armed);
  await expect(row(armed)).toContainText("Not acknowledged");
  await expect(take).toBeFocused();
  const alert = (tab) => tab.locator(`.safety-alert[data-key="${id}"]`);
  await expect(alert(page)).toContainText(/Armed and dangerous.*lane 7/s);
  await expect(alert(page)).not.toContainText("Vercingetti");
  expect(await page.evaluate(() => window.disabledAlerts)).toContain(id);
  await expect(alert(page).getByRole("button")).toBeEnabled();
  const secondClick = (button) => button.dispatchEvent(new MouseEvent("click", { detail: 2, bubbles: true, cancelable: true }));
  expect(await alert(page).getByRole("button").evaluate(secondClick)).toBe(false);
  await check("live-queue");

  // With a stream each, these tabs would take all connections.
  const tabs = await Promise.all(Array.from({ length: 6 }, () => context.newPage()));
  await Promise.all(tabs.map((tab) => tab.goto("/cases")));
  const [other] = tabs;
  await other.locator("#number").fill("half typed");
  await alert(other).getByRole("button", { name: "Acknowledge alert" }).click();
  await expect(alert(other)).toHaveCount(0);
  await expect(other.locator("#number")).toHaveValue("half typed");
  await Promise.all(tabs.map((tab) => tab.close()));
  await expect(row(armed)).toContainText("Acknowledged by officer");
  await expect(alert(page)).toHaveCount(0);

  await page.goto("/secondary/alerts");
  await expect(row(armed)).toContainText("Acknowledged by officer");
  await check("live-alerts");
  await row(armed).getByRole("link").click();
  await page.getByRole("button", { name: "Take inspection" }).click();
  await expect(page.locator(".usa-alert--success")).toBeVisible();
  await page.goto("/");
  await expect(page.getByRole("region", { name: "My work" })).toContainText(armed);
  await expect(page.getByRole("region", { name: "Lanes in the last hour" }).getByRole("rowheader", { name: "7", exact: true })).toBeVisible();
  await check("live-start-officer");
  await signIn("supervisor");
  await expect(page.getByRole("region", { name: "Deadlines" })).toContainText(/lapses? unless/);
  await check("live-start-supervisor");
});

test("events hold no record data, ignore hidden records and keep no session", async ({ page, cluster, signIn, check }) => {
  const portal = await cluster.portal();
  await signIn("officer", portal.url);
  await page.evaluate(() => {
    window.events = [];
    new EventSource("/live/events?topics=approvals,lapsing").onmessage = ({ data }) => window.events.push(data);
  });
  const events = () => page.evaluate(() => window.events);
  await expect.poll(async () => (await events()).at(-1)).toMatch(/^(?!.*"unavailable":true).*"live"/);
  const known = await events();
  await lookout(cluster, { as: "supervisor", name: "Casimir Undershaw", level: 4, label: "U:auditor" });
  await page.waitForTimeout(1_300);
  expect(await events()).toEqual(known);
  await lookout(cluster, { name: "Perpetua Overbeck" });
  await expect.poll(async () => (await events()).length).toBeGreaterThan(known.length);
  const topic = { token: expect.stringMatching(/^[0-9a-f]{16}$/), count: expect.any(Number), unavailable: false };
  expect(JSON.parse((await events()).at(-1))).toEqual({ state: "live", topics: { approvals: topic, lapsing: topic } });

  await isLive(page);
  expect(await portal.stop()).toBe(0);
  const impatient = await cluster.portal("--idle-lock", "1");
  const refresh = async () => (await page.request.get(impatient.url, { headers: { "x-live": "my-work" } })).status();
  await expect.poll(refresh).toBe(401);
  await expect(page.locator("#live-notice")).toContainText("The connection is lost");
  await check("live-not-live");
  await impatient.stop();
});
