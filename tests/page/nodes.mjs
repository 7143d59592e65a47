// The views of a pair of nodes, of which one has an alarm and the other has stopped in order:
//   node nodes.mjs URL
import assert from "node:assert/strict";
import { end, test, visitor } from "./browser.mjs";

const [url] = process.argv.slice(2);
const { page, logIn, open, faults } = await visitor(url);
await page.goto(url);
await logIn();

await test("an orderly stop is not shown as a dead host", async () => {
  await open("nodes", "Nodes");
  await page.getByText(/stopped-\S+ was stopped in order at \d/).waitFor();
  await page.getByRole("row", { name: /^stopped-\S+ disc stopped/ }).waitFor();
  assert.doesNotMatch(await page.getByRole("main").innerText(), /forget_cluster_node|Nobody reaches/);
});

await test("Failovers has only the queues of the chosen virtual host, and finds a cause by its words", async () => {
  await open("failovers", "Failovers");
  const row = (name) => page.getByRole("row", { name });
  await row("south-jobs").first().waitFor();
  await page.getByRole("banner").getByLabel("Virtual host").selectOption("north");
  await row("south-jobs").first().waitFor({ state: "detached" });
  await row("north-jobs").first().getByText("handed over on purpose").waitFor();
  await page.getByRole("searchbox").fill("ON PURPOSE");
  await row("north-jobs").first().waitFor();
  assert.equal(await row("south-jobs").count(), 0);
});

await test("a phone shows the alarm of a node", async () => {
  await page.setViewportSize({ width: 360, height: 700 });
  await open("nodes", "Nodes");
  await page.getByRole("table", { name: "Nodes" }).getByText("disc alarm").waitFor();
  assert.deepEqual(faults, []);
});
await end();
