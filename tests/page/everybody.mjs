// The page with every user tag, theme and screen size, and the links that lead into it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { api, cutTexts, test, visitor } from "./browser.mjs";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** Addresses as RabbitMQ's page has them, and ours, with their headings. */
const PAGES = {
  "": "Overview",
  connections: "Connections",
  channels: "Channels",
  exchanges: "Exchanges",
  "exchanges/%2F/x.orders": "Exchange x.orders",
  queues: "Queues",
  "queues/%2F/q.orders": "Queue q.orders",
  "queues/%2F/q.orders/messages": "Messages in q.orders",
  mqtt: "MQTT",
  nodes: "Nodes",
  timeline: "Timeline",
  failovers: "Failovers",
  audit: "Audit",
  users: "Users",
  "users/guest": "User guest",
  vhosts: "Virtual Hosts",
  "vhosts/%2F": "Virtual host /",
  policies: "Policies",
  federation: "Federation",
  limits: "Limits",
  definitions: "Definitions",
};

export async function everybody(url, pictures) {
  const ask = api(url);
  await ask("PUT", "/queues/%2F/q.orders", { durable: true, arguments: { "x-max-length": 100 } });
  await ask("PUT", "/exchanges/%2F/x.orders", { type: "topic", durable: true });
  await ask("POST", "/bindings/%2F/e/x.orders/q/q.orders", { routing_key: "order.*" });
  const message = { routing_key: "order.new", payload: "{}", payload_encoding: "string", properties: {} };
  await ask("POST", "/exchanges/%2F/x.orders/publish", message);
  const node = (await ask("GET", "/overview")).node;
  await links(url);
  await size(url);
  await looks(url, { ...PAGES, [`nodes/${encodeURIComponent(node)}`]: `Node ${node}` }, pictures);
  await widest(url, pictures);
  await names(url, ask);
  await rights(url, ask);
}

async function links(url) {
  await test("a link opens its page after the login", async () => {
    const { page, title, logIn, leave } = await visitor(url);
    await page.goto(`${url}#/queues/%2F/q.orders`);
    await logIn();
    await title("Queue q.orders").waitFor();
    await leave();
  });

  await test("the login form returns when the cookie has expired, and the browser is not challenged", async () => {
    const { page, title, logIn, leave } = await visitor(url);
    const challenged = [];
    page.on("response", (answer) => answer.headers()["www-authenticate"] && challenged.push(answer.url()));
    await page.goto(url);
    assert.equal(await page.evaluate(() => isSecureContext), false);
    for (const notice of [() => undefined, () => page.reload()]) {
      await logIn();
      await title("Overview").waitFor();
      await page.context().clearCookies();
      await notice();
      await page.getByLabel("Username").waitFor();
    }
    assert.deepEqual(challenged, []);
    await leave();
  });
}

async function size(url) {
  await test("the first page has at most 70 KB, all of it 120, and asks nobody but its node", async () => {
    const { page, title, logIn, leave } = await visitor(url);
    const foreign = [];
    const sizes = {};
    page.on("request", (request) => {
      if (!request.url().startsWith(url) && !request.url().startsWith("data:")) foreign.push(request.url());
    });
    page.on("response", async (response) => {
      if (!response.url().includes("/api/"))
        sizes[response.url()] = (await response.request().sizes()).responseBodySize;
    });
    await page.goto(url);
    await logIn();
    await title("Overview").waitFor();
    await page.waitForFunction(() =>
      performance.getEntriesByType("resource").some((one) => /rest-/.test(one.name)),
    );
    await page.getByRole("link", { name: "Queues" }).click();
    await title("Queues").waitFor();
    await leave();
    const all = Object.entries(sizes);
    const sum = (some) => some.reduce((total, [, one]) => total + one, 0);
    const first = sum(all.filter(([name]) => !/\/rest-/.test(name)));
    console.log(`     first page ${first} bytes, all ${sum(all)}`);
    assert.deepEqual(foreign, []);
    assert.ok(first > 1000 && first <= 70 * 1000, `${first} bytes`);
    assert.ok(sum(all) > first && sum(all) <= 120 * 1000, `${sum(all)} bytes`);
  });
}

