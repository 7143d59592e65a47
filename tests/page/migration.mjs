// The view of a migration, on the node of migrating_node.py:
//   node migration.mjs URL OLD_URL [FOLDER FOR PICTURES]
import assert from "node:assert/strict";
import { api, end, test, visitor } from "./browser.mjs";

const [url, oldUrl, pictures] = process.argv.slice(2);
const { page, logIn } = await visitor(url);
const picture = (name) => pictures && page.screenshot({ path: `${pictures}/${name}.png`, fullPage: true });
const rows = (name) => page.getByRole("table", { name }).getByRole("row");
await page.goto(url);
await logIn();

await test("the overview leads to a migration's queues and to the old broker's clients", async () => {
  await page.getByRole("link", { name: "open migration" }).click();
  await page.getByText("Moved here3").waitFor();
  const held = rows("Queues").filter({ hasText: /consumed on old.*127\.0\.0\.1/ });
  await held.waitFor();
  const cells = await held.getByRole("cell").allInnerTexts();
  assert.deepEqual([cells[1], cells[4], cells[5]], ["invoices", "2", "0"]);
  await rows("Clients of the old broker").filter({ hasText: "guest" }).waitFor();
  await picture("migration");
});

await test("the overview warns when the old broker refuses the migration", async () => {
  const askOld = api(oldUrl);
  const user = (await askOld("GET", "/users")).find((one) => one.name.startsWith("warren.migration."));
  await askOld("DELETE", `/users/${user.name}`);
  await page.getByRole("link", { name: "Overview" }).click();
  await page.getByText("The migration is interrupted").waitFor();
  await picture("migration-interrupted");
});
await end();
