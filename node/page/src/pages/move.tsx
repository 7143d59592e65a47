/** Moves messages to another queue. Each is removed from the source only after the target has it. */

import { useEffect, useState } from "preact/hooks";
import { type ApiError, get, path, post, put } from "../api";
import { count, visible } from "../format";
import { useLive } from "../live";
import type { Page, Queue, Shovel } from "../model";
import { Field, Form } from "../parts/basics";
import { inTurn } from "../parts/choose";
import { addressOf, nameOf } from "../queue_actions";
import { may } from "../session";
import { moveAll, moveName } from "../shovel";

/** A shovel that empties a queue: how much is left, or why it does not run. */
function Moving(props: { queue: Queue; target: string; done: () => void }) {
  const { queue, target } = props;
  const name = moveName(queue.name);
  const parameter = useLive<object>(`/parameters/shovel${path(queue.vhost, name)}`, 1000);
  const shovels = useLive<Shovel[]>(may("monitoring") ? `/shovels${path(queue.vhost)}` : null, 1000);
  const over = parameter.error?.status === 404;
  const { done } = props;
  useEffect(() => {
    if (over) done();
  }, [over]);
  const shovel = shovels.data?.find((one) => one.name === name);
  if (over) return <p class="good">{`The messages of ${queue.name} are in ${target}.`}</p>;
  return (
    <p class={shovel?.reason ? "bad" : "faint"}>
      {`Moving ${queue.name} to ${target}`}
      {shovel?.reason
        ? `: ${shovel.reason}`
        : shovel?.remaining === undefined
          ? " …"
          : `: ${count(shovel.remaining)} left …`}
    </p>
  );
}

/** All messages of the queues, or those with these ids. */
export function MoveForm(props: { from: Queue[]; ids?: string[]; done: () => void }) {
  const { from, ids } = props;
  const vhost = from[0]?.vhost ?? "/";
  const known = useLive<Page<Queue>>(`/queues${path(vhost)}?page=1&page_size=200&columns=name`, 30_000);
  const names = known.data?.items.map(nameOf).filter((name) => !from.some((one) => one.name === name)) ?? [];
  const what = ids ? `${count(ids.length)} chosen` : "all";
  const [target, setTarget] = useState("");
  /** A shovel survives the closing of this page and a node failure. Selected messages move quickly without one. */
  const shovels = !ids && may("policymaker");
  const begin = async (to: string) => {
    const found = await get<Queue>(`/queues${path(vhost, to)}?columns=effective_settings`).catch(() => {
      throw new Error(`there is no queue '${to}'`);
    });
    // A shovel would push older messages out of a full target, and nothing here has announced that.
    const isLimited = found.effective_settings?.some(
      (one) => one.name.startsWith("max-length") && one.value !== null,
    );
    const movePlainly = (queue: Queue) => post(`${addressOf(queue)}/move`, { target: to, all: true });
    setTarget("");
    await inTurn(
      from,
      (queue) =>
        isLimited
          ? movePlainly(queue)
          : put(`/parameters/shovel${path(vhost, moveName(queue.name))}`, {
              value: moveAll(vhost, queue.name, to),
            }).catch((error: ApiError) => {
              // A shovel needs more permissions than a plain move.
              if (error.status !== 400 && error.status !== 401) throw error;
              return movePlainly(queue);
            }),
      nameOf,
    );
    setTarget(to);
    return undefined;
  };
  const move = async (to: string) => {
    let moved = 0;
    await inTurn(
      from,
      async (queue) => {
        const body = ids ? { target: to, ids } : { target: to, all: true };
        moved += (await post<{ moved: number }>(`${addressOf(queue)}/move`, body)).moved;
      },
      nameOf,
    );
    props.done();
    return `${count(moved)} messages are in ${to}.`;
  };
  return (
    <>
      {from.length > 1 && <p>From {from.map(nameOf).map(visible).join(", ")}</p>}
      <Form
        action={`Move ${what} messages`}
        send={(answers) => (shovels ? begin(answers.to ?? "") : move(answers.to ?? ""))}
      >
        <Field label={`To the queue, in ${vhost}`} name="to" required proposed={names} />
      </Form>
      <div aria-live="polite">
        {target !== "" &&
          from.map((queue) => <Moving key={queue.name} queue={queue} target={target} done={props.done} />)}
      </div>
    </>
  );
}
