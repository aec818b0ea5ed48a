// The arrivals desk, from the board to the lane.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "./harness.js";
import { inspect, lookout } from "./lane.js";
import { day } from "./paxlst.js";

const LIST = `Surname;First name;Date of birth;Nationality;Passport;Booking;Seat
Aaltonen;Veikko;1980-01-15;SWE;AD6120001;KXRTPM;3A
Brattgard;Sunniva;1982-02-16;SWE;BE7230112;KXRTPM;3B
Ulvestrand;Maud;1974-03-17;SWE;CF8340223;WQ4ZLN;12D
Vinterhjelm;Osvald;1971-04-18;SWE;DG9450334;WQ4ZLN;12C
Wickenborg;Rasmus;1969-05-19;SWE;EH1560445;;20F
`;

test("the desk orders flights and hits, assigns one, and tells the lane whom to meet", async ({ page, cluster, signIn, check }) => {
  const main = page.locator("main");
  const row = (text) => page.getByRole("row").filter({ hasText: text });
  const names = page.locator("#travellers tbody th a");
  const follow = (name) => main.getByRole("link", { name }).click();
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  const file = join(cluster.dir, "arrivals.csv");
  await lookout(cluster, { name: "Osvald Vinterhjelm", dob: "1971-04-18", action: "armed-and-dangerous" });
  const hidden = ["--name", "Rasmus Wickenborg", "--dob", "1969-05-19", "--level", 4, "--label", "U:auditor", "--action", "refer", "--reason", "Sealed indictment"];
  const { id: sealed } = await cluster.cli("--as", "supervisor", "lookout", "create", ...hidden);
  const announce = (number, time, list) => {
    writeFileSync(file, list);
    return cluster.cli("manifest", "submit", file, "--mode=air", `--number=${number}`, "--origin=ARN", "--destination=QXA", `--departure=${day}T00:05`, `--arrival=${day}T${time}`);
  };
  await announce("QY610", "23:55", "Surname;First name;Date of birth;Passport\nOstrowicz;Leokadia;1990-06-20;FJ2670556\n");
  await announce("QY612", "23:50", LIST);
  await signIn("officer");

  await test.step("the board is ordered by time left, and counts hits", async () => {
    await page.goto("/flights?destination=QXA");
    await expect(page.locator("#board[data-live=flights] tbody th a")).toHaveText(["QY612", "QY610"]);
    await expect(row("QY612")).toContainText(/In \d[^]*Officer safety[^]*2 open hits/);
    await check("arrivals-board");
    const countsAnew = await page.evaluate(async (source) => {
      const { read, swap } = await import(source);
      const board = document.getElementById("board");
      board.querySelector("[data-minutes-left]").setAttribute("data-counted-from", "0");
      swap(board, (await read(location.href, ["board"])).getElementById("board"));
      return !board.querySelector('[data-counted-from="0"]');
    }, await page.locator('script[src*="flights.js"]').evaluate((script) => new URL("live-swap.js", script.src).href));
    expect(countsAnew).toBe(true);
  });

  await test.step("a flight opens on its hits, and a hidden lookout goes from it once it is off primary", async () => {
    await follow("QY612");
    await expect(names).toHaveText([/Vinterhjelm/, /Wickenborg/, /Ulvestrand/, /Aaltonen/, /Brattgard/]);
    await expect(row("Ulvestrand")).toContainText("Booked with a hit");
    await expect(main).not.toContainText("Sealed indictment");
    await check("arrivals-flight");
    await cluster.cli("--as", "supervisor", "lookout", "off-primary", sealed, "--reason", "Withdrawn");
    await page.reload();
    await expect(main.getByRole("link", { name: "Open hits (1)" })).toBeVisible();
    await expect(row("Wickenborg")).not.toContainText(/hit|lookout/i);
  });

  await test.step("search, bookings and seats", async () => {
    await page.getByLabel("Name, document, booking or seat").fill("bratt");
    await press("Find");
    await expect(names).toHaveText([/Brattgard/]);
    expect(page.url()).not.toContain("bratt");
    await follow("Shared bookings (2)");
    await expect(page.locator(".flight-group")).toHaveText([/WQ4ZLN/, /KXRTPM/]);
    await check("arrivals-bookings");
    await follow("Seats (5)");
    await expect(names).toHaveText([/Aaltonen/, /Brattgard/, /Vinterhjelm/, /Ulvestrand/, /Wickenborg/]);
    await check("arrivals-seats");
    await follow("12C: Officer safety");
    await expect(row("Ulvestrand")).toContainText("12D");
    await expect(main.getByRole("link", { name: "Person page" })).toHaveAttribute("href", /^\/persons\/of\/[0-9a-f]{32}$/);
  });

  await test.step("a hit is passed on, taken and released", async () => {
    await page.getByText("Assign to a colleague").click();
    await page.getByRole("textbox", { name: "Officer" }).fill("auditor");
    await press("Assign");
    await expect(main).toContainText(/enter the user name of a colleague/i);
    await page.getByRole("textbox", { name: "Officer" }).fill(" Supervisor ");
    await press("Assign");
    await expect(main).toContainText("Assigned to supervisor");
    await press("Take over");
    await expect(main).toContainText("Assigned to you");
    await page.goto("/");
    await follow(/hits? assigned to you/);
    await check("arrivals-my-hits");
    await row("Vinterhjelm").getByRole("button", { name: "Unassign" }).click();
    await expect(main).toContainText("The hit is no longer assigned.");
    await expect(row("Vinterhjelm")).toHaveCount(0);
  });

  await test.step("the lane shows a meeting as text, and still says GO", async () => {
    await follow(/^Not assigned/);
    await follow("Vinterhjelm");
    await follow("Ulvestrand");
    await page.getByRole("textbox", { name: "Place" }).fill("<b>Gate 4</b>");
    await page.getByRole("textbox", { name: "Note" }).fill("Ask about <i>him</i>");
    await press("Save meeting");
    await expect(main).toContainText("Meet on arrival: <b>Gate 4</b>. Ask about <i>him</i>");
    await check("arrivals-passenger");
    await page.goto("/lane?lane=4&mode=air");
    await inspect(page, "Maud Ulvestrand; 1974-03-17; SWE; CF8340223", "GO");
    await expect(main).toContainText("Meet on arrival: Maud Ulvestrand, at <b>Gate 4</b>. Ask about <i>him</i>");
    await page.goto("/flights/meetings");
    await expect(row("Ulvestrand")).toContainText("<b>Gate 4</b>");
    await check("arrivals-meetings");
    await row("Ulvestrand").getByRole("button", { name: "End" }).click();
    await expect(main).toContainText("The meeting is ended.");
    await expect(row("Ulvestrand")).toHaveCount(0);
  });
});
