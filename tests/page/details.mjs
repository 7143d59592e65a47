// Filters find what the screen shows, and forms, dialogs and bars say what is true:
//   node details.mjs URL
import assert from "node:assert/strict";
import { api, end, test, visitor } from "./browser.mjs";

const [url] = process.argv.slice(2);
const ask = api(url);
const me = await visitor(url, { timezoneId: "Asia/Tokyo" });
const { page, logIn, open, button, agree, faults } = me;
const row = (name) => page.getByRole("row", { name });
const dialog = page.getByRole("dialog");
await ask("PUT", "/vhosts/shop");
await ask("PUT", "/queues/shop/Müller.orders", { durable: true });
await page.goto(url);
await logIn();
await me.title("Overview").waitFor();

/** Types a text that nothing has, and then one that the row must be found by. */
async function finds(label, text, name) {
  await row(name).first().waitFor();
  await page.getByLabel(label).fill("nothing has this");
  await row(name).first().waitFor({ state: "detached" });
  await page.getByLabel(label).fill(text);
  await row(name).first().waitFor();
  await page.getByLabel(label).fill("");
}

await test("lists are filtered by a part of what they show, in any letter case", async () => {
  await open("queues", "Queues");
  await finds("Name contains", "MÜLL", "Müller.orders");
  await open("exchanges", "Exchanges");
  await finds("Name contains", "Default", "(default exchange)");
  await open("connections", "Connections");
  await finds("Client, user or address contains", "GATEW", "gateway");
  await open("mqtt?vhost=%2F", "MQTT");
  await finds("Client id contains", "VALV", "valve");
  await page.getByRole("banner").getByLabel("Virtual host").selectOption("");
  const found = async (text) => (await ask("GET", `/search?q=${text}`)).items.map((one) => one.kind);
  assert.deepEqual([await found("MÜLL"), await found("GATEW")], [["queue"], ["connection"]]);
});

await test("the timeline is filtered by a part of a name, and by the words of an event", async () => {
  await ask("DELETE", "/queues/shop/Müller.orders/contents");
  await open("timeline", "Timeline");
  await finds("Queue name", "MÜLL", "Müller.orders");
  await finds("Node name", "TROUBLES", "has started");
  await finds("Any text", "Has Started", "has started");
  await finds("Any text", "node started", "has started");
});

await test("a link to a period of the timeline means the same period in another time zone", async () => {
  await page.getByLabel("From").fill("2026-03-01T09:00:30");
  const other = await visitor(url, { timezoneId: "Europe/Berlin" });
  await other.page.goto(page.url());
  await other.logIn();
  assert.equal(await other.page.getByLabel("From").inputValue(), "2026-03-01T01:00:30");
  await other.leave();
});

await test("delayed messages are cancelled singly or by a counted id, and their exchange warns of them", async () => {
  const exchange = "/exchanges/shop/later";
  await ask("PUT", exchange, { type: "x-delayed-message", arguments: { "x-delayed-type": "fanout" } });
  const ids = { nameless: undefined, first: "twin", second: "twin", third: "twin", last: undefined };
  for (const [routing_key, message_id] of Object.entries(ids))
    await ask("POST", `${exchange}/publish`, {
      routing_key,
      payload: "",
      payload_encoding: "string",
      properties: { message_id, headers: { "x-delay": 3_600_000 } },
    });
  const waiting = async () =>
    (await ask("GET", `${exchange}/delayed`)).messages.map((one) => one.routing_key);
  await open("exchanges/shop/later", "later");
  for (const [key, report] of [
    ["nameless", "Cancelled 1 of 5."],
    ["second", "Cancelled 1 of 4."],
  ]) {
    await row(key).getByRole("button", { name: "Cancel…" }).click();
    await agree("Cancel 1 delayed message", undefined, report);
    await row(key).waitFor({ state: "detached" });
  }
  assert.deepEqual(await waiting(), ["first", "third", "last"]);
  await page.getByLabel("Exact message id").fill("twin");
  await button("Cancel all…").click();
  await agree("Cancel 2 delayed messages", "later", "Cancelled 2 of 3.");
  assert.deepEqual(await waiting(), ["last"]);
  await button("Delete exchange").click();
  await dialog.getByRole("button", { name: "Delete exchange later with 1 message" }).waitFor();
  await dialog.getByText("The delayed messages that wait in it are deleted").waitFor();
  await button("Cancel").click();
});