/** Each page once: in light and dark, on a large screen and a small one. */
async function looks(url, pages, pictures) {
  const { page, title, logIn, leave, faults } = await visitor(url);
  const found = { link: [], light: [], dark: [], phone: [], cut: [] };
  const picture = async (hash, kind) => {
    const name = hash.replaceAll(/[^a-z]+/g, "-") || "overview";
    if (pictures) await page.screenshot({ path: `${pictures}/${name}-${kind}.png`, fullPage: true });
  };
  const judge = async (heading, scheme, rules) => {
    const { violations } = await page.evaluate((some) => globalThis.axe.run(some), rules);
    for (const one of violations)
      if (["serious", "critical"].includes(one.impact))
        found[scheme].push(`${heading}: ${one.help}: ${one.nodes[0]?.html.slice(0, 150)}`);
  };
  await page.goto(url);
  await logIn();
  await title("Overview").waitFor();
  await page.evaluate(axe);
  for (const [hash, heading] of Object.entries(pages)) {
    await page.evaluate((to) => {
      location.hash = to;
    }, `#/${hash}`);
    const opened = await title(heading)
      .waitFor()
      .then(() => page.locator("main :is(table, input, .facts)").first().waitFor())
      .catch((error) => error);
    if (opened) {
      found.link.push(`${hash}: ${opened.message}`);
      continue;
    }
    await judge(heading, "light", {});
    await picture(hash, "light");
    found.cut.push(...(await cutTexts(page)).map((text) => `${heading}: ${text}`));
    await page.emulateMedia({ colorScheme: "dark" });
    // Nothing but colours differs there.
    await judge(heading, "dark", { runOnly: ["color-contrast"] });
    await picture(hash, "dark");
    await page.emulateMedia({ colorScheme: "light" });
    await page.setViewportSize({ width: 360, height: 700 });
    const fits = () => document.documentElement.scrollWidth <= 360;
    await page.waitForFunction(fits, undefined, { timeout: 3000 }).catch(() => found.phone.push(heading));
    await picture(hash, "phone");
    await page.setViewportSize({ width: 1280, height: 900 });
  }
  for (const [kind, name] of [
    ["link", "addresses of RabbitMQ's page open the same here"],
    ["light", "axe finds nothing serious on any page in the light theme"],
    ["dark", "axe finds nothing serious on any page in the dark theme"],
    ["cut", "no table cuts or breaks a word, a time or a state in a window of 1,360 pixels"],
    ["phone", "no page scrolls sideways on a screen of 360 pixels"],
  ])
    await test(name, () => assert.deepEqual(found[kind], []));
  assert.deepEqual(faults, []);
  await leave();
}

async function widest(url, pictures) {
  await test("the longest states and figures, and the times of another day, are shown whole", async () => {
    const { page, logIn, open, leave } = await visitor(url, { viewport: { width: 1360, height: 900 } });
    await page.clock.setFixedTime(Date.now() + 2 * 86_400_000);
    const queue = {
      name: "long-name.".repeat(25),
      vhost: "/",
      type: "quorum",
      state: "running",
      leader: "rabbit@n1.nodes.warren.svc.cluster.local",
      limited_by: "max-delivery-rate",
      consumers: 1200,
      messages_ready: 123_456_789,
      messages_unacknowledged: 1_234_567,
      oldest_message_age_ms: 3_599_000,
      message_stats: { publish_details: { rate: 123_456 }, deliver_get_details: { rate: 123_456 } },
    };
    const json = { items: [queue], page: 1, filtered_count: 1, total_count: 1 };
    await page.route("**/api/live?*", (route) => route.fulfill({ status: 404 }));
    await page.route("**/api/queues?*", (route) => route.fulfill({ json }));
    await page.goto(url);
    await logIn();
    for (const [hash, heading, text] of [
      ["queues", "Queues", "at max-delivery-rate"],
      ["audit", "Audit", /^\d{4}-\d\d-\d\d /],
    ]) {
      await open(hash, heading);
      await page.getByRole("cell", { name: text }).first().waitFor();
      if (pictures) await page.screenshot({ path: `${pictures}/widest-${hash}.png` });
      assert.deepEqual(await cutTexts(page), []);
    }
    await leave();
  });
}

