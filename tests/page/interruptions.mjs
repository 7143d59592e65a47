// Nodes die while an operator moves messages or alters a queue, and the network divides a cluster of three.
//   node interruptions.mjs URL: run on the host of the first node. It asks for faults as cluster.mjs does.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createInterface } from "node:readline";
import { api, end, test, visitor } from "./browser.mjs";
import { startProxy } from "./proxy.mjs";

const [url] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const fault = async (words) => {
  console.log(`@ ${words}`);
  await lines.next();
};

const TOTAL = 3000;
const UNKNOWN = "It is unknown whether it has carried out the request.";
const ask = api(url);
const proxy = await startProxy(new URL(url).port);
const { page, logIn, open, button, agree, faults } = await visitor(proxy.url);
const dialog = page.getByRole("dialog");
const banner = page.getByRole("banner");
const healthy = () => banner.getByText("Healthy · can lose 1 node").waitFor();

const client = (host, code) =>
  execFileSync("/usr/bin/python3", [
    "-c",
    `import pika
channel = pika.BlockingConnection(pika.ConnectionParameters("${host}", credentials=pika.PlainCredentials("app", "app"))).channel()
${code}`,
  ]).toString();

/** Declares a queue that `host` leads, and fills it with numbered messages. */
async function declare(host, name, messages = 0) {
  client(
    host,
    `channel.queue_declare("${name}", durable=True)
channel.tx_select()
for at in range(${messages}): channel.basic_publish("", "${name}", str(at), pika.BasicProperties(delivery_mode=2))
channel.tx_commit()`,
  );
  const state = () => ask("GET", `/queues/%2F/${name}`);
  while ((await state()).online?.length !== 3) await page.waitForTimeout(100);
  assert.equal((await state()).leader, `rabbit@${host}`);
}

function assertHasEachMessageOnce(queue) {
  const bodies = client(
    "n1",
    `for _, _, body in channel.consume("${queue}", inactivity_timeout=0.2):
    if body: print(int(body))
    elif channel.queue_declare("${queue}", passive=True).method.message_count == 0: break`,
  );
  const numbers = bodies.trim().split("\n").map(Number);
  assert.deepEqual(
    numbers.sort((a, b) => a - b),
    [...Array(TOTAL).keys()],
  );
}

async function moveAll(from, to) {
  await page.getByLabel("To the queue").fill(to);
  await button("Move all messages").click();
  await button(`Move all messages from ${from} to ${to}`).click();
}

/** Moves in the shortest portions until `host` dies, which happens during the first after some progress. */
async function moveAndKill(from, to, host) {
  let death;
  await page.route(`**/${from}/move`, async (route) => {
    await death;
    const within = death ? {} : { within: 0 };
    if (!death && (await dialog.getByText(/Moved [1-9]/).count())) death = fault(`kill ${host}`);
    await route.continue({ postData: { ...route.request().postDataJSON(), ...within } });
  });
  await open(`queues/%2F/${from}`, `Queue ${from}`);
  await button("Move…").click();
  await moveAll(from, to);
  await button("Close").waitFor();
  await death;
  await page.unrouteAll();
  assert.ok(death, "the move has ended before the death");
  const said = await dialog.innerText();
  await button("Close").click();
  return said;
}

async function previewLimit(queue) {
  await open(`queues/%2F/${queue}`, `Queue ${queue}`);
  await button("Alter…").click();
  await page.getByLabel("Queue arguments").fill(`x-max-length=${2 * TOTAL}`);
  await page.getByLabel("Queue type").selectOption("quorum");
  await button("Preview the change").click();
  await page.getByRole("button", { name: /^Apply/ }).click();
  await dialog.getByRole("textbox").fill(queue);
}

await ask("PUT", "/users/app", { password: "app", tags: "" });
await ask("PUT", "/permissions/%2F/app", { configure: ".*", write: ".*", read: ".*" });
await page.goto(proxy.url);
await logIn();

