// The buttons, forms and links that each page offers to users with each tag and permission.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { api, test, visitor } from "./browser.mjs";

const NONE = { configure: "", write: "", read: "" };
const ALL = { configure: ".*", write: ".*", read: ".*" };
const USERS = {
  nothing: ["management", NONE],
  // A browser cannot read this pattern.
  reader: ["management", { ...NONE, read: "(?i)^JOBS" }],
  writer: ["management", { ...NONE, write: ".*" }],
  builder: ["management", { ...NONE, configure: "^jobs" }],
  developer: ["management", ALL],
  planner: ["policymaker", NONE],
  watcher: ["monitoring", NONE],
  outsider: ["administrator", undefined],
  chief: ["administrator", ALL],
};
const FULL = "developer chief";
const ADMINS = "outsider chief";
const PLANNERS = `planner ${ADMINS}`;

/** For each page: a text that shows that it has loaded, and the users who are offered each control. */
const offersOf = (connection) => [
  ["queues/shop", "jobs", { "Add a queue": `builder ${FULL}` }],
  [
    "queues/shop/jobs",
    "jobs.in",
    {
      Messages: `reader ${FULL}`,
      "Purge…": `reader ${FULL}`,
      "Publish…": `writer ${FULL}`,
      "Pause…": `builder ${FULL}`,
      "Alter…": `builder ${FULL}`,
      "Delete…": `builder ${FULL}`,
      "Move…": FULL,
      Unbind: FULL,
      "Bind to an exchange": FULL,
    },
  ],
  ["queues/shop/jobs/messages", "Look again", { "Get messages as a client does": `reader ${FULL}` }],
  ["exchanges/shop", "jobs.in", { "Add an exchange": `builder ${FULL}` }],
  [
    "exchanges/shop/jobs.in",
    "x-delayed-message",
    {
      "Publish a message": `writer ${FULL}`,
      "Bind a queue or exchange": FULL,
      "Delete exchange": `builder ${FULL}`,
      Later: `reader ${FULL}`,
      "Cancel all…": `reader ${FULL}`, // The reader may purge the only queue behind it.
    },
  ],
  ["mqtt?vhost=shop", "Retained messages", { "Clear all that match…": `writer ${FULL}` }],
  ["policies?vhost=shop", "^limited", { "Add a policy…": PLANNERS, Change: PLANNERS, Delete: PLANNERS }],
  ["vhosts", "shop", { "Add a virtual host": ADMINS, Delete: ADMINS }],
  ["vhosts/shop", "Its queues", { "Delete virtual host": ADMINS }],
  ["limits", "max-queues", { "Limit a user": ADMINS, Clear: ADMINS }],
  ["users", /^Users$|needs the tag administrator/, { "Add a user": ADMINS }],
  ["definitions", /Definitions|needs the tag administrator/, { Download: ADMINS }],
  [connection, /guest|no such|not auth/i, { "Close connection": ADMINS, "Close all of guest": ADMINS }],
];

async function setScene(ask) {
  await ask("PUT", "/vhosts/shop", {});
  await ask("PUT", "/permissions/shop/guest", ALL);
  await ask("PUT", "/queues/shop/jobs", { durable: true });
  await ask("PUT", "/exchanges/shop/jobs.in", {
    type: "x-delayed-message",
    arguments: { "x-delayed-type": "fanout" },
  });
  await ask("POST", "/bindings/shop/e/jobs.in/q/jobs", {});
  await ask("POST", "/exchanges/shop/jobs.in/publish", {
    routing_key: "",
    payload: "x",
    payload_encoding: "string",
    properties: { headers: { "x-delay": 3_600_000 } },
  });
  await ask("PUT", "/policies/shop/short", { pattern: "^limited", definition: { "max-length": 5 } });
  await ask("PUT", "/vhost-limits/shop/max-queues", { value: 100 });
  for (const [name, [tags, permission]] of Object.entries(USERS)) {
    await ask("PUT", `/users/${name}`, { password: name, tags });
    if (permission) await ask("PUT", `/permissions/shop/${name}`, permission);
  }
}