/** Every byte that a name may have, in three names; two of them are no valid words of a shell, a pattern or an address. */
const NAMES = [
  `control ${String.fromCharCode(...Array.from({ length: 31 }, (_, at) => at + 1))}`,
  String.fromCharCode(...Array.from({ length: 95 }, (_, at) => at + 32)),
  "\u007fé漢🐇 %2F%zz ?#&=+",
];

/** The same with signs for the characters that a browser would hide. */
const SHOWN = [
  "control ␁␂␃␄␅␆␇␈␉␊␋␌␍␎␏␐␑␒␓␔␕␖␗␘␙␚␛␜␝␞␟",
  `␣${NAMES[1].slice(1)}`,
  "\\u007fé漢🐇 %2F%zz ?#&=+",
];

async function names(url, ask) {
  await test("names with every allowed byte are shown, linked, changed and deleted", async () => {
    const { page, logIn, agree, leave, faults, button } = await visitor(url);
    await page.goto(`${url}#/queues`);
    await logIn();
    for (const name of NAMES) {
      const path = `/queues/%2F/${encodeURIComponent(name)}`;
      await ask("PUT", path, { durable: true });
      await page.goto(`${url}#/queues?name=${encodeURIComponent(name)}`);
      const link = page.locator(`a[href="#/queues/%2F/${quoted(encodeURIComponent(name))}"]`);
      await link.waitFor();
      assert.equal(await link.textContent(), SHOWN[NAMES.indexOf(name)]);
      await link.click();
      await page.getByRole("heading", { level: 1 }).getByText("in /").waitFor();
      await button("Publish…").click();
      await page.getByLabel("Message", { exact: true }).fill("hello");
      await button("Publish").click();
      await page.getByText("At least one queue has it.").waitFor();
      await button("Delete…").click();
      await agree(/^Delete/, await page.getByRole("dialog").locator("label code").textContent());
      await page.getByRole("heading", { level: 1, name: "Queues" }).waitFor();
      assert.equal(
        JSON.stringify(await ask("GET", "/queues/%2F?columns=name")).includes(JSON.stringify(name)),
        false,
      );
    }
    assert.deepEqual(faults, []);
    await leave();
  });
}

const quoted = (text) => text.replaceAll("\\", "\\\\").replaceAll('"', '\\"');

/** What each tag shows in the menu. */
const MENUS = {
  management: "Policies",
  policymaker: "Policies, Federation",
  monitoring: "Policies, Shovels, Federation",
  administrator: "Users, Virtual Hosts, Policies, Shovels, Federation, Limits, Definitions",
};
const menuOf = (tag) => [
  ...["Overview", "Connections", "Channels", "Exchanges", "Queues", "MQTT"],
  ...(["monitoring", "administrator"].includes(tag) ? ["Nodes"] : []),
  ...["Timeline", "Failovers", "Audit", ...MENUS[tag].split(", ")],
];

async function rights(url, ask) {
  for (const tag of Object.keys(MENUS))
    await test(`a user with the tag ${tag} sees what it allows`, async () => {
      await ask("PUT", `/users/${tag}`, { password: tag, tags: tag });
      await ask("PUT", `/permissions/%2F/${tag}`, { configure: "", write: "", read: "^q" });
      const { page, title, logIn, leave, faults } = await visitor(url);
      await page.goto(url);
      await logIn(tag);
      await title("Overview").waitFor();
      await page.getByRole("navigation", { name: "Pages" }).getByRole("link").first().waitFor();
      assert.deepEqual(
        await page.getByRole("navigation", { name: "Pages" }).getByRole("link").allTextContents(),
        menuOf(tag),
      );
      assert.deepEqual(faults, []);
      await leave();
    });

  await test("a user without a tag is told so, and a right that is withdrawn ends the view", async () => {
    await ask("PUT", "/users/nobody", { password: "nobody", tags: "" });
    const { page, title, logIn, leave } = await visitor(url);
    await page.goto(url);
    await logIn("nobody");
    await page.getByText("nobody has no tag that allows this page").waitFor();
    await logIn("monitoring");
    await title("Overview").waitFor();
    await ask("DELETE", "/users/monitoring");
    await page.getByLabel("Username").waitFor();
    await leave();
  });
}
