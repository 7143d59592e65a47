// The age and the fate of messages, stuck and protected queues, and the audit events:
//   node accounting.mjs URL AMQP_PORT [FOLDER FOR PICTURES]
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { api, end, test, visitor } from "./browser.mjs";
import { taker } from "./why.mjs";

const [url, port, pictures] = process.argv.slice(2);
const ask = api(url);
const { page, logIn, open, title, button, agree, faults } = await visitor(url);
const picture = (name) => pictures && page.screenshot({ path: `${pictures}/${name}.png`, fullPage: true });
const publish = (routing_key, body = Buffer.from("m"), exchange = "amq.default") =>
  ask("POST", `/exchanges/%2F/${exchange}/publish`, {
    routing_key,
    payload: body.toString("base64"),
    payload_encoding: "base64",
    properties: {},
  });
const MARKUP = "<img src=x onerror=alert(1)>";
await page.goto(url);
await logIn();

await test("the overview names a hung consumer, but no retry queue and no offline device", async () => {
  await ask("PUT", "/operator-policies/%2F/soon", { pattern: "", definition: { "stuck-after": 1000 } });
  await ask("PUT", "/queues/%2F/retry", {
    arguments: { "x-message-ttl": 600_000, "x-dead-letter-exchange": "" },
  });
  await ask("PUT", "/queues/%2F/work", {});
  await publish("retry");
  await publish("work");
  const stop = await taker(port, "work", 1, "worker");
  try {
    await page.getByText(/work \(\/\) is stuck: consumer .* restart it/).waitFor();
    await page.getByRole("heading", { name: "1 thing needs you" }).waitFor();
    await picture("stuck");
    await open("queues?sort=oldest_message_age_ms&reverse=true", "Queues");
    await page.getByRole("row", { name: /work .*stuck \S+ 1 of 1 0 1 [\d.]+ (s|min)/ }).waitFor();
    assert.deepEqual(await page.getByRole("link", { name: /^(retry|work)$/ }).allInnerTexts(), [
      "retry",
      "work",
    ]);
    await picture("ages");
  } finally {
    await stop();
  }
});

await test("a queue tells how many messages have expired, and can be paused but not deleted", async () => {
  await ask("PUT", "/policies/%2F/keep", { pattern: "^brief$", definition: { protected: true } });
  await ask("PUT", "/queues/%2F/brief", { arguments: { "x-message-ttl": 1 } });
  for (let at = 0; at < 3; at++) await publish("brief");
  await open("queues/%2F/brief", "Queue brief");
  await page.getByRole("region", { name: "Where the messages went" }).getByText("Expired3").waitFor();
  assert.ok((await button("Delete…").isDisabled()) && (await button("Purge…").isDisabled()));
  await button("Pause…").click();
  await agree("Pause the deliveries of brief");
  await page.getByText("deliveries are paused").waitFor();
  await picture("account");
  await button("Resume…").click();
  await agree("Resume the deliveries of brief");
  await button("Pause…").waitFor();
});

await test("a paced queue names the limit for which its messages wait", async () => {
  const definition = { "max-delivery-rate": 0.001, "stuck-after": 0 };
  await ask("PUT", "/operator-policies/%2F/pace", { pattern: "^paced$", priority: 1, definition });
  await ask("PUT", "/queues/%2F/paced", {});
  for (let at = 0; at < 3; at++) await publish("paced");
  const stop = await taker(port, "paced", 5, "worker");
  try {
    await open("queues", "Queues");
    await page.getByRole("row", { name: /paced .*at max-delivery-rate/ }).waitFor();
    await open("queues/%2F/paced", "Queue paced");
    await page.getByText("2 messages wait: a policy limits the deliveries to 0.001 a second").waitFor();
    await picture("paced");
  } finally {
    await stop();
  }
});

await test("an exchange shows an unroutable key as text, with its publisher", async () => {
  await publish(MARKUP, undefined, "amq.direct");
  await open("exchanges/%2F/amq.direct", "Exchange amq.direct");
  await page.getByRole("row").filter({ hasText: MARKUP }).getByText("guest on http").waitFor();
  await picture("unroutable");
});

await test("the page of a deleted queue leads to the user who deleted it", async () => {
  const address = `queues/%2F/${encodeURIComponent(MARKUP)}`;
  await ask("PUT", `/${address}`, {});
  await ask("DELETE", `/${address}`);
  await open(address, "There is no such queue");
  await page.getByRole("link", { name: "Search the audit events" }).click();
  await title("Audit").waitFor();
  await page.getByRole("row", { name: `delete_queue ${MARKUP} / guest` }).waitFor();
  assert.equal(await page.getByRole("row").count(), 3);
  await picture("audit");
});

for (const [name, content, note] of [
  ["small", '{"city": "Zürich"}', "This is the content"],
  ["huge", "ü".repeat(20_000_000), "only the beginning"],
  ["long", randomBytes(150_000).toString("base64"), "only the beginning"],
])
  await test(`a ${name} gzip body is shown as text, up to a limit`, async () => {
    await ask("PUT", `/queues/%2F/${name}`, {});
    await publish(name, gzipSync(content));
    await open(`queues/%2F/${name}/messages`, `Messages in ${name}`);
    await page.locator("tbody button").first().click();
    await page.getByText(note).waitFor();
    const shown = await page.locator("pre").innerText();
    assert.ok(shown.includes(content.slice(1, 16)) && Buffer.byteLength(shown) <= 256 * 1024);
    if (name === "small") await picture("gzip");
  });

await test("no script has failed", async () => assert.deepEqual(faults, []));
await end();
