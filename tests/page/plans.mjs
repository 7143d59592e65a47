// An action acts on exactly what its dialog showed, whatever changes behind the page.
import assert from "node:assert/strict";
import { api, test, visitor } from "./browser.mjs";

const ALL = { configure: ".*", write: ".*", read: ".*" };
const RENEWED = "Something has changed meanwhile";

/** The virtual hosts north and south, and the means to fill them. */
async function scene(url) {
  const ask = api(url);
  for (const vhost of ["north", "south"]) await ask("PUT", `/vhosts/${vhost}`);
  const fill = async (vhost, routing_key, payloads) => {
    for (const payload of payloads)
      await ask("POST", `/exchanges/${vhost}/amq.default/publish`, {
        routing_key,
        payload,
        payload_encoding: "string",
        properties: {},
      });
  };
  const declare = async (vhost, name, messages = 0, given = {}) => {
    await ask("PUT", `/queues/${vhost}/${name}`, { durable: true, arguments: given });
    await fill(vhost, name, Array(messages).fill("x"));
  };
  const length = async (vhost, name) => (await ask("GET", `/queues/${vhost}/${name}`)).messages;
  return { ask, fill, declare, length };
}

async function previews(me, { ask, declare, length }) {
  const { page, open, button, agree } = me;
  const dialog = page.getByRole("dialog");
  const limit = (vhost, name, pattern, most, kind = "queues") =>
    ask("PUT", `/policies/${vhost}/${name}`, {
      pattern,
      "apply-to": kind,
      definition: { "max-length-bytes": most },
    });

  await test("a changed policy keeps its kind, and the kinds are those of the node", async () => {
    await declare("north", "log.classic", 20);
    await declare("north", "log.stream", 0, { "x-queue-type": "stream" });
    await limit("north", "logs", "^log", 1_000_000, "streams");
    await open("policies?vhost=north", "Policies of north");
    await button("Change logs").click();
    const kinds = page.getByLabel("Applies to").locator("option");
    await kinds.nth(1).waitFor({ state: "attached" });
    assert.deepEqual(await kinds.allTextContents(), (await ask("GET", "/choices")).policy_targets);
    await page.getByLabel("Definition").fill("max-length-bytes=6");
    await button("Save policy").click();
    await dialog.getByRole("row", { name: "log.stream" }).waitFor();
    await agree("Save policy logs");
    assert.equal((await ask("GET", "/policies/north/logs"))["apply-to"], "streams");
    assert.equal(await length("north", "log.classic"), 20);
  });

  await test("a policy is not saved for a queue that its preview did not show", async () => {
    await button("Add a policy…").click();
    await page.getByLabel("Name", { exact: true }).fill("late");
    await page.getByLabel("Pattern").fill("^late");
    await page.getByLabel("Definition").fill("max-length=1");
    await page.getByText("The policies of no existing queue would change.").waitFor();
    await declare("north", "late", 3);
    await button("Save policy").click();
    await dialog.getByText(RENEWED).waitFor();
    await dialog.getByRole("row", { name: "late max-length 1" }).waitFor();
    await button("Cancel").click();
    assert.equal(await length("north", "late"), 3);
  });

  await test("an import gets a new preview for another virtual host, and for a changed one", async () => {
    await declare("south", "kept", 5);
    const file = { policies: [{ name: "one", pattern: "^kept", definition: { "max-length": 1 } }] };
    await open("definitions?vhost=north", "Definitions of north");
    await page.getByLabel("File").setInputFiles({
      name: "d.json",
      mimeType: "application/json",
      buffer: Buffer.from(JSON.stringify(file)),
    });
    await page.getByRole("row", { name: "create policy one north" }).waitFor();
    await page.getByRole("banner").getByLabel("Virtual host").selectOption("south");
    await page.getByRole("row", { name: "create policy one south" }).waitFor();
    await page.getByRole("row", { name: "kept max-length 1" }).waitFor();
    await declare("south", "kept2", 5);
    await button("Import 1 change").click();
    await dialog.getByRole("row", { name: "kept, kept2" }).waitFor();
    await button("Cancel").click();
    assert.deepEqual(await ask("GET", "/policies/south"), []);
  });

  await test("a file names the queue that differs, alters it, and prunes after a dialog", async () => {
    await ask("PUT", "/vhosts/coded");
    await declare("coded", "orders", 1, { "x-max-length": 10 });
    await declare("coded", "legacy", 1);
    await open("definitions?vhost=coded", "Definitions of coded");
    const choose = (content) =>
      page.getByLabel("File").setInputFiles({
        name: "d.json",
        mimeType: "application/json",
        buffer: Buffer.from(JSON.stringify(content)),
      });
    await choose({ name: "app" });
    await page.getByText("The file defines nothing.").waitFor();
    await choose({ queues: [{ name: "orders", arguments: { "x-max-length": 99 } }] });
    await page.getByText("x-max-length is 10 instead of 99").waitFor();
    await page.getByLabel("Mode").selectOption("prune");
    await page.getByText("x-max-length: 10 → 99").waitFor();
    await button("Apply 2 changes").click();
    await dialog.getByText("The queue's messages are dropped.").waitFor();
    await dialog.getByRole("button", { name: "Apply d.json" }).click();
    await page.getByText("Applied.").waitFor();
    assert.deepEqual(
      (await ask("GET", "/queues/coded")).map((queue) => [queue.name, queue.arguments["x-max-length"]]),
      [["orders", 99]],
    );
    await ask("DELETE", "/vhosts/coded");
  });

  await test("an alteration gets a new preview when a policy changes, also in its dialog", async () => {
    await declare("north", "bounded", 10, { "x-overflow": "reject-publish" });
    await open("queues/north/bounded", "Queue bounded");
    await button("Alter…").click();
    await page.getByLabel("Queue arguments").fill("");
    await button("Preview the change").click();
    await button("Apply…").waitFor();
    await limit("north", "bound", "^bounded", 5);
    await button("Apply…").click();
    await page.getByText("This is the new preview.").waitFor();
    await button("Apply despite the risks…").click();
    await dialog.getByRole("textbox").fill("bounded");
    await limit("north", "bound", "^bounded", 1);
    await button("Alter bounded").click();
    await dialog.getByText(RENEWED).waitFor();
    await button("Cancel").click();
    assert.equal(await length("north", "bounded"), 10);
  });
}

