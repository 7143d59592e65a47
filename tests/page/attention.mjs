// The warnings of the overview, the view of a stream, and the MQTT view, on the node of troubled_node.py:
//   node attention.mjs URL AMQP_PORT [FOLDER FOR PICTURES]
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { api, cutTexts, end, test, visitor } from "./browser.mjs";

const [url, port, pictures] = process.argv.slice(2);
const ask = api(url);
const { page, logIn, open, button, agree, unfold, faults } = await visitor(url);
const picture = (name) => pictures && page.screenshot({ path: `${pictures}/${name}.png`, fullPage: true });
const row = (table, text) =>
  page.getByRole("table", { name: table }).getByRole("row").filter({ hasText: text });
async function cells(table, text) {
  await row(table, text).waitFor();
  assert.deepEqual(await cutTexts(page), []);
  return row(table, text).getByRole("cell").allInnerTexts();
}
await page.goto(url);
await logIn();

await test("the overview warns of a failed link, a terminated shovel and undeliverable dead letters", async () => {
  await page.getByText("All is well").waitFor();
  await page.getByText("never been backed up").waitFor();
  const uri = `amqp://guest:guest@127.0.0.1:${port}/missing`;
  await ask("PUT", "/parameters/federation-upstream/%2F/paris", { value: { uri } });
  await ask("PUT", "/policies/%2F/federate", {
    pattern: "^amq.fanout$",
    definition: { "federation-upstream": "paris" },
  });
  await ask("PUT", "/parameters/shovel/%2F/archive", {
    value: { "src-uri": uri, "src-queue": "a", "dest-uri": uri, "dest-queue": "b" },
  });
  await ask("PUT", "/queues/%2F/orders", {
    arguments: {
      "x-message-ttl": 0,
      "x-dead-letter-exchange": "retry",
      "x-dead-letter-strategy": "at-least-once",
    },
  });
  await ask("POST", "/exchanges/%2F/amq.default/publish", {
    routing_key: "orders",
    payload: "m",
    payload_encoding: "string",
    properties: {},
  });
  for (const text of [
    "The federation link of amq.fanout (/) has failed: upstream 'paris'",
    "Shovel archive (/) is terminated",
    "orders (/) cannot deliver its dead letters: exchange 'retry' does not exist (1 waiting)",
  ])
    await page.getByText(text).waitFor();
  assert.equal(await page.getByText("All is well").count(), 0);
  await picture("attention");
});

await test("the warning of lost dead letters is repeated on the queue's page", async () => {
  await ask("PUT", "/queues/%2F/lossy", {
    arguments: { "x-message-ttl": 0, "x-dead-letter-exchange": "retry" },
  });
  await ask("POST", "/exchanges/%2F/amq.default/publish", {
    routing_key: "lossy",
    payload: "m",
    payload_encoding: "string",
    properties: {},
  });
  await page.getByRole("listitem").filter({ hasText: "lossy (/) loses" }).getByRole("link").click();
  await page.getByText("it loses its dead letters: exchange 'retry' does not exist").waitFor();
});

await test("a search finds a gzip body, begins at the newest message, and admits what it cannot read", async () => {
  await ask("PUT", "/queues/%2F/mixed", {});
  const bodies = [gzipSync('{"order": "A-4711"}'), Buffer.from("28b52ffd00", "hex"), Buffer.from("last")];
  for (const [at, body] of bodies.entries())
    await ask("POST", "/exchanges/%2F/amq.default/publish", {
      routing_key: "mixed",
      payload: body.toString("base64"),
      payload_encoding: "base64",
      properties: { message_id: `id${at}` },
    });
  await open("queues/%2F/mixed/messages?text=a-4711", "Messages in mixed");
  await page.getByText("3 examined, none left").waitFor();
  await row("Messages", "H4sI").waitFor();
  await page.getByLabel("Key, header or text contains").fill("nowhere");
  await page.getByText("No match in the parts that could be read.").waitFor();
  await page.getByText("1 message was not searched in full").waitFor();
  await picture("search");
  await page.getByLabel("Key, header or text contains").fill("");
  await page.getByLabel("Order").selectOption("newest");
  await page.getByRole("row").nth(1).getByText("last").waitFor();
  await open("queues/%2F/events/messages?offset=8", "Messages in events");
  await page.getByRole("row").nth(2).getByRole("cell", { name: "9", exact: true }).first().waitFor();
  assert.equal(await page.getByRole("row").count(), 3);
});

