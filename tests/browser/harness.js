// The fixtures of all browser tests. Specs share one playground; Playwright starts a new one after a failure.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test as base, expect } from "@playwright/test";
import { startPlayground } from "./playground.js";
import { startProvider } from "./provider.js";
import { internalWording } from "./wording.js";

export { expect, startPlayground };

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const WCAG = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"];
const TABLET = { width: 820, height: 1180 };

async function violations(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(`${AXE};undefined`);
  return page.evaluate(async (runOnly) => {
    const found = await window.axe.run({ runOnly, resultTypes: ["violations"], preload: false });
    return found.violations.flatMap(({ id, nodes }) => nodes.map((it) => `${id} at ${it.target}: ${it.failureSummary}`));
  }, WCAG);
}

export const test = base.extend({
  provider: [
    async ({}, use) => {
      const provider = await startProvider();
      await use(provider);
      provider.stop();
    },
    { scope: "worker" },
  ],

  cluster: [
    async ({ provider }, use) => {
      const cluster = await startPlayground(["--oidc-providers", provider.file]);
      await use(cluster);
      await cluster.stop();
    },
    { scope: "worker", timeout: 180_000 },
  ],

  baseURL: ({ cluster }, use) => use(cluster.ready.portal),

  page: async ({ page, context }, use) => {
    const faults = [];
    context.on("weberror", (error) => faults.push(String(error.error())));
    context.on("console", (message) => {
      if (/Content.Security.Policy/i.test(message.text())) faults.push(message.text());
    });
    await use(page);
    expect(faults, "script errors and violations of the content security policy").toEqual([]);
  },

  /** Signs in as a sample user, at the shared portal or the one at `url`. */
  signIn: ({ page }, use) =>
    use(async (user, url = "") => {
      await page.goto(`${url}/sign-in`);
      await page.getByText("I have read this notice").click();
      await page.locator(`button[name=sample][value="${user}"]`).click();
      await expect(page.locator(".masthead__user strong")).toHaveText(user);
      await page.waitForLoadState();
    }),

  /**
   * Checks the current screen for WCAG 2.1 AA, a tablet's width and internal wording. With SCREENSHOTS=DIR it saves DIR/name.png.
   * With WORDING=report, internal wording is printed and fails nothing.
   */
  check: ({ page }, use) =>
    use(async (name) => {
      await page.waitForLoadState();
      const folder = process.env.SCREENSHOTS;
      if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true, caret: "initial" });
      expect.soft(await violations(page), `accessibility of ${name}`).toEqual([]);
      const wording = await internalWording(page);
      if (process.env.WORDING === "report") for (const line of wording) console.log(`wording of ${name}: ${line}`);
      else expect.soft(wording, `internal wording on ${name}`).toEqual([]);
      const size = page.viewportSize();
      await page.setViewportSize(TABLET);
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      expect.soft(width, `width of ${name} on a tablet`).toBeLessThanOrEqual(TABLET.width);
      await page.setViewportSize(size);
    }),
});