async function losses(me, { ask, fill, declare, length }) {
  const { page, open, button, agree } = me;
  const dialog = page.getByRole("dialog");
  const tick = (name) => page.getByRole("checkbox", { name: `Choose ${name}`, exact: true }).check();

  await test("a purge shows the present count, and removes no more without consent", async () => {
    await declare("north", "filling");
    await open("queues?vhost=north", "Queues of north");
    await tick("filling");
    await fill("north", "filling", ["a", "b"]);
    await button("Purge…").click();
    await dialog.getByRole("textbox").fill("filling");
    await fill("north", "filling", ["c"]);
    await button("Purge 2 messages from filling").click();
    await dialog.getByText(RENEWED).waitFor();
    assert.equal(await length("north", "filling"), 3);
    await dialog.getByLabel("Include whatever else is added").check();
    await fill("north", "filling", ["d"]);
    await agree("Purge 3 messages from filling", "filling");
    assert.equal(await length("north", "filling"), 0);
  });

  await test("no tick survives a change of the virtual host, and a dialog names the host", async () => {
    for (const vhost of ["north", "south"]) await declare(vhost, "jobs");
    await tick("jobs");
    await page.getByRole("banner").getByLabel("Virtual host").selectOption("south");
    await page.getByRole("link", { name: "kept", exact: true }).waitFor();
    assert.equal(await button("Delete…").count(), 0);
    await tick("jobs");
    await button("Delete…").click();
    await dialog.getByText("Virtual host: south").waitFor();
    await agree("Delete jobs");
    assert.equal(await length("north", "jobs"), 0);
    await assert.rejects(length("south", "jobs"), /404/);
  });

  await test("Cancel stops the purge of several queues, and says how far it came", async () => {
    const names = ["p1", "p2", "p3"];
    for (const name of names) await declare("south", name, 1);
    for (const name of names) await tick(name);
    await page.route(/p1\/contents\?plan=/, async (route) => {
      await button("Cancel").click();
      await route.continue();
    });
    await button("Purge…").click();
    await dialog.getByText("p3 in south: 1 message").waitFor();
    await dialog.getByRole("textbox").fill("3 queues");
    await button("Purge 3 messages from 3 queues").click();
    await dialog.getByText("Stopped.").waitFor();
    await dialog.getByText("1 of 3 are done.").waitFor();
    await button("Close").click();
    assert.deepEqual(await Promise.all(names.map((name) => length("south", name))), [0, 1, 1]);
  });

  await test("a new search drops the ticks, and a removal lists its messages", async () => {
    await declare("south", "found");
    await fill("south", "found", ["apple", "pear"]);
    await open("queues/south/found/messages", "Messages in found");
    const find = async (text) => {
      await page.getByLabel("Key, header or text contains").fill(text);
      await page
        .getByRole("row", { name: text === "pear" ? "apple" : "pear" })
        .waitFor({ state: "detached" });
      await page.getByRole("row", { name: text }).getByRole("checkbox").check();
    };
    await find("apple");
    await find("pear");
    await button("Remove…").click();
    await dialog.getByText("4 bytes: pear").waitFor();
    await agree("Remove 1 message from found");
    const { messages } = await ask("GET", "/queues/south/found/messages");
    assert.deepEqual(
      messages.map((one) => one.payload),
      ["apple"],
    );
  });
}