await test("a move goes on when the leader of its queue dies, and moves each message once", async () => {
  await declare("n2", "failed", TOTAL);
  await declare("n3", "retried");
  const said = await moveAndKill("failed", "retried", "n2");
  await fault("start n2");
  assert.match(said, /Moved (3,000|at least [\d,]+) messages from failed to retried\.[^:]*Close$/);
  assert.equal((await ask("GET", "/queues/%2F/failed")).messages, 0);
  assertHasEachMessageOnce("retried");
});

await test("a move whose page's node dies claims no exact count, and its repetition moves the rest", async () => {
  await healthy();
  await declare("n1", "parked", TOTAL);
  await declare("n2", "resumed");
  const said = await moveAndKill("parked", "resumed", "n1");
  try {
    assert.match(said, /Moved at least [\d,]+ messages? from parked/);
    assert.ok(said.includes(UNKNOWN), said);
    await banner.getByText(/No answer|does not answer/i).waitFor();
  } finally {
    await fault("start n1");
  }
  await healthy();
  await moveAll("parked", "resumed");
  await button("Close").click();
  assertHasEachMessageOnce("resumed");
});

await test("an alteration whose queue loses its leader is made, and keeps the messages", async () => {
  await healthy();
  await declare("n3", "orders", TOTAL);
  await previewLimit("orders");
  await fault("pause n3");
  try {
    const sent = [page.waitForRequest(/orders\/alter\?plan=/), button("Alter orders").click()];
    await Promise.all(sent).finally(() => fault("kill n3"));
    await dialog.waitFor({ state: "hidden" });
  } finally {
    await fault("start n3");
  }
  const { type, arguments: given } = await ask("GET", "/queues/%2F/orders?allow_unknown_counts=true");
  assert.deepEqual([type, given["x-max-length"]], ["quorum", 2 * TOTAL]);
  assertHasEachMessageOnce("orders");
});

await test("an alteration whose answer dies with the page's node is unknown, and shows after the return", async () => {
  await healthy();
  await declare("n1", "invoices", TOTAL);
  await previewLimit("invoices");
  proxy.onAnswer = async (request, _, response) => {
    if (!request.url.includes("/alter?plan=")) return false;
    await fault("kill n1");
    if (!response.headersSent) response.writeHead(502).end();
    return true;
  };
  try {
    await agree("Alter invoices", undefined, UNKNOWN);
  } finally {
    proxy.onAnswer = undefined;
    await fault("start n1");
  }
  await page.getByRole("table", { name: "Former arguments" }).waitFor();
  assertHasEachMessageOnce("invoices");
});

await test("a broken link between two other nodes is named", async () => {
  await healthy();
  await open("nodes", "Nodes");
  await fault("cut n2 n3");
  try {
    await page.getByText("rabbit@n2 cannot reach rabbit@n3: look at the network").waitFor();
    await banner.getByText(/^\W*Attention/).waitFor();
  } finally {
    await fault("heal n2");
  }
});

await test("a node that is cut off reports the outage, cannot purge, and later tells the failover", async () => {
  await healthy();
  await declare("n1", "stranded", TOTAL);
  await open("queues/%2F/stranded", "Queue stranded");
  await button("Purge…").click();
  await dialog.getByRole("textbox").fill("stranded");
  await fault("cut n1");
  try {
    await banner.getByText("Outage: no majority").waitFor();
    await button("Purge 3,000 messages from stranded").click();
    await dialog.getByText("Something has changed meanwhile").waitFor();
    await dialog.getByRole("textbox").fill("stranded");
    await button("Purge an unknown number of messages from stranded").click();
    await button("Close").waitFor();
    assert.match(await dialog.locator(".trouble").innerText(), /majority|unavailable|leader/);
    await button("Close").click();
  } finally {
    await fault("heal n1");
  }
  await healthy();
  await open("failovers", "Failovers");
  await page
    .getByRole("row", { name: /stranded.*rabbit@n1.*the node (fell silent|lost its majority)/ })
    .waitFor();
  assertHasEachMessageOnce("stranded");
  assert.deepEqual(faults, []);
});
await end();
