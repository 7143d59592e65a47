/** The course of an action that the user confirms: its steps are planned, shown, and sent with their plans. */

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { visible } from "./format";
import { isOutdated, type Plan, planOf, type Step, sendStep } from "./plans";

export interface Action<Preview = unknown> {
  /** The dialog's title and its button, such as "Delete invoices with 38,830 messages". */
  what: string | ((counts: Plan["counts"]) => string);
  /** The virtual host in which the action takes place. */
  vhost?: string;
  about?: string;
  steps: Step[];
  /** The name that must be typed if a plan is destructive. */
  name?: string;
  /** The equivalent shell command. */
  command?: string;
  /** The words of the other button, for an action that is itself called "Cancel". */
  dismiss?: string;
  /** Draws what the page adds to the first step's plan. */
  details?(plan: Plan<Preview>): ComponentChildren;
  /** Reads an answer that reports its progress. The dialog then stays open with the last report. */
  follow?(answer: Response, tell: (report: ComponentChildren) => void): Promise<void>;
  /**
   * Carries out a step in several requests, and says whether it got to the end before it was `stopped`. The dialog
   * stays open with the last report.
   */
  perform?(step: Step, stopped: AbortSignal, tell: (report: ComponentChildren) => void): Promise<boolean>;
  /** Is called once if a step may have changed something, so that the view can ask again. */
  changed?(): void;
}

export interface PlannedStep {
  step: Step;
  plan?: Plan;
  failure?: string;
}

export interface RunState {
  phase: "planning" | "asking" | "running" | "ended";
  /** The steps that have not been carried out. */
  left: PlannedStep[];
  /** The node has refused a plan, and `left` has the new ones. */
  isRenewed?: boolean;
  /** Only the counts or the preview have changed, so the user may accept further changes of that kind. */
  mayOpen?: boolean;
  report?: ComponentChildren;
  failure?: string;
}

const PLANS_AT_ONCE = 4;
const reasonOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

export class Run {
  readonly state = signal<RunState>({ phase: "planning", left: [] });
  /** Says whether all steps were carried out. */
  readonly outcome: Promise<boolean>;
  private settle: (isComplete: boolean) => void = () => undefined;
  private readonly stopper = new AbortController();
  private readonly failures: string[] = [];
  private finished = 0;
  private hasSent = false;

  constructor(readonly action: Action) {
    this.outcome = new Promise((resolve) => {
      this.settle = resolve;
    });
  }

  async plan(steps: Step[], refused?: Plan): Promise<void> {
    this.state.value = { phase: "planning", left: [] };
    const { signal: stopped } = this.stopper;
    const left: PlannedStep[] = [];
    const planned = (step: Step) =>
      planOf(step, stopped).then(
        (plan) => ({ step, plan }),
        (error) => ({ step, failure: reasonOf(error) }),
      );
    while (left.length < steps.length && !stopped.aborted)
      left.push(...(await Promise.all(steps.slice(left.length, left.length + PLANS_AT_ONCE).map(planned))));
    const renewal = refused && { isRenewed: true, mayOpen: left[0]?.plan?.open_id === refused.open_id };
    this.state.value = { phase: "asking", left, ...renewal, report: this.finished > 0 && this.progress() };
  }

  /** Sends the steps that have a plan. A step that fails does not stop the others. */
  async start(isOpen: boolean): Promise<void> {
    const { left } = this.state.value;
    this.state.value = { phase: "running", left };
    for (const [at, { step, plan, failure }] of left.entries()) {
      if (this.stopper.signal.aborted) break;
      try {
        if (!plan) throw new Error(failure);
        await this.send(step, isOpen ? plan.open_id : plan.id);
      } catch (error) {
        if (isOutdated(error) && !this.stopper.signal.aborted) {
          const remaining = left.slice(at).map((one) => one.step);
          return this.plan(remaining, plan);
        }
        this.failures.push(`${step.label ? `${visible(step.label)}: ` : ""}${reasonOf(error)}`);
      }
    }
    this.end();
  }

  /** No further step is sent. A request that reports its progress is broken off, and another one is awaited. */
  stop(): void {
    this.stopper.abort();
  }

  /** Is called when the dialog closes. */
  close(): void {
    this.stop();
    if (this.hasSent) this.action.changed?.();
    this.hasSent = false;
    this.settle(this.finished === this.action.steps.length);
  }

  private async send(step: Step, planId: string): Promise<void> {
    const { action } = this;
    const tell = (report: ComponentChildren) => {
      this.state.value = { ...this.state.value, report };
    };
    this.hasSent = true;
    if (action.perform) {
      if (await action.perform(step, this.stopper.signal, tell)) this.finished++;
      return;
    }
    if (action.steps.length > 1) tell(this.progress());
    const answer = await sendStep(step, planId, action.follow && this.stopper.signal);
    await action.follow?.(answer, tell);
    this.finished++;
  }

  private progress(): string {
    return `${this.finished} of ${this.action.steps.length} are done.`;
  }

  private end(): void {
    const { action, state, failures } = this;
    if (this.finished === action.steps.length && !action.follow && !action.perform) {
      this.close();
      return;
    }
    const stopped = this.stopper.signal.aborted && this.finished < action.steps.length;
    state.value = {
      phase: "ended",
      left: state.value.left,
      report: action.steps.length > 1 && !action.perform ? this.progress() : state.value.report,
      failure: [
        ...(stopped ? ["Stopped."] : []),
        ...(stopped && action.follow ? [] : failures.slice(0, 5)),
      ].join(" "),
    };
  }
}

/** The action whose dialog is open. */
export const currentRun = signal<Run | null>(null);

function open(action: Action, refused?: Plan): Promise<boolean> {
  currentRun.value?.close();
  const run = new Run(action);
  currentRun.value = run;
  void run.plan(action.steps, refused);
  return run.outcome.finally(() => {
    if (currentRun.value === run) currentRun.value = null;
  });
}

/** Opens the dialog, and says whether the whole action was carried out. */
export const confirm = <Preview>(action: Action<Preview>) => open(action as Action);

/**
 * Carries out the action of a form, and throws if the node refuses it. The dialog opens only if something would be
 * replaced, or if a plan has a preview that the page has not shown. `shown` is the plan that the page shows.
 */
export async function submit<Preview>(action: Action<Preview>, shown?: Plan<Preview>): Promise<boolean> {
  const plans = shown ? [shown] : await Promise.all(action.steps.map((step) => planOf(step)));
  if (plans.some((plan) => plan.effects.length > 0 || (plan.preview && !shown))) return confirm(action);
  for (const [at, step] of action.steps.entries())
    try {
      await sendStep(step, plans[at]?.id ?? "");
    } catch (error) {
      if (!isOutdated(error)) throw error;
      return open({ ...action, steps: action.steps.slice(at) } as Action, plans[at]);
    }
  action.changed?.();
  return true;
}
