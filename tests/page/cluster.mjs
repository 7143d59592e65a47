// An operator works on the nodes and copies of a cluster of three. Then one node dies, and later it freezes. The page, which another node
// serves, names that node and explains the effect. It keeps working, and shows the node's return without being loaded again.
//   node cluster.mjs URL [FOLDER FOR PICTURES]: run on the host of the first node. It asks for faults by lines `@ WORD HOST`, and goes on when
//   a line comes back.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { api, end, test, visitor } from "./browser.mjs";

const [url, pictures] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const fault = async (words) => {
  console.log(`@ ${words}`);
  await lines.next();
};

const ask = api(url);
const { page, logIn, title, open, button, unfold, agree, leave, faults } = await visitor(url);
const others = (await ask("GET", "/nodes?columns=name"))
  .map((one) => one.name)
  .filter((name) => !/n1$/.test(name));
assert.equal(others.length, 2);
const needs = page.getByRole("region", { name: "What needs you" });
const health = page.getByRole("banner");
const picture = async (name) => {
  if (pictures) await page.screenshot({ path: `${pictures}/${name}.png`, fullPage: true });
};
const since = (began) => `     after ${((Date.now() - began) / 1000).toFixed(1)} s`;

await page.goto(url);
await logIn();
await title("Overview").waitFor();
await page.evaluate(() => {
  globalThis.neverLoadedAgain = true;
});
const led = async (node) =>
  (await ask("GET", "/queues?columns=name,leader")).filter((queue) => queue.leader === node).length;
for (let at = 0; at < 9; at++)
  await ask("PUT", `/queues/%2F/ledger${at}`, {
    durable: true,
    arguments: { "x-queue-type": "quorum", "x-queue-leader-locator": "balanced" },
  });

const second = others.find((name) => name.endsWith("n2"));
const third = others.find((name) => name.endsWith("n3"));

await test("a node is put into maintenance, leads nothing meanwhile, and comes back", async () => {
  await open(`nodes/${encodeURIComponent(second)}`, `Node ${second}`);
  await button("Maintenance…").click();
  await agree(`Put ${second} into maintenance`);
  await page.getByText("in maintenance").waitFor();
  assert.equal(await led(second), 0);
  await picture("node-in-maintenance");
  await button("Back into service…").click();
  await agree(`Take ${second} back into service`);
  await button("Maintenance…").waitFor();
  await page.getByRole("link", { name: "Nodes", exact: true }).first().click();
  await button("Rebalance leaders").click();
  await page.getByText("The nodes share the leads anew.").waitFor();
  for (let wait = 100; (await led(second)) === 0 && wait > 0; wait--) await page.waitForTimeout(100);
  assert.ok((await led(second)) > 0, `${second} leads nothing again`);
});

await test("a purge counts the messages that another node leads, and is refused when they have grown", async () => {
  const { name } = (await ask("GET", "/queues?columns=name,leader")).find((one) => one.leader === second);
  const message = { routing_key: name, payload: "x", payload_encoding: "string", properties: {} };
  const publish = () => ask("POST", "/exchanges/%2F/amq.default/publish", message);
  await publish();
  await open(`queues/%2F/${name}`, `Queue ${name}`);
  await button("Purge…").click();
  await page.getByRole("dialog").getByRole("textbox").fill(name);
  await publish();
  await button(`Purge 1 message from ${name}`).click();
  await page.getByText("Something has changed meanwhile").waitFor();
  await picture("renewed-plan");
  await agree(`Purge 2 messages from ${name}`, name);
  assert.equal((await ask("GET", `/queues/%2F/${name}`)).messages, 0);
});

await test("another node's log is read: the newest line is in view, a word narrows it", async () => {
  await open(`nodes/${encodeURIComponent(third)}`, `Node ${third}`);
  await unfold("Log");
  const lines = page.locator("pre.log");
  await lines.getByText("Server startup complete").waitFor();
  assert.ok(
    await lines.evaluate((box) => box.scrollTop + box.clientHeight >= box.scrollHeight - 1),
    "the end is not in view",
  );
  await picture("node-log");
  await page.getByLabel("Line contains").fill("no such words");
  await lines.getByText("No line.").waitFor();
});

await test("a copy is taken away, made again, and led by the node that is chosen", async () => {
  await open("queues/%2F/ledger0", "Queue ledger0");
  const copies = await unfold("Change copies");
  const copy = (node, state) => page.getByRole("listitem").filter({ hasText: `${node} ${state}` });
  await copies.getByLabel("From").selectOption(third);
  await button("Remove a copy…").click();
  await agree(`Remove the copy of ledger0 on ${third}`);
  await copy(third, "").waitFor({ state: "detached" });
  await button("Add a copy").click();
  await page.getByText(`${third} gets a copy.`).waitFor();
  await copy(third, "has a copy, in step").waitFor();
  await picture("queue-copies");
  const [next] = await page.getByLabel("Copy on").locator("option").allTextContents();
  await page.getByLabel("Copy on").selectOption(next);
  await button("Let it lead").click();
  await copy(next, "leads").waitFor();
  await button("Let it lead").waitFor();
});

