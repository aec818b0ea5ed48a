// What an invited user does. It needs no test runner, so that first-crossing.js can use it too.

import { expect as base } from "@playwright/test";
import { authenticator } from "./accounts.js";

const expect = base.configure({ timeout: 30_000 });
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

export const PASSWORD = "granite meadow violin harbour";

/** The first step of an opened invitation. Returns the authenticator. */
export async function choosePassword(page) {
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Choose a password");
  for (const field of ["#new_password", "#repeated"]) await page.locator(field).fill(PASSWORD);
  await press(page, "Set password");
  return authenticator((await page.locator("#secret").textContent()).replaceAll(" ", ""));
}

/** The second step. */
export async function enterCode(page, code) {
  await page.locator("#code").fill(code);
  await page.getByLabel("I have read this notice").check();
  await press(page, "Sign in");
}

/** Follows a link to the start page. Returns the user's name. */
export async function acceptInvitation(page, link) {
  await page.goto(link);
  const nextCode = await choosePassword(page);
  await enterCode(page, nextCode());
  await expect(page.locator("main")).toContainText("Your account is ready.");
  return page.locator(".masthead__user strong").textContent();
}

/** Checks a traveller who is on no list, and asks again while the lane reads NOT CHECKED. Returns the verdict. */
export async function checkTraveller(page) {
  const verdict = page.locator(".verdict h2");
  await page.goto(new URL("/lane", page.url()).href);
  await expect(async () => {
    await page.keyboard.press("Escape");
    await page.keyboard.insertText("Maelle Quillivic; 1991-03-09; FRA; ZX4417205");
    await page.keyboard.press("Enter");
    await expect(verdict).toHaveText(/GO|COMPARE|REFER|NOT CHECKED/);
    expect(await verdict.textContent()).not.toBe("NOT CHECKED");
  }).toPass({ timeout: 90_000 });
  return verdict.textContent();
}

/** Admits that traveller as a visitor. Returns the verdict and the lane's confirmation. */
export async function recordCrossing(page) {
  const verdict = await checkTraveller(page);
  expect(verdict).toBe("GO");
  await page.getByLabel("Class of admission").selectOption("B2");
  await page.keyboard.press("F2");
  const outcome = page.locator("#outcome");
  await expect(outcome).toContainText(/Last decision recorded:\s+Maelle Quillivic admitted/);
  return { verdict, outcome: (await outcome.textContent()).replace(/\s+/g, " ").trim() };
}
