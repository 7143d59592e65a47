/** The token of a login through an issuer, and its renewal. Each tab keeps its own. */

import { signal } from "@preact/signals";
import type { Tokens } from "./issuer";
import type { ResourceServer } from "./issuers";
import { session } from "./session";

export interface TokenLogin {
  server: ResourceServer;
  /** Absent if a proxy in front of the node adds the token to each request. */
  tokens?: Tokens;
  /** The end of the session in ms, however often the token is renewed. */
  until: number;
}

const KEY = "warren.token";
const RETRY_MS = 3000;

/** Why the last login failed or ended. The login page shows it. */
export const loginTrouble = signal("");

function stored(): TokenLogin | null {
  try {
    return JSON.parse(sessionStorage.getItem(KEY) ?? "null") as TokenLogin | null;
  } catch {
    return null;
  }
}

let login = stored();
let renewal: Promise<void> | undefined;
let retryAt = 0;

export const tokenLogin = () => login;

export function keepLogin(next: TokenLogin | null): void {
  login = next;
  if (next) sessionStorage.setItem(KEY, JSON.stringify(next));
  else sessionStorage.removeItem(KEY);
}

export function endLogin(reason: string): void {
  keepLogin(null);
  loginTrouble.value = reason;
  session.value = null;
}

async function refresh(before: TokenLogin, old: Tokens): Promise<void> {
  try {
    const tokens = await (await import("./issuer")).refresh(before.server, old);
    // After a refusal the old token is used for as long as the node takes it.
    if (login === before) keepLogin({ ...before, tokens: tokens ?? { access: old.access } });
  } catch {
    retryAt = Date.now() + RETRY_MS;
  }
}

/** Requests share one renewal, because an issuer may accept each refresh token only once. */
function renew(): Promise<void> {
  if (!renewal && login?.tokens?.refresh && Date.now() >= retryAt)
    renewal = refresh(login, login.tokens).finally(() => {
      renewal = undefined;
    });
  return renewal ?? Promise.resolve();
}

/** Returns the token for the next request. It waits for a renewal only if the token has expired. */
export async function currentToken(): Promise<string | undefined> {
  if (login && Date.now() >= login.until) endLogin("The session has ended. Log in again.");
  const { renewAt = Infinity, expiresAt = Infinity } = login?.tokens ?? {};
  if (Date.now() >= expiresAt) await renew();
  else if (Date.now() >= renewAt) void renew();
  return login?.tokens?.access;
}

/** Returns a newer token than the one that the node has refused, if there is one. */
export async function tokenAfter(refused: string | undefined): Promise<string | undefined> {
  if (login?.tokens?.access === refused) await renew();
  const token = login?.tokens?.access;
  return token === refused ? undefined : token;
}