await test("balancing is paused and resumed, gets a rate, and shows its plan", async () => {
  await open("nodes", "Nodes");
  await page.getByRole("link", { name: "Balancing" }).click();
  await page.getByRole("table", { name: "Disc nodes" }).getByRole("link", { name: third }).waitFor();
  await page.getByRole("listitem").filter({ hasText: "ledger0 (/) until" }).waitFor();
  await button("Pause balancing").click();
  await button("Resume balancing").waitFor();
  assert.equal((await ask("GET", "/balancing")).state, "paused");
  await button("Resume balancing").click();
  await button("Pause balancing").waitFor();
  await page.getByLabel("Bytes per second").fill("20MiB");
  await button("Set the rate").click();
  await page.getByText("20.0 MiB/s from each node").waitFor();

  // Three nodes with three copies of each queue have no copy to move, so the test supplies a plan.
  const status = await ask("GET", "/balancing");
  const move = { kind: "copy", from: second, to: third, description: "the node is being emptied" };
  const moves = [
    { ...move, vhost: "/", name: "ledger1", under_way: true, bytes_left: 3 << 20 },
    { ...move, kind: "leader", under_way: false, bytes_left: 0 },
  ];
  const plan = { state: "moving", moves, moves_left: 2, expected_end_ms: status.now_ms + 90_000 };
  await page.route("**/api/balancing", (route) => route.fulfill({ json: { ...status, ...plan } }));
  await page.getByRole("row", { name: /ledger1.*copy, under way.*being emptied 3.0 MiB/ }).waitFor();
  await page.getByRole("row", { name: /a hidden queue leader/ }).waitFor();
  await page.getByText("in 1 min 30 s").waitFor();
  await picture("balancing");
  await page.unrouteAll({ behavior: "wait" });
});
await open("", "Overview");

for (const [word, back, host] of [
  ["kill", "start", "n3"],
  ["pause", "resume", "n2"],
]) {
  const node = others.find((name) => name.endsWith(host));
  await test(`${word} of a node: the open page says which and what it means, and that it is back`, async () => {
    await page.getByRole("row", { name: new RegExp(`${node}.*running`) }).waitFor();
    const lost = await led(node);
    let began = Date.now();
    await fault(`${word} ${host}`);
    await needs.getByText(`${node} does not answer. Fault tolerance: can lose 0 more disc nodes`).waitFor();
    console.log(since(began));
    const messages = { routing_key: "ledger0", payload: "x", payload_encoding: "string", properties: {} };
    const chart = page.getByRole("figure", { name: "Queued messages" }).locator(".key", { hasText: "ready" });
    const before = await chart.textContent();
    await ask("POST", "/exchanges/%2F/amq.default/publish", messages);
    await page.waitForFunction((old) => document.querySelector("figure .key")?.textContent !== old, before);
    await page.getByRole("link", { name: "Nodes", exact: true }).first().click();
    await page.getByText(`Nobody reaches ${node}`).waitFor();
    await page.getByText("Fault tolerance: can lose 0 more disc nodes: 2 of 3 disc nodes run").waitFor();
    await page.getByText(`rabbitmqctl forget_cluster_node ${node}`).waitFor();
    await picture(`nodes-${word}`);
    await page.getByRole("link", { name: "Queues", exact: true }).first().click();
    await page.getByRole("row", { name: /ledger1 .*copy missing rabbit@n\d 2 of 3/ }).waitFor();
    await health.getByText("Attention: node down · can lose 0 nodes").waitFor();
    await picture(`queues-${word}`);
    await page.getByRole("link", { name: "Timeline" }).click();
    await page.getByLabel("Node name").fill(node);
    await page.getByLabel("Kind of event").selectOption("node_");
    await page.getByRole("row", { name: new RegExp(`node lost ${node} has (died|fallen silent)`) }).waitFor();
    await picture(`timeline-${word}`);
    await page.getByRole("link", { name: "Overview" }).click();
    began = Date.now();
    await fault(`${back} ${host}`);
    await page.getByRole("row", { name: new RegExp(`${node}.*running`) }).waitFor();
    console.log(since(began));
    assert.ok(lost > 0, `${node} led no queue`);
    const told = new RegExp(`${node} (died|fell silent): ${lost === 1 ? "ledger" : `${lost} queues`}`);
    const charts = page.getByRole("figure", { name: "Messages per second" });
    await charts.getByText("as a table").click();
    await charts.getByText(told).waitFor();
    await page.getByRole("link", { name: "Failovers" }).click();
    await page.getByText(told).waitFor();
    await page
      .getByRole("row", { name: new RegExp(`ledger.*${node}.*the node (died|fell silent).* m?s`) })
      .first()
      .waitFor();
    await picture(`failovers-${word}`);
    await page.getByRole("link", { name: "Overview" }).click();
    await picture(`overview-after-${word}`);
    assert.ok(await page.evaluate(() => globalThis.neverLoadedAgain), "the page was loaded again");
  });
}

await test("a lost majority advises bringing the nodes back, and folds the last resort away", async () => {
  await health.getByText("Healthy · can lose 1 node").waitFor();
  for (const host of ["n2", "n3"]) await fault(`kill ${host}`);
  await needs.getByText(`Start ${second}, ${third}, or repair the network`).waitFor();
  await health.getByText("Outage: no majority").waitFor();
  assert.doesNotMatch(await page.getByRole("main").innerText(), /force_boot/);
  await picture("overview-without-majority");
  await unfold("If the nodes cannot be brought back");
  await needs.getByText("force_boot").waitFor();
});
assert.deepEqual(faults, []);
await leave();
await end();