async function replacements(me, { ask }) {
  const { page, open, unfold, button, agree } = me;
  const dialog = page.getByRole("dialog");
  /** Submits a form under a name that exists, and declines the question. */
  const decline = async (title, fields, action, question, address) => {
    const before = await ask("GET", address);
    const form = await unfold(title);
    for (const [label, text] of Object.entries(fields))
      await form.getByLabel(label, { exact: true }).fill(text);
    await button(action).click();
    await dialog.getByText(question).waitFor();
    await button("Cancel").click();
    assert.deepEqual(await ask("GET", address), before);
  };

  await test("a user, a virtual host or a shovel of the same name is replaced only after a question", async () => {
    await open("users", "Users");
    await decline(
      "Add a user",
      { Name: "guest", Password: "new" },
      "Add user",
      "This is your own user",
      "/users/guest",
    );
    await open("vhosts", "Virtual Hosts");
    const described = { Name: "north", Description: "new" };
    await decline(
      "Add a virtual host",
      described,
      "Add virtual host",
      "'north' exists already",
      "/vhosts/north?columns=description",
    );
    const address = "/parameters/shovel/north/mover";
    const uri = "amqp:///north";
    await ask("PUT", address, {
      value: { "src-uri": uri, "src-queue": "a", "dest-uri": uri, "dest-queue": "b" },
    });
    await open("shovels?vhost=north", "Shovels of north");
    const ends = { Name: "mover", "From the queue": "c", "To the queue": "d" };
    await decline("Add a shovel", ends, "Add shovel", "'mover' exists already", address);
    await button("Add shovel").click();
    await agree("Replace shovel mover", "mover");
    assert.equal((await ask("GET", address)).value["src-queue"], "c");
  });

  await test("copied permissions are the same, with the topic permissions and without wider ones", async () => {
    for (const user of ["model", "twin"])
      await ask("PUT", `/users/${user}`, { password: user, tags: "management" });
    await ask("PUT", "/permissions/north/model", { ...ALL, write: "^a" });
    await ask("PUT", "/topic-permissions/north/model", { exchange: "amq.topic", write: "^a", read: "^b" });
    for (const vhost of ["north", "south"]) await ask("PUT", `/permissions/${vhost}/twin`, ALL);
    await ask("PUT", "/topic-permissions/north/twin", { exchange: "other", write: "", read: "" });
    await open("users/twin", "User twin");
    await (await unfold("Copy permissions from another user")).getByLabel("From").selectOption("model");
    await button("Copy permissions").click();
    await dialog.getByText(/in 'south' change from .* to no access/).waitFor();
    await agree("Give twin the permissions of model");
    for (const kind of ["permissions", "topic-permissions"]) {
      const wanted = (await ask("GET", `/users/model/${kind}`)).map((one) => ({ ...one, user: "twin" }));
      assert.deepEqual(await ask("GET", `/users/twin/${kind}`), wanted);
    }
  });
}

async function nextUser(me) {
  const { page, url, open, button, title, logIn } = me;
  const isFresh = async (user) => {
    await logIn(user);
    await page.getByRole("banner").getByText(user).waitFor();
    await title("Overview").waitFor();
    assert.equal(await page.getByRole("dialog").count(), 0);
    assert.doesNotMatch(page.url(), /south/);
    assert.equal(await page.locator('nav a[href*="south"]').count(), 0);
  };

  await test("the next user gets a fresh page, after a logout in this tab or in another", async () => {
    await open("queues?vhost=south", "Queues of south");
    await me.logOut();
    await isFresh("model");
    await me.logOut();
    await isFresh("guest");

    await open("queues?vhost=south", "Queues of south");
    await page.getByRole("checkbox", { name: "Choose found" }).check();
    await button("Delete…").click();
    await button("Delete found with 1 message").waitFor();
    const other = await page.context().newPage();
    await other.goto(url);
    await me.logOut(other);
    await other.waitForFunction(() => !localStorage.getItem("warren.cookie"));
    await isFresh("model");
    assert.deepEqual(me.faults, []);
  });
}

export async function plans(url) {
  const tools = await scene(url);
  const me = await visitor(url);
  await me.page.goto(url);
  await me.logIn();
  await me.title("Overview").waitFor();
  for (const part of [previews, losses, replacements, nextUser]) await part(me, tools);
  await me.leave();
  for (const vhost of ["north", "south"]) await tools.ask("DELETE", `/vhosts/${vhost}`);
  await tools.ask("POST", "/users/bulk-delete", { users: ["model", "twin"] });
}
