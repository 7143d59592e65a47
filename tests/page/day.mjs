// An operator's daily work, done through visible texts and controls: once with the mouse, and once with the keyboard alone.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";

const figure = (page, name) =>
  page.locator(".facts div", { has: page.getByText(name, { exact: true }) }).locator("dd");

export async function day(url) {
  const me = await visitor(url);
  const { page, button, open, unfold, logIn, agree } = me;
  const ask = api(url);

  await test("a wrong password is called one, and after the login a link opens its page", async () => {
    await page.goto(`${url}#/queues/%2F/orders`);
    await logIn("guest", "wrong");
    await page.getByText("Wrong name or password.").waitFor();
    await logIn();
    await page.getByText("No queue is called orders").waitFor();
  });

  await test("a queue is declared, an exchange declared and bound", async () => {
    await open("queues", "Queues");
    const queue = await unfold("Add a queue");
    await queue.getByLabel("Name", { exact: true }).fill("orders");
    await queue.getByLabel("Arguments").fill("x-max-length=1000");
    await button("Add queue").click();
    await page.getByRole("link", { name: "orders", exact: true }).click();
    await page.getByRole("row", { name: "max-length 1000 argument" }).waitFor();
    await open("exchanges", "Exchanges");
    const exchange = await unfold("Add an exchange");
    await exchange.getByLabel("Name", { exact: true }).fill("shop");
    await exchange.getByLabel("Type").selectOption("topic");
    await button("Add exchange").click();
    await page.getByRole("link", { name: "shop", exact: true }).click();
    const bind = await unfold("Bind a queue or exchange");
    await bind.getByLabel("Name", { exact: true }).fill("orders");
    await bind.getByLabel("Routing key").fill("order.*");
    await button("Bind").click();
    await page
      .getByRole("figure", { name: "Bindings of shop" })
      .getByRole("link", { name: /orders/ })
      .waitFor();
  });

  await test("the page says where a key leads before anything is published", async () => {
    const key = page.getByLabel("Where would it go? Key");
    await key.fill("order.paid");
    const answer = page.getByRole("region", { name: "Where would it go?" });
    await answer.getByText("orders").waitFor();
    await key.fill("invoice");
    await answer.getByText("reaches no queue").waitFor();
  });

  await test("a message is published, arrives, moves the rate and is looked at", async () => {
    const form = await unfold("Publish a message");
    await form.getByLabel("Routing key").fill("order.paid");
    await form.getByLabel("Message").fill('{"total": 9.9}');
    await button("Publish").click();
    await page.getByText("At least one queue has it.").waitFor();
    await open("queues/%2F/orders", "Queue orders");
    await figure(page, "Ready").getByText("1", { exact: true }).waitFor();
    const chart = page.getByRole("figure", { name: "Messages per second" });
    const rate = chart.locator(".key", { hasText: "publish" }).locator("b");
    await rate.getByText("0", { exact: true }).waitFor();
    const more = { routing_key: "order.paid", payload: "x", payload_encoding: "string", properties: {} };
    for (let at = 0; at < 20; at++) await ask("POST", "/exchanges/%2F/shop/publish", more);
    await rate.getByText(/^[1-9]/).waitFor();
    await page.getByRole("link", { name: "Messages", exact: true }).click();
    await button("▸ order.paid").first().click();
    await page.locator("pre", { hasText: '"total": 9.9' }).waitFor();
  });

  await test("markup in a message stays text", async () => {
    await ask("POST", "/exchanges/%2F/shop/publish", {
      routing_key: "order.<b>bold</b>",
      payload: "<img src=x onerror=document.title='owned'>",
      payload_encoding: "string",
      properties: { headers: { "<i>": "<script>document.title='owned'</script>" } },
    });
    await button("Look again").click();
    await button("▸ order.<b>bold</b>").click();
    await page.locator("pre", { hasText: "onerror=document.title" }).waitFor();
    assert.equal(await page.locator("main img, main b, main i, main script").count(), 0);
    assert.doesNotMatch(await page.title(), /owned/);
  });

  await test("messages are got as by a client, chosen ones moved and removed", async () => {
    await ask("PUT", "/queues/%2F/later", { durable: true });
    const get = await unfold("Get messages as a client does");
    await get.getByLabel("How many").fill("1");
    await get.getByLabel("Afterwards").selectOption("take them out");
    await button("Get messages").click();
    await page.getByText("1 shown.").waitFor();
    await button("Look again").click();
    const boxes = page.getByRole("checkbox", { name: /^Choose the message/ });
    await boxes.nth(21).waitFor({ state: "detached" });
    await boxes.nth(0).check();
    await boxes.nth(1).check();
    await button("Move…").click();
    await page.getByLabel("To the queue, in /").fill("later");
    await button("Move 2 chosen messages").click();
    await agree("Move 2 chosen messages from orders to later", undefined, "Moved 2 messages from orders");
    await button("Move…").waitFor({ state: "hidden" });
    await boxes.nth(19).waitFor({ state: "detached" });
    await boxes.nth(0).check();
    await button("Remove…").click();
    await agree("Remove 1 message from orders");
    assert.equal((await ask("GET", "/queues/%2F/later/messages")).messages.length, 2);
    assert.equal((await ask("GET", "/queues/%2F/orders/messages")).messages.length, 18);
  });

  await test("all messages are moved, a purge and a deletion want the queue's name", async () => {
    await open("queues/%2F/later", "Queue later");
    await button("Move…").click();
    await page.getByLabel("To the queue, in /").fill("nowhere");
    await button("Move all messages").click();
    await agree("Move all messages from later to nowhere", undefined, "there is no queue 'nowhere'");
    await page.getByLabel("To the queue, in /").fill("orders");
    await button("Move all messages").click();
    await agree("Move all messages from later to orders", undefined, "Moved 2 messages from later");
    await open("queues/%2F/orders", "Queue orders");
    await button("Purge…").click();
    await agree("Purge 20 messages from orders", "orders");
    await figure(page, "Ready").getByText("0", { exact: true }).waitFor();
    await open("queues", "Queues");
    await page.getByRole("checkbox", { name: "Choose later" }).check();
    await button("Delete…").click();
    await agree("Delete later");
    await page.getByRole("link", { name: "later", exact: true }).waitFor({ state: "detached" });
  });

  await test("a user is added with rights, and the page says what they allow", async () => {
    await open("users", "Users");
    const form = await unfold("Add a user");
    await form.getByLabel("Name", { exact: true }).fill("kevin");
    await form.getByLabel("Password").fill("kevin");
    await button("Add user").click();
    await page.getByRole("link", { name: "kevin", exact: true }).click();
    await page.getByLabel("Write", { exact: true }).first().fill("^orders$");
    await button("Set permissions").click();
    await page.getByRole("row", { name: "/ .* ^orders$ .*" }).waitFor();
    await open("users", "Users");
    await page.getByLabel("User", { exact: true }).selectOption("kevin");
    await page.getByLabel("Queue or exchange").fill("orders");
    await page.getByText("Yes: ^orders$ fits.").waitFor();
    await page.getByLabel("Queue or exchange").fill("invoices");
    await page.getByText("No: ^orders$ does not fit.").waitFor();
  });

  await test("a policy shows what it hits and changes before it is saved", async () => {
    await open("policies", "Policies");
    await button("Add a policy…").click();
    await page.getByLabel("Name", { exact: true }).fill("short");
    await page.getByLabel("Pattern").fill("^ord");
    await page.getByLabel("Definition").fill("max-length=5");
    await page.getByRole("row", { name: "orders max-length 5" }).waitFor();
    await button("Save policy").click();
    await page.getByText("Policy short is in force.").waitFor();
    await page.getByRole("row", { name: /short \^ord queues max-length: 5/ }).waitFor();

    await page.getByLabel("Definition").fill("max-unacked=2");
    await page.getByRole("row", { name: "orders max-unacked 2 ▲ max-length" }).waitFor();
    await button("Delete short").click();
    await page.getByRole("dialog").getByRole("row", { name: "▲ max-length" }).waitFor();
    await button("Cancel").click();
  });

  await test("definitions with a fault name the line, right ones show what they change", async () => {
    await open("definitions", "Definitions");
    const choose = (text) =>
      page
        .getByLabel("File")
        .setInputFiles({ name: "d.json", mimeType: "application/json", buffer: Buffer.from(text) });
    await choose('{\n  "queues": [\n    {"name": "late",}\n  ]\n}');
    await page.getByText(/line 3/).waitFor();
    await choose('{"queues": [{"name": "late", "vhost": "/", "durable": true, "arguments": {}}]}');
    await page.getByRole("row", { name: "create queue late /" }).waitFor();
    await button("Import 1 change").click();
    await page.getByText("Imported.").waitFor();
    await open("queues/%2F/late", "Queue late");
  });

  await test("a quota is set, shows its use and is cleared", async () => {
    await open("limits", "Limits");
    const form = await unfold("Limit a virtual host");
    await form.getByLabel("Limit", { exact: true }).selectOption("max-retained-messages");
    await form.getByLabel("At most").fill("7");
    await form.getByRole("button", { name: "Set limit" }).click();
    const row = page.getByRole("row", { name: /max-retained-messages/ });
    await row.getByText("0 of 7").waitFor();
    await row.getByRole("button", { name: "Clear" }).click();
    await agree("Clear the limit of /");
    await page.getByText("Nothing is limited.").waitFor();
  });

  assert.deepEqual(me.faults, []);
  await me.leave();
  await keyboard(url);
}