await test("a renamed policy takes the place of the old one", async () => {
  await ask("PUT", "/policies/shop/old", { pattern: "^none", definition: { "max-length": 9 } });
  await open("policies", "Policies");
  await button("Change old").click();
  await page.getByLabel("Name", { exact: true }).fill("new");
  await page.getByText("The policies of no existing queue would change.").waitFor();
  await button("Save policy").click();
  await agree("Delete policy old");
  await page.getByText("The old policy old is deleted.").waitFor();
  assert.deepEqual(
    (await ask("GET", "/policies/shop")).map((one) => one.name),
    ["new"],
  );
});

await test("the form of permissions keeps the virtual host and the patterns that were set", async () => {
  await ask("PUT", "/users/clerk", { password: "clerk", tags: "administrator" });
  await open("users/clerk", "User clerk");
  const form = page.locator("form", { has: button("Set permissions") });
  await form.getByLabel("Virtual host").selectOption("shop");
  await form.getByLabel("Write").fill("^own");
  await button("Set permissions").click();
  await row("shop .* ^own .*").waitFor();
  await form.getByText("Set in shop.").waitFor();
  assert.equal(await form.getByLabel("Virtual host").inputValue(), "shop");
  assert.equal(await form.getByLabel("Write").inputValue(), "^own");
});

/** Runs in the page. Returns the red and the green of the middle of a picture. */
async function middleColour(png) {
  const picture = await createImageBitmap(new Blob([Uint8Array.from(png)]));
  const canvas = new OffscreenCanvas(picture.width, picture.height).getContext("2d");
  canvas.drawImage(picture, 0, 0);
  return [...canvas.getImageData(picture.width / 2, picture.height / 2, 1, 1).data];
}

await test("a full limit has a red bar, also a limit of zero", async () => {
  await ask("PUT", "/vhost-limits/shop/max-queues", { value: 1 });
  await ask("PUT", "/vhost-limits/shop/max-connections", { value: 0 });
  await open("limits", "Limits");
  for (const limit of ["max-queues", "max-connections"]) {
    const bar = page.locator(`meter.bad[aria-label="Use of ${limit}"]`);
    const [red, green] = await page.evaluate(middleColour, [...(await bar.screenshot())]);
    assert.ok(red > 2 * green, `${limit}: red ${red}, green ${green}`);
  }
});

await test("an export of one virtual host says so, in the page and in the name of its file", async () => {
  await open("definitions?vhost=shop", "Definitions of shop");
  await page.getByText("The file has only the virtual host shop").waitFor();
  const [file] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
  assert.match(file.suggestedFilename(), /^definitions-of-vhost-shop-\d{4}/);
});

await test("a session that ends gives the reason, and an import that ends it is reported as done", async () => {
  const clerk = await visitor(url);
  const alert = (text) => clerk.page.getByRole("alert").getByText(text).waitFor();
  await clerk.page.goto(`${url}#/definitions`);
  await clerk.logIn("clerk");
  const users = [{ name: "clerk", password: "second", tags: "administrator" }];
  await clerk.page.getByLabel("File").setInputFiles({
    name: "d.json",
    mimeType: "application/json",
    buffer: Buffer.from(JSON.stringify({ users })),
  });
  await clerk.button("Import 1 change").click();
  await alert("The import has succeeded.");
  await clerk.logIn("clerk", "second");
  await clerk.title("Definitions").waitFor();
  await ask("DELETE", "/users/clerk");
  await alert("your user has been changed or deleted");
  assert.deepEqual([...faults, ...clerk.faults], []);
});
await end();