await test("a long search shows its progress, and can be cancelled and continued", async () => {
  // A real search of this length needs millions of messages, so the test supplies the portions.
  let isLast = false;
  await page.route("**/mixed/messages?*", async (route) => {
    await page.waitForTimeout(100);
    const next = isLast ? null : "1-2";
    await route.fulfill({ json: { messages: [], next, examined: 10, left: isLast ? 0 : 500, unread: {} } });
  });
  await open("queues/%2F/mixed/messages?text=x", "Messages in mixed");
  await page.getByText(/[2-9]0 examined, at most 500 left/).waitFor();
  assert.equal(await page.getByRole("progressbar").count(), 1);
  await button("Cancel").click();
  await page.getByText("No match so far.").waitFor();
  isLast = true;
  await button("Search on").click();
  await page.getByText("No message has this").waitFor();
  await page.unrouteAll({ behavior: "wait" });
});

await test("a stream shows its offsets, its lag and the policy that it obeys, and offers no purge", async () => {
  await ask("PUT", "/policies/%2F/short", { pattern: "^events$", definition: { "max-age": "1h" } });
  await open("queues/%2F/events", "Queue events");
  await page.getByText("Last offset9").waitFor();
  assert.deepEqual((await cells("Readers", "audit")).slice(3), ["3", "2", "9"]);
  assert.deepEqual(await cells("Stored offsets", "billing"), ["billing", "3", "6"]);
  assert.deepEqual(await cells("Settings and where", "max-age"), [
    "max-age",
    "1h",
    "policy short",
    "7D from argument x-max-age",
  ]);
  assert.equal(await button("Purge…").count(), 0);
  await unfold("Defaults");
  await picture("stream");
  await open("queues", "Queues");
  await page.getByRole("row").filter({ hasText: "events" }).getByRole("checkbox").check();
  await button("Delete…").waitFor();
  assert.equal(await button("Purge…").count(), 0);
});

await test("a stream's messages are listed without the form for basic.get, which a stream refuses", async () => {
  await open("queues/%2F/events/messages", /Messages in/);
  await page.getByRole("table", { name: "Messages" }).waitFor();
  assert.equal(await page.getByText("Get messages as a client does").count(), 0);
});

await test("an offline MQTT session is deleted after its loss has been named", async () => {
  await open("mqtt", "MQTT");
  await row("Sessions", "valve").waitFor();
  assert.equal(await row("Sessions", "gateway").count(), 0);
  await page.getByLabel("Also connected clients").check();
  assert.equal((await cells("Sessions", "gateway")).at(-1), "");
  await picture("mqtt-lists");
  await row("Sessions", "pump/1").getByRole("button").click();
  await agree("Delete the session of pump/1 with 1 message", "pump/1");
  await row("Sessions", "pump/1").waitFor({ state: "detached" });
});

await test("retained messages are paged, and cleared singly or by a filter", async () => {
  await button("Next").click();
  await row("Retained messages", "sensors/29/state").getByRole("button").click();
  await agree("Clear 1 retained message of", "sensors/29/state");
  assert.equal((await ask("GET", "/mqtt/retained/%2F")).items.length, 29);
  await page.getByLabel("Topic filter").fill("sensors/+/state");
  await row("Retained messages", "sensors/00/state").waitFor();
  await button("Clear all that match…").click();
  await agree("Clear 29 retained messages", "sensors/+/state");
  await page.getByText("There is no such message.").waitFor();
  assert.deepEqual(faults, []);
});

await end();
