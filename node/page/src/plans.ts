/** Asks the node what a request would destroy or replace, and sends the request together with that plan. */

import { ApiError, fetchApi, type Json, requestText } from "./api";
import type { Counts } from "./counts";
import { writeJson } from "./json";
import { pendingActions } from "./session";

export interface Plan<Preview = unknown> {
  id: string;
  /** An id that still holds when the counts grow. */
  open_id: string;
  effects: string[];
  counts: Counts;
  destructive: boolean;
  preview?: Preview;
}

/** One request of an action. */
export interface Step {
  method: "PUT" | "POST" | "DELETE";
  path: string;
  /** A string is sent as it is. */
  body?: Json;
  /** The name of the step's object, which a dialog lists if the action has several. */
  label?: string;
  /** The request itself says all that it does, so its route has no plan. */
  isPlain?: boolean;
}

const NO_PLAN: Plan<never> = { id: "", open_id: "", effects: [], counts: {}, destructive: false };

const textOf = ({ body }: Step) => (body === undefined || typeof body === "string" ? body : writeJson(body));
const withQuery = (step: Step, query: string) => `${step.path}${step.path.includes("?") ? "&" : "?"}${query}`;

export async function planOf<Preview>(step: Step, signal?: AbortSignal): Promise<Plan<Preview>> {
  if (step.isPlain) return NO_PLAN;
  return requestText(step.method, withQuery(step, "dry_run=plan"), textOf(step), signal);
}

export async function sendStep(step: Step, planId: string, signal?: AbortSignal): Promise<Response> {
  const path = step.isPlain ? step.path : withQuery(step, `plan=${planId}`);
  pendingActions.value++;
  try {
    return await fetchApi(step.method, path, textOf(step), signal);
  } finally {
    pendingActions.value--;
  }
}

export const isOutdated = (error: unknown) => error instanceof ApiError && error.code === "plan_outdated";