/** Waits until exactly the wanted controls are offered, also after the node's answers about rights have come. */
async function expectOffers(page, controls, wanted, where) {
  let offered;
  for (let tries = 0, steady = 0; steady < 2 && tries < 200; tries++) {
    await sleep(100);
    const texts = await page.locator("main :is(a, button, summary)").allInnerTexts();
    offered = controls.filter((control) => texts.includes(control));
    steady = offered.join() === wanted.join() && page.openQuestions.size === 0 ? steady + 1 : 0;
  }
  assert.deepEqual(offered, wanted, `${where} offers [${offered}]`);
}

async function visit(url, user) {
  const person = await visitor(url);
  const { page } = person;
  page.openQuestions = new Set();
  page.on("request", (request) => request.url().includes("/api/rights") && page.openQuestions.add(request));
  for (const event of ["requestfinished", "requestfailed"])
    page.on(event, (request) => page.openQuestions.delete(request));
  await page.goto(url);
  await person.logIn(user);
  await person.title("Overview").waitFor();
  return person;
}

export async function offers(url, port) {
  const ask = api(url);
  await setScene(ask);
  await ask("PUT", "/queues/%2F/held", { durable: true });
  const client = spawn("/usr/bin/python3", ["client.py", port, "held", "1", "of guest"]);
  await once(client.stdout, "data");
  const { name } = (await ask("GET", "/connections")).find((one) => one.user_provided_name === "of guest");

  for (const [user, [tag]] of Object.entries(USERS))
    await test(`the pages offer "${user}", who has the tag ${tag}, only what the node allows`, async () => {
      const { page, faults, leave } = await visit(url, user);
      for (const [hash, loaded, table] of offersOf(`connections/${encodeURIComponent(name)}`)) {
        await page.goto(`${url}#/${hash}`);
        await page.getByRole("main").getByText(loaded).first().waitFor();
        const controls = Object.keys(table);
        const wanted = controls.filter((control) => table[control].split(" ").includes(user));
        await expectOffers(page, controls, wanted, hash);
      }
      await page.goto(`${url}#/queues/shop/jobs`);
      await page.getByRole("listitem").getByText("leads").waitFor();
      const linksToNodes = await page.locator('main a[href^="#/nodes"]').count();
      assert.equal(linksToNodes, ["monitoring", "administrator"].includes(tag) ? 1 : 0);
      assert.deepEqual(faults, []);
      await leave();
    });
  client.kill();

  await test("an action on chosen queues needs the right to each, and a new right or tag is noticed", async () => {
    await ask("PUT", "/queues/shop/other", { durable: true });
    const { page, open, leave } = await visit(url, "builder");
    const controls = ["Purge…", "Delete…", "Move messages…"];
    await open("queues/shop", "Queues");
    await page.getByLabel("Choose jobs").check();
    await expectOffers(page, controls, ["Delete…"], "one queue");
    await page.getByLabel("Choose other").check();
    await expectOffers(page, controls, [], "both queues");
    await ask("PUT", "/permissions/shop/builder", ALL);
    // A new hash of the password would end the login.
    const { password_hash } = await ask("GET", "/users/builder");
    await ask("PUT", "/users/builder", { tags: "monitoring", password_hash });
    await expectOffers(page, controls, controls, "both queues");
    await page.getByRole("navigation").getByRole("link", { name: "Nodes" }).waitFor();
    await leave();
  });

  await test("a user moves messages without the right to configure", async () => {
    await ask("PUT", "/permissions/shop/planner", { configure: "", write: "^amq.default$", read: "^jobs$" });
    const message = { routing_key: "jobs", payload: "x", payload_encoding: "string", properties: {} };
    await ask("POST", "/exchanges/shop/amq.default/publish", message);
    const { page, open, button, agree, leave } = await visit(url, "planner");
    await open("queues/shop/jobs", "Queue jobs");
    await button("Move…").click();
    await page.getByLabel("To the queue").fill("other");
    await button("Move all messages").click();
    await agree("Move all messages from jobs to other", undefined, "Moved 1 message from jobs");
    assert.equal((await ask("GET", "/queues/shop/other")).messages, 1);
    await leave();
  });

  await ask("DELETE", "/vhosts/shop");
  await ask("DELETE", "/queues/%2F/held");
  await ask("POST", "/users/bulk-delete", { users: Object.keys(USERS) });
}
