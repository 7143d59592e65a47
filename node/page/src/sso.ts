/** Logging in and out through an identity provider: the way there, and the three ways in which a token arrives. */

import { OWN_FORM } from "./api";
import type { Tokens } from "./issuer";
import { type AuthSettings, byPortal, type ResourceServer } from "./issuers";
import { type Session, session } from "./session";
import { endLogin, keepLogin, loginTrouble, type TokenLogin } from "./token";

/** Holds the chosen resource server and the page to return to, while the browser is at the issuer. */
const AWAY = "warren.away";
/** The page's address when it was loaded. */
export const arrival = new URL(location.href);

const posted = document.querySelector<HTMLMetaElement>('meta[name="access-token"]');
let postedToken = posted?.content;
let fromIssuer = arrival.searchParams.has("state");

/** Takes a code or a posted token out of the address and the document. It is called before the first page is drawn. */
export function noteArrival(): void {
  if (!postedToken && !fromIssuer) return;
  posted?.remove();
  const { hash = "" } = away();
  history.replaceState(null, "", `./${hash}`);
  if (postedToken) endLogin("");
  // A link with a state in it must not end the session of this tab.
  if (session.value) fromIssuer = false;
}

function away(): { id?: string; hash?: string } {
  return JSON.parse(sessionStorage.getItem(AWAY) ?? "{}") as { id?: string; hash?: string };
}

export async function goToIssuer(server: ResourceServer): Promise<void> {
  const url = byPortal(server)
    ? server.oauth_provider_url
    : await (await import("./issuer")).authorizationUrl(server);
  sessionStorage.setItem(AWAY, JSON.stringify({ id: server.id, hash: location.hash }));
  leaveFor(url);
}

/** The address comes from the issuer's discovery document, so it must not be a script. */
function leaveFor(url: string): void {
  if (!/^https?:\/\//.test(url)) throw new Error(`The issuer's address is not a web address: ${url}`);
  location.assign(url);
}

async function whoHas(tokens: Tokens | undefined): Promise<Session> {
  const answer = await fetch("api/whoami", {
    cache: "no-store",
    headers: { ...OWN_FORM, ...(tokens ? { authorization: `Bearer ${tokens.access}` } : {}) },
  });
  const body = (await answer.json()) as Session & { reason?: string };
  if (answer.ok) return { name: body.name, tags: body.tags };
  if (answer.status !== 401) throw new Error(body.reason ?? `The node answered ${answer.status}.`);
  throw new Error(
    body.reason === "Login failed"
      ? "The node refused the issuer's token. The node's log has the reason."
      : "The token has no tag that allows this page: management, policymaker, monitoring or administrator.",
  );
}

async function begin(settings: AuthSettings, server: ResourceServer, tokens?: Tokens): Promise<void> {
  const user = await whoHas(tokens);
  const until = Date.now() + (settings.login_session_timeout ?? 480) * 60_000;
  keepLogin({ server, until, ...(tokens ? { tokens } : {}) });
  sessionStorage.removeItem(AWAY);
  loginTrouble.value = "";
  session.value = user;
}

const serversOf = (settings: AuthSettings) => Object.values(settings.oauth_resource_servers ?? {});

/** The resource server whose portal the user went to, or else the first one that has a portal. */
function portalOf(settings: AuthSettings): ResourceServer | undefined {
  const portals = serversOf(settings).filter(byPortal);
  return portals.find((one) => one.id === away().id) ?? portals[0];
}

/** Begins a session if the page came with a code from the issuer or with a token from a portal. */
export async function takeToken(settings: AuthSettings): Promise<void> {
  const [access, redirected, first] = [postedToken, fromIssuer, serversOf(settings)[0]];
  postedToken = undefined;
  fromIssuer = false;
  if (!first) return;
  try {
    if (access) return await begin(settings, portalOf(settings) ?? first, { access });
    if (!redirected) return;
    const chosen = serversOf(settings).find((one) => one.id === away().id);
    if (!chosen) throw new Error("This tab did not begin that login.");
    await begin(settings, chosen, await (await import("./issuer")).redeem(chosen, arrival.href));
  } catch (error) {
    loginTrouble.value = `The login failed. ${(error as Error).message}`;
  }
}

/** A proxy's token would log the user in again at once after a logout. */
let mayAskProxy = true;

/** Begins a session if a proxy in front of the node adds a token to each request. */
export async function takeProxyToken(settings: AuthSettings): Promise<void> {
  const portal = portalOf(settings);
  if (portal && mayAskProxy) await begin(settings, portal).catch(() => undefined);
}

/** Ends the user's session at the issuer too. Otherwise the next visitor of this browser would need no password. */
export async function logOutAtIssuer({ server, tokens }: TokenLogin): Promise<void> {
  mayAskProxy = false;
  try {
    const url = byPortal(server)
      ? (server.end_session_endpoint ?? server.oauth_provider_url)
      : tokens && (await (await import("./issuer")).logoutUrl(server, tokens));
    if (url) leaveFor(url);
  } catch {
    loginTrouble.value = "You are logged out here, but the issuer could not be reached to end its session.";
  }
}
