/** Logging in and out: the node gives the browser a cookie. */

import { ApiError, noAnswer, OWN_FORM } from "./api";
import { forgetViews } from "./router";
import { type Session, session } from "./session";
import { shell } from "./shell";
import { logOutAtIssuer } from "./sso";
import { endLogin, loginTrouble, tokenLogin } from "./token";

interface WhoAmI {
  name?: string;
  tags?: string[] | string;
  reason?: string;
}

/** Basic credentials of any characters (RFC 7617, UTF-8). */
function basic(user: string, password: string): string {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

async function ask(path: string, options: RequestInit): Promise<{ status: number; body: WhoAmI }> {
  const headers = { ...OWN_FORM, ...options.headers };
  const answer = await fetch(`api${path}`, { cache: "no-store", ...options, headers }).catch(() => undefined);
  if (!answer) throw noAnswer();
  return { status: answer.status, body: ((await answer.json().catch(() => ({}))) ?? {}) as WhoAmI };
}

function sessionOf(body: WhoAmI): Session {
  const tags = typeof body.tags === "string" ? body.tags.split(",") : (body.tags ?? []);
  return { name: body.name ?? "", tags: tags.filter((tag) => tag !== "") };
}

/** Describes which of three reasons refused the login, since each needs a different remedy. */
function refusal(user: string, reason: string | undefined): string {
  if (reason === "Login failed") return "Wrong name or password.";
  if (reason?.includes("own host"))
    return `${user} may log in only from the node's own host. Use another user, or http://localhost there.`;
  return `${user} has no tag that allows this page: ${shell(["rabbitmqctl", "set_user_tags"], user, "management")}`;
}

/** A storage key that records whose cookie this browser has. Scripts cannot see the cookie itself. */
const KEPT = "warren.cookie";

export async function logIn(user: string, password: string): Promise<void> {
  const { status, body } = await ask("/login", {
    method: "POST",
    headers: { "content-type": "application/json", authorization: basic(user, password) },
    body: JSON.stringify({ username: user, password }),
  });
  if (status === 401) throw new ApiError(401, refusal(user, body.reason));
  if (status !== 200) throw new ApiError(status, body.reason ?? `The node answered ${status}.`);
  localStorage.setItem(KEPT, user);
  loginTrouble.value = "";
  session.value = sessionOf(body);
}

/** Resumes a login in a new tab, which shares the cookie of the other tabs. */
export async function resume(): Promise<void> {
  if (!localStorage.getItem(KEPT)) return;
  const { status, body } = await ask("/whoami", {});
  if (status === 200 && body.name !== undefined) session.value = sessionOf(body);
  else if (status === 401) localStorage.removeItem(KEPT);
}

/** Tabs share the cookie. A tab must not go on under one user's name when its requests are those of another. */
export function watchOtherTabs(): void {
  addEventListener("storage", (event) => {
    if (event.key === KEPT && session.value && !tokenLogin())
      endLogin("The session has ended, because of a logout or a login in another tab.");
  });
}

const LOGOUT_MS = 5000;

export async function logOut(): Promise<void> {
  const byToken = tokenLogin();
  const answer = await ask("/login", { method: "DELETE", signal: AbortSignal.timeout(LOGOUT_MS) }).catch(
    () => undefined,
  );
  localStorage.removeItem(KEPT);
  forgetViews();
  endLogin(
    byToken || answer?.status === 204
      ? ""
      : "You are logged out here, but the node has not confirmed it. The session may stay valid until it expires.",
  );
  if (byToken) await logOutAtIssuer(byToken);
}
