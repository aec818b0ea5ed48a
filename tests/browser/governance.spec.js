// The register, personnel files and training.

import { createUser } from "./accounts.js";
import { test, expect, startPlayground } from "./harness.js";

const day = (offset) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10);
const course = (kind) =>
  JSON.stringify({
    kind,
    title: "Handling hits",
    lesson: "Query only for your duties.\n\nConfirm a hit with its <b>originator</b> before you act on it.",
    pass_mark: 80,
    questions: [{ text: "Who confirms a hit?", choices: ["The traveller", "The originator"], answer: 2 }],
  });

function screen(page) {
  const main = page.locator("main");
  const press = (name) => main.getByRole("button", { name, exact: true }).click();
  return {
    press,
    follow: (name) => main.getByRole("link", { name, exact: true }).first().click(),
    tick: (text) => main.locator("label").getByText(text).click(),
    shows: (text) => expect(main).toContainText(text),
    async sign(button, fields = {}) {
      for (const [name, value] of Object.entries(fields)) await main.locator(`[name=${name}]`).fill(value);
      await press(button);
      await press("Sign and submit");
    },
  };
}

test("a user fails and then passes a course that the registrar loaded @full", async ({ page, signIn, check }) => {
  const { press, follow, tick, shows, sign } = screen(page);
  await signIn("registrar");
  await page.goto("/register/courses/edit");
  await sign("Save", { content: course("ncic") });
  await shows("Handling hits");
  await signIn("policy-officer");
  await follow("Training and privacy notices");
  for (const [choice, result] of [["The traveller", "Failed the ncic test with 0%"], ["The originator", "Passed the ncic test with 100%"]]) {
    await follow("Take the course");
    await shows("<b>originator</b>");
    await tick(choice);
    await tick("I have read this notice");
    if (choice === "The originator") await check("course");
    await press("Submit answers");
    await expect(page.locator(".usa-alert")).toContainText(result);
  }
  await press("I agree");
  await shows(/Agreed that level 1 is visible.*1651-0111/s);
  await check("training");
});

test("administrators keep the register and a personnel file @full", async ({ page, signIn, check }) => {
  test.slow();
  const { press, follow, tick, shows, sign } = screen(page);
  const cluster = await startPlayground(["--nodes", "1"]);
  const { portal, yente } = cluster.ready;
  const open = async (user, path) => {
    await signIn(user, portal);
    await page.goto(portal + path);
  };
  const call = (path, data) => page.request.post(`${portal}/v1/${path}`, { data, headers: { authorization: `ApiKey ${yente.api_key}` } });
  try {
    await createUser(cluster, "ann", "record-view");
    const { id } = await cluster.cli("lookout", "create", "--name", "Ambrose Fennimore", "--action", "refer", "--reason", "warrant");
    const download = async () => (await call("copies/download", { what: "results", records: [id] })).text();
    expect(await download()).toContain("receipt");

    await open("custodian", "/register");
    await follow("Change controls");
    await tick("Onward transfer");
    await check("controls-form");
    await sign("Save");
    await shows(/Onward transfer\s*On/);
    await check("controls");
    await follow("Positions");
    await follow("Define a position");
    await tick("View records");
    await tick("TECS");
    await sign("Save", { code: "clerk", title: "Clerk" });
    await follow("Edit");
    await check("position-form");
    await sign("Save", { title: "Records clerk" });
    await shows(/Records clerk.*View records/s);
    await follow("Matters");
    await follow("List a matter's users");
    await sign("Save", { code: "GJ-1", users: "officer, nobody" });
    await shows("no account nobody");
    await check("matter-form");
    await sign("Save", { users: "officer, ann" });
    await shows("ann, officer");

    expect(await download()).toContain("written authority of CBP");
    await open("privacy-officer", "/register/transfers/edit");
    await check("transfer-form");
    await sign("Save", { sender: "PARTNER", recipient: "PARTNER", record: id, reference: "Letter 12", until: day(30) });
    await shows("Letter 12");
    await check("transfers");
    expect(await download()).toContain("receipt");
    await page.locator("main summary").click();
    await press("Withdraw it");
    await shows("No transfers");
    expect(await download()).toContain("written authority of CBP");

    await open("control-officer", "/accounts/ann/justify");
    await sign("State need to know", { justification: "Reviews seizures at the port" });
    await follow("Propose extension");
    await tick("SEACATS");
    await sign("Propose extension");
    await shows("Extension proposed: seacats");
    await open("registrar", "/accounts/ann/confirm-extension");
    await check("confirm-extension");
    await sign("Confirm extension");
    await follow("Set position");
    await sign("Set position", { position: "clerk" });
    await follow("Record test score");
    await page.locator("#result").selectOption("passed");
    await check("test-form");
    await sign("Record test score", { taken: day(-1), score: "90" });
    await follow("Record nationality");
    await page.locator("#status").selectOption("neither");
    await sign("Record nationality");
    await follow("Grant exception");
    await sign("Grant exception", { authority: "Waiver 7", until: day(30) });
    await shows(/TECS, SEACATS.*Waiver 7.*with 90%.*Position: clerk.*Investigation \(BI\)/s);
    await check("personnel");

    await page.goto(`${portal}/register/agencies/edit`);
    await check("agencies-form");
    await sign("Save");
    await shows("U.S. Coast Guard");
    await page.goto(`${portal}/agreements/agencies/PARTNER`);
    await follow("State purpose");
    await check("charter-form");
    await sign("Save", { reason: "Screening", scope: "One system", purpose: "Vetting applicants", concurrences: "Counsel" });
    await shows("The register is updated.");
    await page.goto(`${portal}/agreements/agencies/PARTNER`);
    await shows("Vetting applicants");
  } finally {
    await cluster.stop();
  }
});
