// The page below a path prefix, over the node's own TLS and behind a proxy that ends TLS:
//   node tls.mjs HTTPS_URL HTTP_PORT FOLDER_OF_THE_CERTIFICATE
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { api, end, test, visitor } from "./browser.mjs";
import { startProxy } from "./proxy.mjs";

const [direct, port, folder] = process.argv.slice(2);
const ask = api(`http://127.0.0.1:${port}/mq/`);
const [key, cert] = ["key", "cert"].map((name) => readFileSync(`${folder}/${name}.pem`));
const proxy = await startProxy(port, "/mq/", { key, cert });
const publish = (routing_key) =>
  ask("POST", "/exchanges/%2F/amq.default/publish", {
    routing_key,
    payload: "x",
    payload_encoding: "string",
    properties: {},
  });

/** Runs `act` with a user who has logged in and sees the list of queues, which has the new, empty `queue`. */
async function visit(url, queue, act) {
  await ask("PUT", `/queues/%2F/${queue}`, { durable: true });
  const person = await visitor(url, { ignoreHTTPSErrors: true, bypassCSP: false });
  const { page } = person;
  const showsCount = (count) =>
    page.getByRole("row", { name: new RegExp(`${queue} .* 1 of 1 ${count} `) }).waitFor();
  try {
    await page.goto(`${url}#/queues`);
    await person.logIn();
    await showsCount(0);
    await act({ ...person, showsCount });
    assert.deepEqual(person.faults, []);
  } finally {
    proxy.onAnswer = undefined;
    await person.leave();
  }
}

for (const [queue, url, way] of [
  ["direct", direct, "over the node's TLS"],
  ["proxied", proxy.url, "behind a proxy that ends TLS"],
])
  await test(`${way}, the page follows a queue, purges it, downloads, and has a secure cookie`, () =>
    visit(url, queue, async ({ page, open, button, agree, logOut, showsCount }) => {
      const [{ secure, httpOnly, path }] = await page.context().cookies();
      assert.deepEqual([secure, httpOnly, path], [true, true, "/mq"]);
      await publish(queue);
      await showsCount(1);
      await page.getByRole("link", { name: queue, exact: true }).click();
      await page.reload();
      await button("Purge…").click();
      await agree(`Purge 1 message from ${queue}`, queue);
      assert.equal((await ask("GET", `/queues/%2F/${queue}`)).messages, 0);
      await open("definitions", "Definitions");
      const [file] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
      assert.match(readFileSync(await file.path(), "utf8"), new RegExp(`"name":"${queue}"`));
      await logOut();
      await page.getByLabel("Password").waitFor();
      assert.deepEqual(await page.context().cookies(), []);
    }));

await test("figures stay current behind a proxy that holds streams back and breaks an answer off", async () => {
  let isBroken = false;
  proxy.onAnswer = (request, answer, response) => {
    if (request.url.includes("/api/live")) return true;
    if (isBroken || !request.url.includes("/api/queues")) return false;
    isBroken = true;
    response.writeHead(200, answer.headers).write("{", () => response.socket.end());
    return true;
  };
  await visit(proxy.url, "buffered", async ({ showsCount }) => {
    assert.ok(isBroken);
    await publish("buffered");
    await showsCount(1);
  });
});
await end();
