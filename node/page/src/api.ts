/** Asks the node that served this page, through its management API. */

import { type Json, readAnswer, writeJson } from "./json";
import { currentToken, endLogin, tokenAfter, tokenLogin } from "./token";

export class ApiError extends Error {
  constructor(
    /** 0: the node did not answer. */
    readonly status: number,
    reason: string,
    /** The field `error` of the node's answer. */
    readonly code?: string,
  ) {
    super(reason);
  }
}

export type { Json };

/** A node that is frozen keeps connections open and says nothing. */
const LONGEST_MS = 8000;

/** A node may die after it has acted, so a change without an answer has an unknown outcome. */
export function noAnswer(method = "GET", path = ""): ApiError {
  const isChange = method !== "GET" && !/[?&]dry_run=/.test(path);
  const doubt = isChange ? " It is unknown whether it has carried out the request." : "";
  return new ApiError(0, `The node does not answer.${doubt}`);
}

/** A proxy answers with these in place of a node that it cannot reach. */
const PROXY_FAILURES = [502, 503, 504];

/** Without this header, the node's refusal of a login makes the browser open its own login window. */
export const OWN_FORM = { "x-requested-with": "XMLHttpRequest" };

/** Whether the node refused the credentials themselves, and not only what was asked for. */
export const isLoginRefusal = (error: unknown) =>
  error instanceof ApiError && error.status === 401 && error.message === "Login failed";

/** Returns the response once its headers arrive, and throws if the node refuses. `text` is sent unchanged. */
export async function fetchApi(
  method: string,
  path: string,
  text?: string,
  signal?: AbortSignal,
): Promise<Response> {
  let token = await currentToken();
  for (let repeated = false; ; repeated = true) {
    try {
      return await fetchWith(token, method, path, text, signal);
    } catch (error) {
      if (!isLoginRefusal(error) || !tokenLogin()) throw error;
      token = repeated ? undefined : await tokenAfter(token);
      if (token) continue;
      if (!repeated && tokenLogin()?.tokens?.refresh)
        throw new ApiError(503, "The token has expired, and the issuer does not answer. Trying again.");
      endLogin("The token has expired or is no longer accepted. Log in again.");
      throw error;
    }
  }
}

async function fetchWith(
  token: string | undefined,
  method: string,
  path: string,
  text?: string,
  signal?: AbortSignal,
): Promise<Response> {
  const headers: Record<string, string> = { ...OWN_FORM, accept: "application/json, text/event-stream" };
  if (token) headers.authorization = `Bearer ${token}`;
  if (text !== undefined) headers["content-type"] = "application/json";
  let answer: Response;
  try {
    answer = await fetch(`api${path}`, {
      method,
      headers,
      credentials: "same-origin",
      cache: "no-store",
      ...(text === undefined ? {} : { body: text }),
      ...(signal ? { signal } : {}),
    });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw noAnswer(method, path);
  }
  if (answer.ok) return answer;
  const said = refusalOf(await answer.text().catch(() => ""));
  if (!said && PROXY_FAILURES.includes(answer.status)) throw noAnswer(method, path);
  throw new ApiError(answer.status, said?.reason ?? `${answer.status} ${answer.statusText}`, said?.error);
}

/** Sends `text` as the body and returns the response's JSON. A read-only request has a time-out. */
export async function requestText<T>(
  method: string,
  path: string,
  text?: string,
  signal?: AbortSignal,
): Promise<T> {
  signal?.throwIfAborted();
  const stop = new AbortController();
  const giveUp = () => stop.abort();
  signal?.addEventListener("abort", giveUp);
  const timer = method === "GET" ? setTimeout(giveUp, LONGEST_MS) : undefined;
  try {
    const answer = await fetchApi(method, path, text, stop.signal);
    const said = await answer.text().catch((error) => {
      throw signal?.aborted ? error : noAnswer(method, path);
    });
    return (said === "" ? undefined : readAnswer(said)) as T;
  } catch (error) {
    if (stop.signal.aborted && !signal?.aborted) throw noAnswer();
    throw error;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", giveUp);
  }
}

function refusalOf(text: string): { error: string; reason: string } | undefined {
  try {
    const { error, reason } = JSON.parse(text) as Record<string, unknown>;
    return typeof reason === "string" ? { error: String(error), reason } : undefined;
  } catch {
    return undefined;
  }
}

const send = <T>(method: string, path: string, body?: Json) =>
  requestText<T>(method, path, body === undefined ? undefined : writeJson(body));

export const get = <T>(path: string, signal?: AbortSignal) => requestText<T>("GET", path, undefined, signal);
export const put = (path: string, body: Json = {}) => send<void>("PUT", path, body);
export const post = <T = void>(path: string, body: Json = {}) => send<T>("POST", path, body);
export const remove = <T = void>(path: string, body?: Json) => send<T>("DELETE", path, body);

/** A path of names, each escaped: `path("queues", "/", "a b")` is `/queues/%2F/a%20b`. */
export const path = (...names: string[]) => names.map((name) => `/${encodeURIComponent(name)}`).join("");
