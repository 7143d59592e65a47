/** Moves messages to another queue. Each is removed from the source only after the target has it. */

import { type Action, confirm } from "../action";
import { get, type Json, path, post } from "../api";
import { counted } from "../counts";
import { count, visible } from "../format";
import { useLive } from "../live";
import type { Page, Queue } from "../model";
import { Field, Form } from "../parts/basics";
import { addressOf, called, nameOf } from "../queue_actions";

/** A request moves for this long, so the dialog gets a new count and can stop after each. */
const PORTION_MS = 1000;

type Choice = { [key: string]: Json };

interface Portion {
  moved: number;
  missing: number;
  uncertain?: boolean;
  /** The messages that remain; null at the end. */
  next: Choice | null;
}

interface Tally {
  queue: string;
  total: number | undefined;
  moved: number;
  missing: number;
  /** More may have moved than the node has reported. */
  isUncertain: boolean;
  state: "moving" | "ended" | "failed";
}

function Tallies({ tallies, target }: { tallies: Tally[]; target: string }) {
  return (
    <ul>
      {tallies
        .filter((one) => one.state !== "failed" || one.moved > 0)
        .map(({ queue, total, moved, missing, isUncertain, state }) => (
          <li key={queue}>
            {`Moved ${isUncertain ? "at least " : ""}${counted(moved, "messages")} from ${visible(queue)} to ${visible(target)}. `}
            {missing > 0 && `${count(missing)} had already left the queue. `}
            {state === "moving" && (
              <progress aria-label="Messages moved" {...(total && { max: total, value: moved + missing })} />
            )}
          </li>
        ))}
    </ul>
  );
}

function moveAction(from: Queue[], ids: string[] | undefined, target: string): Omit<Action, "what"> {
  const tallies: Tally[] = [];
  return {
    about: "The messages keep their exchange, routing key and properties. Leaving this view stops the move.",
    steps: from.map((queue) => ({
      method: "POST",
      path: addressOf(queue),
      isPlain: true,
      ...(from.length > 1 && { label: queue.name }),
    })),
    async perform(step, stopped, tell) {
      const { name, messages_ready } = await get<Queue>(`${step.path}?columns=name,messages_ready`);
      const total = ids?.length ?? messages_ready;
      const tally: Tally = { queue: name, total, moved: 0, missing: 0, isUncertain: false, state: "moving" };
      const show = () => tell(<Tallies tallies={[...tallies]} target={target} />);
      tallies.push(tally);
      let left: Choice | null = ids ? { ids } : { all: true };
      try {
        while (left && !stopped.aborted) {
          show();
          const portion: Portion = await post(`${step.path}/move`, { ...left, target, within: PORTION_MS });
          tally.moved += portion.moved;
          tally.missing += portion.missing;
          tally.isUncertain ||= portion.uncertain === true;
          left = portion.next;
        }
        tally.state = "ended";
      } catch (error) {
        tally.state = "failed";
        tally.isUncertain = true;
        throw error;
      } finally {
        show();
      }
      return !left;
    },
  };
}

/** All messages of the queues, or those with these ids. */
export function MoveForm(props: { from: Queue[]; ids?: string[]; done: () => void }) {
  const { from, ids } = props;
  const vhost = from[0]?.vhost ?? "/";
  const known = useLive<Page<Queue>>(`/queues${path(vhost)}?page=1&page_size=200&columns=name`, 30_000);
  const isSource = (name: string) => from.some((one) => one.name === name);
  const names = known.data?.items.map(nameOf).filter((name) => !isSource(name)) ?? [];
  const what = `Move ${ids ? counted(ids.length, "chosen messages") : "all messages"}`;
  return (
    <Form
      action={what}
      send={async ({ to = "" }) => {
        if (isSource(to)) throw new Error("A queue's messages cannot be moved to itself.");
        void confirm({
          what: `${what} from ${visible(called(from))} to ${visible(to)}`,
          vhost,
          ...moveAction(from, ids, to),
          changed: props.done,
        });
        return undefined;
      }}
    >
      <Field label={`To the queue, in ${vhost}`} name="to" required proposed={names} />
    </Form>
  );
}
