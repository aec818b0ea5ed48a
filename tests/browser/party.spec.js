// A family stays together in secondary, and a hidden lookout is escalated.

import { desk, refer } from "./cases.js";
import { expect, test } from "./harness.js";
import { lookout } from "./lane.js";

test("a family is taken, concluded and signed off together", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, fill, follow, group, region, row, save, step } = desk(page);
  await lookout(cluster, { name: "Radomir Tessaloniko", action: "armed-and-dangerous", remarks: "Call the duty agent first" });
  const canadian = (name, passport) => ["--name", name, "--nationality", "CAN", "--document", `passport:${passport}:CAN`];
  const family = ["--lane", 7, "--plate", "TX:PTY4410", ...canadian("Radomir Tessaloniko", "HK418826"), ...canadian("Wilma Okonedo", "JM770134")];
  const { encounter } = await cluster.cli("primary", "inspect", ...family);
  await cluster.cli("primary", "dispose", encounter, ...family, "--disposition", "referred");

  await signIn("officer");
  await page.goto("/secondary");
  await eventually(row("Wilma Okonedo"));
  await expect(row("Wilma Okonedo")).toContainText(/Radomir Tessaloniko.*Armed and dangerous.*Party of 2.*PTY4410/s);
  await check("party-queue");
  await row("Wilma Okonedo").getByRole("button", { name: "Take party" }).click();
  await step("Confirm match", { Reason: "Fingerprints agree" });

  await follow("Wilma Okonedo");
  await expect(main).toContainText(/Officer safety: companion armed and dangerous.*Call the duty agent first/is);
  await expect(region("Party of 2 in TX:PTY4410")).toContainText("Travelling with Radomir Tessaloniko");
  const inspection = page.url();
  await follow("Conclude party");
  await fill({ Disposition: ["handed-over"], "Class of admission": ["B2"] }, group("Radomir Tessaloniko, CAN"));
  await fill({ Disposition: ["admitted"], "Class of admission": ["B2"] }, group("Wilma Okonedo, CAN"));
  await main.getByRole("button", { name: "Conclude party" }).click();
  await expect(group("Radomir Tessaloniko, CAN")).toContainText("not allowed with the disposition");
  await check("party-conclude");
  await fill({ "Class of admission": [""] }, group("Radomir Tessaloniko, CAN"));
  await save("Conclude party");

  await signIn("supervisor");
  await page.goto(inspection);
  await step("Sign off party", {});
  await page.goto(inspection);
  await expect(region("Party of 2 in TX:PTY4410")).toContainText(/Closed\s+Handed over.*Closed\s+Admitted B2/s);
  await page.goto("/queues/overrides");
  await expect(main).toContainText(/This page covers [1-9]/);
  await expect(main).not.toContainText("Okonedo");
});

test("an officer escalates a lookout that only the supervisor can see", async ({ page, cluster, signIn, check }) => {
  const { main, eventually, follow, link, row, save, status, step } = desk(page);
  const name = "Evaristo Mancuselli";
  await cluster.cli("--as", "supervisor", "lookout", "create", "--name", name, "--level", 4, "--label", "U:auditor", "--action", "refer", "--reason", "Sealed indictment");
  await expect.poll(async () => (await cluster.cli("primary", "inspect", "--lane", 7, "--name", name)).advice).toBe("refer");
  const inspection = `/secondary/${await refer(cluster, "--name", name)}`;

  await signIn("officer");
  await page.goto(inspection);
  await save("Take inspection");
  await check("party-escalate");
  await save("Escalate", { "What you have found out": "He says that he is a dentist" });
  await expect(link("Confirm match")).toHaveCount(0);
  await page.goto("/secondary/escalations");
  await expect(main).toContainText("Nothing is escalated to you");

  await signIn("supervisor");
  await page.goto("/secondary/escalations");
  await eventually(row(name));
  await row(name).getByRole("link", { name: "Decide" }).click();
  await expect(main).toContainText(/Sealed indictment.*He says that he is a dentist/s);
  await save("Confirm hit", { "Reason for the verdict": "Same photograph" });

  await signIn("officer");
  await page.goto(inspection);
  await expect(main).not.toContainText("Sealed indictment");
  await follow("Conclude");
  await save("Conclude", { Disposition: ["detained"] });
  await signIn("supervisor");
  await page.goto(inspection);
  await step("Sign off");
  await expect(status).toContainText("Closed");
});