/** Does the same work without a mouse. */
async function keyboard(url) {
  const { page, title, leave } = await visitor(url);
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const focused = () => page.evaluate(() => document.activeElement?.textContent ?? "");
  /** Tab until the focus is on it. */
  const reach = async (role, name) => {
    const wanted = page.getByRole(role, { name, exact: true });
    for (let at = 0; at < 80; at++) {
      if (await wanted.evaluate((one) => one === document.activeElement)) return;
      await press("Tab");
    }
    assert.fail(`Tab does not reach ${role} ${name}, but stands on ${await focused()}`);
  };
  const write = async (role, name, text) => {
    await reach(role, name);
    await page.keyboard.type(text);
  };

  await test("a queue is declared, filled, found and deleted with the keyboard alone", async () => {
    await page.goto(url);
    await page.getByLabel("Username").waitFor();
    await write("textbox", "Username", "guest");
    await write("textbox", "Password", "guest");
    await press("Enter");
    await title("Overview").waitFor();
    await press("g", "q");
    await title("Queues").waitFor();
    await page.locator("summary", { hasText: "Add a queue" }).waitFor();
    await page.locator("summary", { hasText: "Add a queue" }).focus();
    await press("Enter");
    await write("textbox", "Name", "keys");
    await press("Enter");
    await page.getByText("Queue keys is there.").waitFor();
    await page.evaluate(() => document.activeElement?.blur());
    await press("/");
    await page.getByRole("dialog").waitFor();
    await page.keyboard.type("keys");
    await page.getByRole("dialog").getByRole("link", { name: "keys", exact: true }).waitFor();
    await press("ArrowDown", "Enter");
    await title("Queue keys").waitFor();
    await reach("button", "Publish…");
    await press("Enter");
    await write("textbox", "Message", "hello");
    await reach("button", "Publish");
    await press("Enter");
    await page.getByText("At least one queue has it.").waitFor();
    await reach("button", "Delete…");
    await press("Enter");
    await write("textbox", "Type keys to confirm", "keys");
    await press("Enter");
    await title("Queues").waitFor();
    await page.getByRole("link", { name: "keys", exact: true }).waitFor({ state: "detached" });
  });

  await test("j and k walk through rows, Enter opens one, ? lists the keys", async () => {
    await page.evaluate(() => document.activeElement?.blur());
    await press("g", "e");
    await page.getByRole("link", { name: "amq.direct" }).waitFor();
    await press("j");
    const first = await focused();
    await press("j");
    const second = await focused();
    assert.notEqual(first, second);
    await press("k");
    assert.equal(await focused(), first);
    await press("?");
    await page.getByRole("dialog", { name: "Keys" }).getByText("search everything").waitFor();
    await press("Escape", "Enter");
    await title(/^Exchange /).waitFor();
  });
  await leave();
}
