// Logging in through an issuer (tests/conformance/login_issuer.py), and the views of federation:
//   node sso.mjs URL ISSUER_URL AMQP_PORT [FOLDER FOR PICTURES]
import assert from "node:assert/strict";
import { end, test, visitor } from "./browser.mjs";
import { federation } from "./federation.mjs";

const [url, issuer, port, pictures] = process.argv.slice(2);
// The page's content security policy stays in force, because it must let the page reach the issuer.
const person = await visitor(url, { ignoreHTTPSErrors: true, bypassCSP: false });
const { page, title, button, faults } = person;

const link = (name) => page.getByRole("link", { name, exact: true });
const alert = (text) => page.getByRole("alert").getByText(text).waitFor();
const stored = () => page.evaluate(() => JSON.parse(sessionStorage.getItem("warren.token")));
const lastAt = async (path) =>
  (await (await page.request.get(`${issuer}/seen`)).json()).findLast((one) => one.path === `/realm/${path}`);
const mint = async (lasts) => (await page.request.get(`${issuer}/mint?lasts=${lasts}`)).text();

/** Waits until the node has accepted a token other than this one. */
const renewed = (old) =>
  page.waitForResponse(
    (answer) =>
      answer.ok() && ![undefined, `Bearer ${old}`].includes(answer.request().headers().authorization),
  );

/** Loads the page anew with changes to the tab's tokens. */
async function reloadWith(tokens, more = {}) {
  const login = await stored();
  const changed = JSON.stringify({ ...login, tokens: { ...login.tokens, ...tokens }, ...more });
  await page.goto(`${url}api/auth`);
  await page.evaluate((text) => sessionStorage.setItem("warren.token", text), changed);
  await page.goto(`${url}#/queues`);
}

async function logIn(server, answer = "Allow") {
  await button(`Log in to ${server}`).click();
  await link(answer).click();
}

/** Returns once the browser is back from the issuer's logout page. */
async function logOut() {
  await Promise.all([page.waitForEvent("load"), button("Log out").click()]);
  await button("Log in to Production").waitFor();
}

await test("a link opens its page after the login at the issuer, and logging out ends that too", async () => {
  await page.goto(`${url}#/exchanges`);
  await page.getByLabel("Password").waitFor();
  if (pictures) await page.screenshot({ path: `${pictures}/sso.png` });
  await logIn("Production");
  await title("Exchanges").waitFor();
  await page.getByRole("banner").getByText("tess").waitFor();
  assert.equal(page.url(), `${url}#/exchanges`);
  assert.equal((await lastAt("authorize")).redirect_uri, `${url}js/oidc-oauth/login-callback.html`);
  assert.equal((await lastAt("token")).tenant, "east");
  await page.reload();
  await link("amq.topic").waitFor();
  const { tokens } = await stored();
  await logOut();
  assert.equal((await lastAt("logout")).id_token_hint, tokens.id);
  assert.equal((await lastAt("revoke")).token, tokens.refresh);
  assert.equal(await stored(), null);
});

await test("the page says why a login failed", async () => {
  await logIn("Production", "Deny");
  await alert("Tess said no.");
  await logIn("Production", "Allow without tags");
  await alert("no tag that allows this page");
  await button("Log in to Production").click();
  const callback = new URL(await link("Allow").getAttribute("href"));
  callback.searchParams.set("state", "of-another-browser");
  await page.goto(callback.href);
  await alert("No matching state");
  assert.equal(await stored(), null);
});

await test("a client with a secret renews its token before the end, through the node", async () => {
  await logIn("secret", "Allow briefly");
  await title("Overview").waitFor();
  await renewed((await stored()).tokens.access);
  const { grant_type, client_id } = await lastAt("token");
  assert.deepEqual([grant_type, client_id], ["refresh_token", "confidential"]);
  await logOut();
});

await test("the session outlasts a token that expires in use, and an issuer that is down", async () => {
  await logIn("Production");
  await title("Overview").waitFor();
  const brief = await mint(2);
  await page.route(`${issuer}/token`, (route) => route.abort());
  await reloadWith({ access: brief });
  await page.getByText("the issuer does not answer").first().waitFor();
  await Promise.all([renewed(brief), page.unrouteAll()]);
  await title("Queues").waitFor();
});

await test("the session ends when the issuer refuses to renew, or after login_session_timeout", async () => {
  await reloadWith({ access: await mint(-600), refresh: "revoked" });
  await alert("The token has expired");
  await logIn("Production");
  await title("Queues").waitFor();
  await reloadWith({}, { until: 1 });
  await alert("The session has ended");
});

await test("a portal posts a token, or a proxy adds one", async () => {
  await page.goto(`${issuer}/portal?to=${encodeURIComponent(`${url}login`)}`);
  await button("Open the broker").click();
  await page.getByRole("banner").getByText("paula").waitFor();
  assert.equal(page.url(), url);
  await button("Log out").click();
  await title("Portal").waitFor();
  await page.setExtraHTTPHeaders({ authorization: `Bearer ${await mint(600)}` });
  await page.goto(url);
  await page.getByRole("banner").getByText("tess").waitFor();
  assert.deepEqual(faults, []);
});

await federation(person, port, pictures);
await person.leave();
await end();
