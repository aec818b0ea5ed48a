// The manual and the API documentation.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "./harness.js";

/** Follows every link and image under the current page's path. Returns the number of files and the broken links. */
const crawl = (page) =>
  page.evaluate(async () => {
    const [files, broken, links] = [new Map(), [], [[new URL(location.href), ""]]];
    for (const [url, from] of links) {
      if (!files.has(url.pathname)) {
        const response = await fetch(url);
        const file = response.ok && new DOMParser().parseFromString(await response.text(), "text/html");
        files.set(url.pathname, file);
        const isInside = file && url.pathname.startsWith(location.pathname);
        for (const link of isInside ? file.querySelectorAll("main a, main img") : []) {
          const target = new URL(link.getAttribute("href") ?? link.getAttribute("src"), url);
          if (target.origin === location.origin) links.push([target, url.pathname]);
        }
      }
      const file = files.get(url.pathname);
      if (!file || (url.hash && !file.getElementById(decodeURIComponent(url.hash.slice(1))))) broken.push(`${from}: ${url}`);
    }
    return { count: files.size, broken };
  });

test("an officer searches, reads and prints the manual", async ({ page, signIn, check }) => {
  await signIn("officer");
  await page.goto("/manual");
  await check("manual-contents");
  await expect(page.locator(".chapters h2")).toHaveText(["Start", "Use", "Integrate", "Operate", "Security", "Reference", "Internals"]);
  const { count, broken } = await crawl(page);
  expect.soft(broken).toEqual([]);
  expect(count).toBeGreaterThan(100);

  await page.getByRole("searchbox").fill("<b>quoll</b>");
  await page.keyboard.press("Enter");
  await expect(page.getByText("Nothing found")).toBeVisible();
  await page.getByRole("searchbox").fill("readable zone");
  await page.keyboard.press("Enter");
  await expect(page.locator("mark").first()).toBeVisible();
  await check("manual-search");
  await page.getByRole("link", { name: "Screening › Machine-readable zones" }).click();
  await expect(page.getByRole("heading", { name: "Machine-readable zones" })).toBeInViewport();
  await check("manual-page");
  await page.emulateMedia({ media: "print" });
  await expect(page.getByRole("article")).toBeVisible();
  await expect(page.getByRole("searchbox")).toBeHidden();
});

test("the released addresses of the manual lead to the moved pages", async ({ page, signIn }) => {
  await signIn("officer");
  for (const [released, current] of [
    ["manifests.md#bus-rail-and-vessel-lists", "integrate/manifests.md#bus-rail-and-vessel-lists"],
    ["guide/officer.md", "start/tutorials/officer.md"],
    ["reference/audit.md", "reference/commands/audit.md"],
  ]) {
    await page.goto(`/manual/${released}`);
    await expect(page).toHaveURL(new RegExp(`/manual/${current}$`));
    await expect(page.getByRole("article")).toBeVisible();
  }
  expect((await page.request.get("/manual/guide/missing.md")).status()).toBe(404);
});

test("a developer reads the API documentation without signing in, and its examples run", async ({ page, check, cluster }) => {
  const runExample = async (path) => {
    const line = await page.locator("pre", { hasText: cluster.ready.portal + path }).textContent();
    const env = { ...process.env, KEY: cluster.ready.yente.api_key };
    return JSON.parse((await promisify(execFile)("sh", ["-c", line], { env })).stdout);
  };
  await page.goto("/api-docs");
  await check("api-docs");
  expect((await crawl(page)).broken).toEqual([]);
  expect(await runExample("/v1/screening/screen")).toHaveProperty("hits");

  await page.getByRole("link", { name: "Screening", exact: true }).click();
  expect(await runExample("/v1/screening/batch")).toHaveProperty("answer.hits");
  await check("api-docs-rest");
  await page.getByRole("link", { name: "yente-compatible API" }).click();
  expect(await runExample("/match/")).toHaveProperty("responses.q.results");
  expect(await runExample("/search/")).toHaveProperty("results");
  await check("api-docs-yente");
});
