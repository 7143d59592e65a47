// What the page shows of the product, of odd names and of streams, on a node with a path prefix:
//   node looks.mjs URL_WITHOUT_THE_LAST_SLASH [FOLDER FOR PICTURES]
import assert from "node:assert/strict";
import { api, end, test, visitor } from "./browser.mjs";

const [url, pictures] = process.argv.slice(2);
const ask = api(`${url}/`);
const { page, logIn, title, open, faults, leave } = await visitor(`${url}/`);

await test("the page works behind a path prefix, and names the product", async () => {
  await page.goto(url);
  await logIn();
  await title("Overview").waitFor();
  const { product_version: version } = await ask("GET", "/overview");
  await page.getByRole("banner").getByText(`Warren ${version}`).waitFor();
});

await test("blanks and line feeds in names can be seen; a stream needs no consumer", async () => {
  await ask("PUT", "/queues/%2F/%20orders", { durable: true });
  await ask("PUT", "/queues/%2F/a%0Ab", { durable: true, arguments: { "x-queue-type": "stream" } });
  for (const routing_key of [" orders", "a\nb"])
    await ask("POST", "/exchanges/%2F/amq.default/publish", {
      routing_key,
      payload: "x",
      payload_encoding: "string",
      properties: {},
    });
  await open("queues", "Queues");
  await page.getByRole("row", { name: /␣orders.*no consumer/ }).waitFor();
  await page.getByRole("row", { name: /a␊b.*running \S+ 1 of 1 1 / }).waitFor();
  await page.getByRole("link", { name: "␣orders" }).click();
  await title("Queue ␣orders").waitFor();
});

await test("a chart has no figures of the time before the node started", async () => {
  await open("", "Overview");
  const chart = page.getByRole("figure", { name: "Queued messages" });
  await chart.getByText("as a table").click();
  await chart.getByRole("row").nth(1).getByRole("cell", { name: "2", exact: true }).waitFor();
  await page.getByRole("main").getByRole("combobox").selectOption({ label: "last hour" });
  await chart.getByText("No samples").waitFor({ state: "hidden" });
  await chart.locator("details").evaluate((table) => table.setAttribute("open", ""));
  await chart.getByRole("row").last().getByRole("cell", { name: "–" }).first().waitFor();
  if (pictures) await page.screenshot({ path: `${pictures}/gaps.png`, fullPage: true });
  assert.deepEqual(faults, []);
});

await test("the overview shows the last backup and the standby", async () => {
  await open("", "Overview");
  await page.getByRole("definition").getByText("never", { exact: true }).waitFor();
  await page.getByRole("definition").getByText("none", { exact: true }).waitFor();
  // tests/monitoring checks that a real standby answers with these fields.
  const json = { role: "standby", primary: "east", link: "following", lag_seconds: 90, lag_messages: 7 };
  await page.route("**/api/standby", (route) => route.fulfill({ json }));
  await page.getByRole("definition").getByText("1 min 30 s and 7 messages").waitFor();
  assert.deepEqual(faults, []);
});
await leave();
await end();
