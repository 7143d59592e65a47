// An operator walks through every view of the last node of three. No view may show an unknown figure as 0.
//   node outage.mjs URL [FOLDER FOR PICTURES]: run on the host of the first node. It asks for faults as cluster.mjs does.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { api, end, test, visitor } from "./browser.mjs";

const [url, pictures] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const ask = api(url);
const { page, logIn, title, button, faults } = await visitor(url);
const main = page.getByRole("main");

/** Starts a consumer that connects to `host`. */
async function consume(host, queue, name) {
  const code = `import pika
login = pika.PlainCredentials("app", "app")
names = {"connection_name": "${name}"}
channel = pika.BlockingConnection(pika.ConnectionParameters("${host}", credentials=login, client_properties=names)).channel()
channel.basic_qos(prefetch_count=1)
channel.basic_consume("${queue}", lambda *_: None, consumer_tag="${name}")
print("takes", flush=True)
channel.start_consuming()`;
  const client = spawn("/usr/bin/python3", ["-c", code], { stdio: ["ignore", "pipe", "ignore"] });
  process.on("exit", () => client.kill());
  await Promise.race([once(client.stdout, "data"), once(client, "exit").then(() => assert.fail(name))]);
}

async function declare(name, messages, type = "quorum") {
  await ask("PUT", `/queues/%2F/${name}`, { durable: true, arguments: { "x-queue-type": type } });
  const message = { routing_key: name, payload: "x", payload_encoding: "string", properties: {} };
  for (let sent = 0; sent < messages; sent++)
    await ask("POST", "/exchanges/%2F/amq.default/publish", message);
}

await ask("PUT", "/users/app", { password: "app", tags: "" });
await ask("PUT", "/permissions/%2F/app", { configure: ".*", write: ".*", read: ".*" });
await ask("PUT", "/vhost-limits/%2F/max-stored-bytes", { value: 1 << 30 });
await ask("PUT", "/exchanges/%2F/later", {
  type: "x-delayed-message",
  durable: true,
  arguments: { "x-delayed-type": "direct" },
});
await declare("orders", 20);
await declare("events", 5, "stream");
await declare("idle", 0);
await declare("abandoned", 0);
await consume("n1", "orders", "living");
await consume("n1", "idle", "patient");
for (const queue of ["orders", "abandoned"]) await consume("n2", queue, "lost");
await page.goto(url);
await logIn();
await page.getByRole("banner").getByText("Healthy · can lose 1 node").waitFor();
for (const host of ["n2", "n3"]) {
  console.log(`@ kill ${host}`);
  await lines.next();
}
await page.getByRole("banner").getByText("Outage: no majority").waitFor();
while ((await ask("GET", "/queues?columns=counts")).some((one) => !one.counts))
  await page.waitForTimeout(200);

const shows = (text) => main.getByText(text).first().waitFor();
const row = (name) => main.getByRole("row", { name }).first().waitFor();
const fact = (name, value) =>
  main.locator(`dt:text-is("${name}") + dd`).filter({ hasText: value }).first().waitFor();
const DASH = /^–$/;
const ABSENT = "do not include rabbit@n2, rabbit@n3";
const { name: connection } = (await ask("GET", "/connections")).find(
  (one) => one.user_provided_name === "living",
);

/** The address of each view, and what it must show. */
const VIEWS = [
  [[], () => Promise.all([fact("Consumers", /^~2$/), shows("is estimated while 4 queues are unavailable")])],
  [["connections"], () => Promise.all([shows("living"), shows(ABSENT)])],
  [["connections", connection], () => shows("living")],
  [["channels"], () => shows(ABSENT)],
  [["channels", `${connection} (1)`], () => row(/orders.*waits for a leader/)],
  [["exchanges"], () => row(/later/)],
  [["exchanges", "/", "later"], () => shows("Delayed messages (–)")],
  [
    ["queues"],
    () => Promise.all([row(/orders .* 1 of 3 ~\d+ – .* ~1/), row(/abandoned .* 1 of 3 – – – – – –/)]),
  ],
  [
    ["queues", "/", "orders"],
    () => Promise.all([fact("Ready", /^~\d+$/), fact("Stored", /^~/), row(/living.*waits for a leader/)]),
  ],
  [["queues", "/", "idle"], () => Promise.all([fact("Ready", DASH), row(/patient.*waits for a leader/)])],
  [["queues", "/", "abandoned"], () => shows("No consumer is known")],
  [["queues", "/", "events"], () => Promise.all([fact("Ready", /^~\d$/), fact("Last offset", DASH)])],
  [["queues", "/", "orders", "messages"], () => main.locator(".trouble").first().waitFor()],
  [["mqtt"], () => shows("There is no such session.")],
  [
    ["nodes"],
    async () => {
      await row(/rabbit@n2 disc .*no answer/);
      await button("Rebalance leaders").click();
      await shows("no leader was moved");
    },
  ],
  [["nodes", "rabbit@n1"], () => fact("Does not reach", "rabbit@n2, rabbit@n3")],
  [["nodes", "rabbit@n2"], () => Promise.all([fact("State", "no answer"), fact("Does not reach", DASH)])],
  [["balancing"], () => main.locator(".trouble").first().waitFor()],
  [["timeline"], () => row(/node lost rabbit@n2/)],
  [["failovers"], () => main.getByRole("table").first().waitFor()],
  [["audit"], () => row(/app/)],
  [["users"], () => row(/app/)],
  [["users", "app"], () => main.getByRole("table").first().waitFor()],
  [["vhosts"], () => row(/^\/ .*~\d+ – ~[\d.]+ (B|KiB)/)],
  [["vhosts", "/"], () => Promise.all([fact("Ready", /^~\d+$/), fact("Unacked", DASH), shows(ABSENT)])],
  [["policies"], () => shows("There are no policies.")],
  [["shovels"], () => shows("There are no shovels.")],
  [["federation"], () => shows("There are no upstreams.")],
  [["migration"], () => title("Migration").waitFor()],
  [["limits"], () => row(/max-stored-bytes 1.0 GiB –/)],
  [["definitions"], () => title("Definitions").waitFor()],
];

const UNTRUE =
  /in step|ready \(?\d|(Ready|Unacked|Size|Stored|Consumers)\s+0\b|\b0 B\b(?!\/s)|\b0 messages|reaches all|Nobody takes|No client reads|No message|share the leads|NaN|undefined/;

await test("the walk has every view of the page", () => {
  const table = readFileSync(new URL("src/pages/rest.ts", import.meta.url), "utf8").matchAll(
    /^ {2}"?([\w-]+)"?: \[(.+)\],$/gm,
  );
  const pages = new Map([...table].map(([, name, views]) => [name, views.split(", ")]));
  const walked = VIEWS.flatMap(([parts]) => pages.get(parts[0])?.[parts.length - 1] ?? []);
  assert.ok(pages.has("queues"));
  assert.deepEqual(new Set(walked), new Set([...pages.values()].flat()));
});

for (const [parts, check] of VIEWS)
  await test(`without a majority, /${parts.join("/")} shows only what is known`, async () => {
    await page.goto(`${url}#/${parts.map(encodeURIComponent).join("/")}`);
    await check();
    const name = `outage-${parts.join("-").replace(/\W+/g, "-")}`;
    if (pictures) await page.screenshot({ path: `${pictures}/${name}.png`, fullPage: true });
    assert.doesNotMatch(await main.innerText(), UNTRUE);
    assert.deepEqual(faults, []);
  });
await end();
