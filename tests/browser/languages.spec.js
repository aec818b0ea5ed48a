// The lane, secondary and sign-in in Spanish and French.

import { expect, test } from "./harness.js";
import { enter, lookout, verdict } from "./lane.js";

test.use({ locale: "es-MX" });

test("the browser's language is the default, and a user's choice outlasts the session", async ({ page, cluster, check }) => {
  const notice = page.locator(".masthead__notice");
  const signIn = async (user) => {
    await page.goto("/sign-in");
    await page.getByText("He leído este aviso").click();
    await page.locator(`button[name=sample][value="${user}"]`).click();
    await expect(page.locator(".masthead__user strong")).toHaveText(user);
    await expect(page.locator("html")).toHaveAttribute("lang", "en");
  };
  await lookout(cluster, { name: "Anacleto Zubizarreta" });
  await page.goto("/sign-in");
  await expect(notice).toContainText("Traducción automática");
  await check("sign-in-es");

  await signIn("officer");
  await page.goto("/lane");
  await expect(async () => {
    await page.keyboard.press("Escape");
    await enter(page, "Anacleto Zubizarreta");
    await expect(verdict(page)).toHaveText("DERIVAR", { timeout: 5_000 });
  }).toPass({ timeout: 60_000 });
  await expect(page.locator(".verdict")).toContainText("Un señalamiento indica derivar");
  await check("lane-es");
  await expect(async () => {
    await page.keyboard.press("Escape");
    await enter(page, "Ilse Varnhagen; 1979-11-23; IND; passport:Z8815530:IND");
    // Which line it is depends on whether the cluster has visa data.
    await expect(page.locator(".entry-line")).toHaveText(/^(Necesita un visado|Entrada sin comprobar: no hay|No se sabe si puede entrar: no se)/, { timeout: 5_000 });
  }).toPass({ timeout: 60_000 });
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: "Français" }).click();
  await expect(verdict(page)).toHaveText("PRÊT");
  await page.goto("/secondary");
  await expect(notice).toContainText(/Traduction automatique[^]*En direct/);
  await check("secondary-fr");

  for (const [user, heading] of [["supervisor", "Alertas de seguridad"], ["officer", "Alertes de sécurité"]]) {
    await page.locator("[formaction='/sign-out']").click();
    await expect(page.locator(".masthead__user")).toHaveCount(0);
    await signIn(user);
    await page.goto("/secondary/alerts");
    await expect(page.locator("h1")).toContainText(heading);
  }
});
