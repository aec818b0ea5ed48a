// One worker, so that all specs share one playground. Timeouts only end tests that hang.

import { defineConfig } from "@playwright/test";
import { launchOptions } from "./chromium.js";

export default defineConfig({
  workers: 1,
  forbidOnly: Boolean(process.env.CI),
  reporter: "list",
  timeout: 360_000,
  expect: { timeout: 20_000 },
  use: { launchOptions, viewport: { width: 1280, height: 800 }, actionTimeout: 30_000, screenshot: "only-on-failure" },
});
