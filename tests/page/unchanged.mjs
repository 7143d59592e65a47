// Data pass through the page unchanged: numbers, copies of messages, moves and the routing test.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { api, test, visitor } from "./browser.mjs";

const BIG = "1234567890123456789";
const CONNECT = `import datetime, decimal, sys, pika
channel = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(sys.argv[1]), "exact")).channel()
channel.confirm_delivery()
`;

export async function unchanged(url, port) {
  const ask = api(url);
  const client = (code) => execFileSync("/usr/bin/python3", ["-c", CONNECT + code, port]).toString();
  const declare = (name) => ask("PUT", `/queues/exact/${name}`, { durable: true });
  const messages = async (name) => (await ask("GET", `/queues/exact/${name}/messages`)).messages;
  const length = async (name) => (await ask("GET", `/queues/exact/${name}`)).messages;
  const publish = (routing_key, body, properties = {}, exchange = "amq.default") =>
    ask("POST", `/exchanges/exact/${exchange}/publish`, {
      routing_key,
      properties,
      payload: Buffer.from(body).toString("base64"),
      payload_encoding: "base64",
    });
  await ask("PUT", "/vhosts/exact");
  await ask("PUT", "/permissions/exact/guest", { configure: ".*", write: ".*", read: ".*" });
  await declare("matched");
  await ask("POST", "/bindings/exact/e/amq.headers/q/matched", `{"arguments":{"id":${BIG},"share":1.0}}`);
  const { page, open, unfold, logIn, title, button, agree, faults, leave } = await visitor(url);
  const downloaded = async () => {
    const [file] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
    return readFileSync(await file.path());
  };
  const openFirst = async (queue) => {
    await open(`queues/exact/${queue}/messages`, `Messages in ${queue}`);
    await page.getByRole("button", { name: /^▸/ }).first().click();
  };
  const publishAgain = async (edit) => {
    await button("Publish again…").click();
    await edit?.();
    await button("Publish").click();
    await page.getByText("At least one queue has it.").waitFor();
  };
  const moveAll = async (target) => {
    await page.getByLabel("To the queue").fill(target);
    await button("Move all messages").click();
  };
  await page.goto(url);
  await logIn();
  await title("Overview").waitFor();

  await test("downloaded definitions keep large integers and 1.0", async () => {
    await open("definitions", "Definitions");
    assert.match(String(await downloaded()), new RegExp(`"id":${BIG},"share":1\\.0`));
  });

  await test("the routing test uses the typed headers, also behind another exchange", async () => {
    await ask("POST", "/bindings/exact/e/amq.fanout/e/amq.headers", {});
    for (const exchange of ["amq.fanout", "amq.headers"]) {
      await open(`exchanges/exact/${exchange}`, exchange);
      const region = page.getByRole("region", { name: "Where would it go?" });
      await region.getByLabel("Headers").fill(`id=${BIG}\nshare=1.0`);
      await region.getByText("'matched'").waitFor();
      await region.getByLabel("Headers").fill("id=1234567890123456788\nshare=1.0");
      await region.getByText("reaches no queue").waitFor();
    }
    await assert.rejects(ask("GET", "/explain/route/exact/amq.headers?headers=[1]"), /400/);
  });

  await test("typed numbers are published and shown exactly, and the raw view has the text itself", async () => {
    await page.getByRole("cell", { name: `id: ${BIG}, share: 1.0` }).waitFor();
    const body = `{"order":${BIG},   "price":1.50}`;
    const form = await unfold("Publish a message");
    await form.getByLabel("Message").fill(body);
    await form.getByLabel("Headers").fill(`id=${BIG}\nshare=1.0`);
    await button("Publish").click();
    await page.getByText("At least one queue has it.").waitFor();
    await openFirst("matched");
    await page.locator("dd", { hasText: BIG }).waitFor();
    assert.equal(await page.locator("main pre").textContent(), `{\n  "order": ${BIG},\n  "price": 1.50\n}`);
    await page.getByLabel("Raw").check();
    await page.locator("pre", { hasText: `"id":${BIG},"share":1.0` }).waitFor();
    assert.equal(await page.locator("main pre").last().textContent(), body);
  });

  await test("binary, gzip, long and multi-line bodies are downloaded and published again whole", async () => {
    const bodies = {
      binary: randomBytes(600_000),
      packed: gzipSync("packed text"),
      long: Buffer.from("é".repeat(100_000)),
      lines: Buffer.from("one\r\ntwo\n"),
    };
    for (const [queue, body] of Object.entries(bodies)) {
      await declare(queue);
      await publish(queue, body, { delivery_mode: 1, message_id: queue });
      await openFirst(queue);
      assert.ok(body.equals(await downloaded()), `the download of ${queue}`);
      await publishAgain();
      const all = { count: 9, ackmode: "ack_requeue_false", encoding: "base64" };
      const [original, copy] = await ask("POST", `/queues/exact/${queue}/get`, all);
      assert.ok(body.equals(Buffer.from(copy.payload, "base64")), `the copy of ${queue}`);
      assert.deepEqual(copy.properties, original.properties);
    }
    await button("Download").click();
    await page.getByText("the message is no longer in the queue").waitFor();
  });

  await test("an edited copy keeps the types of its other headers", async () => {
    await declare("typed");
    await declare("edited");
    client(`channel.basic_publish("", "typed", "wrong", pika.BasicProperties(headers={"raw": b"\\xff",
      "at": datetime.datetime(2020, 1, 2), "price": decimal.Decimal("1.25"), "old": 1}))`);
    await openFirst("typed");
    await publishAgain(async () => {
      const headers = page.getByLabel("Headers", { exact: true });
      await headers.fill((await headers.inputValue()).replace("old=1", `new=${BIG}`));
      await page.getByLabel("Message", { exact: true }).fill("right\nnow");
      await page.getByLabel("Routing key", { exact: true }).fill("edited");
    });
    client(`_, properties, body = channel.basic_get("edited", auto_ack=True)
headers = {**properties.headers, "at": properties.headers["at"].year}
assert headers == {"raw": b"\\xff", "at": 2020, "price": decimal.Decimal("1.25"), "new": ${BIG}}, headers
assert body == b"right\\nnow", body`);
  });

  await test("a message that a client holds can be downloaded", async () => {
    await declare("held");
    await publish("held", "in work");
    const [{ id }] = await messages("held");
    const address = `${url.replace("broker.test", "127.0.0.1")}api/queues/exact/held/messages/${id}/body`;
    const body = client(`import urllib.request
channel.basic_get("held")
request = urllib.request.Request("${address}", headers={"authorization": "Basic ${btoa("guest:guest")}"})
print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read().decode())`);
    assert.equal(body, "in work\n");
  });

  await test("the node copies from a stream, and only with both permissions and valid edits", async () => {
    await ask("PUT", "/queues/exact/log", { durable: true, arguments: { "x-queue-type": "stream" } });
    await publish("log", "entry");
    const copy = `/queues/exact/log/messages/${(await messages("log"))[0].id}/publish`;
    await ask("PUT", "/users/copier", { password: "copier", tags: "management" });
    for (const rights of [
      { read: ".*", write: "" },
      { read: "", write: ".*" },
    ]) {
      await ask("PUT", "/permissions/exact/copier", { configure: "", ...rights });
      await assert.rejects(api(url, "copier")("POST", copy, {}), /refused/i);
    }
    await ask("DELETE", "/users/copier");
    for (const edit of [{ payload: 1 }, { remove_headers: [1] }, { set_headers: [] }, { exchange: "x" }])
      await assert.rejects(ask("POST", copy, edit), /400/);
    await ask("POST", copy, {});
    assert.deepEqual(
      (await messages("log")).map((one) => one.payload),
      ["entry", "entry"],
    );
  });

  await test("Move all keeps the exchange and the key, refuses the queue itself, and counts", async () => {
    for (const name of ["source", "target"]) await declare(name);
    await ask("POST", "/bindings/exact/e/amq.topic/q/source", { routing_key: "#" });
    await publish("order.paid", "x", {}, "amq.topic");
    await open("queues/exact/source", "Queue source");
    await button("Move…").click();
    await moveAll("source");
    await page.getByText("cannot be moved to itself").waitFor();
    await moveAll("target");
    await agree("Move all messages from source", undefined, "Moved 1 message from source to target.");
    const [{ exchange, routing_key }] = await messages("target");
    assert.deepEqual([exchange, routing_key], ["amq.topic", "order.paid"]);
    await moveAll("target");
    await agree("Move all messages from source", undefined, "Moved 0 messages from source to target.");
  });

  await test("a move from several queues counts each, and goes on after one that has gone", async () => {
    const sources = { "part-a": 2, "part-b": 1, "part-c": 3 };
    await declare("whole");
    for (const [name, messages] of Object.entries(sources)) {
      await declare(name);
      for (let at = 0; at < messages; at++) await publish(name, `${name}${at}`);
    }
    await open("queues", "Queues");
    await page.getByRole("searchbox", { name: /name/i }).fill("part-");
    for (const name of Object.keys(sources))
      await page.getByRole("checkbox", { name: `Choose ${name}`, exact: true }).check();
    await button("Move messages…").click();
    await moveAll("part-c");
    await page.getByText("cannot be moved to itself").waitFor();
    await moveAll("whole");
    await ask("DELETE", "/queues/exact/part-b");
    await button("Move all messages from 3 queues to whole").click();
    await button("Close").waitFor();
    const said = await page.getByRole("dialog").innerText();
    assert.match(said, /Moved 2 messages from part-a to whole.*Moved 3 messages from part-c.*part-b: /s);
    await button("Close").click();
    assert.deepEqual(
      (await messages("whole")).map((one) => one.payload),
      ["part-a0", "part-a1", "part-c0", "part-c1", "part-c2"],
    );
    await open("queues/exact/source", "Queue source");
    await button("Move…").click();
  });

  await test("a move shows its progress, stops with the exact count, and leaves later messages", async () => {
    const total = 20_000;
    await declare("bulk");
    client(`plain = channel.connection.channel()
for _ in range(${total - 1}): plain.basic_publish("", "source", "x")
plain.close()
channel.basic_publish("", "source", "x")`);
    let requests = 0;
    // The shortest portions let the move take many requests on any host.
    await page.route("**/source/move", async (route) => {
      if (++requests === 2) {
        await page.getByRole("progressbar", { name: "Messages moved" }).waitFor();
        await button("Stop").click();
      }
      if (requests === 4) await publish("source", "later");
      const within = requests <= 3 ? { within: 0 } : {};
      await route.continue({ postData: { ...route.request().postDataJSON(), ...within } });
    });
    await moveAll("bulk");
    await button("Move all messages from source to bulk").click();
    await page.getByText("Stopped.").waitFor();
    const moved = await length("bulk");
    await page.getByText(`Moved ${moved.toLocaleString("en")} message`).waitFor();
    assert.deepEqual([requests, await length("source")], [2, total - moved]);
    await button("Close").click();
    await moveAll("bulk");
    await agree("Move all messages from source", undefined, `Moved ${(total - moved).toLocaleString("en")}`);
    assert.deepEqual([await length("source"), await length("bulk")], [1, total]);
    assert.deepEqual(faults, []);
  });

  await test("a limit and the priority of a policy keep all their digits", async () => {
    const stored = async (path) => await page.evaluate((at) => fetch(at).then((one) => one.text()), path);
    await open("limits", "Limits");
    const form = await unfold("Limit a virtual host");
    await form.getByLabel("Virtual host").selectOption("exact");
    await form.getByLabel("Limit").selectOption("max-queues");
    await form.getByLabel("At most").fill(BIG);
    await form.getByRole("button", { name: "Set limit" }).click();
    await form.getByText("Set.").waitFor();
    assert.match(await stored("api/vhost-limits/exact"), new RegExp(`"max-queues":${BIG}`));

    await ask(
      "PUT",
      "/policies/exact/first",
      `{"pattern":"^$","priority":${BIG},"definition":{"max-length":1}}`,
    );
    await open("policies", "Policies");
    await page.getByRole("row", { name: BIG }).getByRole("button", { name: "Change" }).click();
    await page.getByLabel("Definition").fill("max-length=2");
    await page.getByRole("button", { name: /^Save/ }).click();
    await agree("Save policy first");
    assert.match(await stored("api/policies/exact/first"), new RegExp(`"max-length":2.*"priority":${BIG}`));
  });

  await leave();
  await ask("DELETE", "/vhosts/exact");
}
