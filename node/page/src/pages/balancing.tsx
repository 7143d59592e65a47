/** The planned moves of copies and leaders, with the controls for a pause and for the rate. */

import { put } from "../api";
import { bytes, count, duration, NONE, time, visible } from "../format";
import { useLive } from "../live";
import { Facts, Field, Form, Link, State, type Tone, Trouble } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { may } from "../session";

/** The API leaves out the names of a queue that the user may not see. */
interface Named {
  vhost?: string;
  name?: string;
}

interface Move extends Named {
  kind: "copy" | "leader";
  from: string;
  to: string;
  description: string;
  under_way: boolean;
  bytes_left: number;
}

interface Hold extends Named {
  kind: "queue" | "node" | "all_queues";
  until_ms: number;
}

interface DiscNode {
  name: string;
  state: string;
  copies?: number;
  bytes?: number;
  room?: number;
  leaders?: number;
  load?: number;
}

interface Status {
  state: string;
  paused: boolean;
  obstacle: string;
  problems: string[];
  moves_left: number;
  bytes_left: number;
  rate: number;
  now_ms: number;
  expected_end_ms?: number;
  moves: Move[];
  nodes: DiscNode[];
  holds: Hold[];
  totals: { copies: number; leaders: number; bytes: number; failed: number };
}

const TONES: Record<string, Tone> = {
  balanced: "good",
  moving: "good",
  normal: "good",
  paused: "warn",
  busy: "warn",
  near_limit: "bad",
  no_room: "bad",
};

const stateOf = ({ state }: { state: string }) => (
  <State tone={TONES[state] ?? "idle"}>{state.replace("_", " ")}</State>
);

const queueOf = ({ vhost, name }: Named) =>
  vhost && name ? <Link to={["queues", vhost, name]}>{`${name} (${vhost})`}</Link> : "a hidden queue";

const moveColumns: Column<Move>[] = [
  { id: "queue", title: "Queue", cell: queueOf },
  { id: "kind", title: "Move", cell: (one) => one.kind + (one.under_way ? ", under way" : "") },
  { id: "from", title: "From", cell: (one) => visible(one.from || NONE), wide: true },
  { id: "to", title: "To", cell: (one) => visible(one.to) },
  { id: "reason", title: "Reason", cell: (one) => one.description },
  {
    id: "left",
    title: "Left",
    cell: (one) => (one.kind === "copy" ? bytes(one.bytes_left) : NONE),
    number: true,
  },
];

const discNodeColumns: Column<DiscNode>[] = [
  { id: "node", title: "Node", cell: (one) => <Link to={["nodes", one.name]}>{one.name}</Link> },
  { id: "state", title: "State", cell: stateOf },
  { id: "copies", title: "Copies", cell: (one) => count(one.copies), number: true, wide: true },
  { id: "bytes", title: "Size", cell: (one) => bytes(one.bytes), number: true },
  { id: "room", title: "Room", cell: (one) => bytes(one.room), number: true },
  { id: "leaders", title: "Leaders", cell: (one) => count(one.leaders), number: true, wide: true },
  { id: "load", title: "Load", cell: (one) => count(one.load), number: true, wide: true },
];

function Plan({ of }: { of: Status }) {
  const { totals, expected_end_ms: end } = of;
  return (
    <>
      {of.problems.map((text) => (
        <section key={text} class="verdict warn">
          <p>▲ {text}</p>
        </section>
      ))}
      <Facts
        of={[
          ["State", stateOf(of)],
          ["Moves left", `${count(of.moves_left)} (${bytes(of.bytes_left)})`],
          ["Expected end", end && `${time(end)}, in ${duration(end - of.now_ms)}`],
          ["Rate", `${bytes(of.rate)}/s from each node`],
          ["Copies moved", `${count(totals.copies)} (${bytes(totals.bytes)})`],
          ["Leaders moved", count(totals.leaders)],
          ["Moves failed", count(totals.failed)],
        ]}
      />
      {of.obstacle && <p>The nodes are not evened out now, because {of.obstacle}.</p>}
      <h2>Disc nodes</h2>
      <Table caption="Disc nodes" columns={discNodeColumns} rows={of.nodes} id={(one) => one.name} empty="" />
      <h2>Next moves</h2>
      <Table
        caption="Next moves"
        columns={moveColumns}
        rows={of.moves}
        id={(one) => String(of.moves.indexOf(one))}
        empty="No move is planned."
      />
      {of.holds.length > 0 && (
        <>
          <h2>Left alone after moves by hand</h2>
          <ul>
            {of.holds.map((one) => (
              <li key={`${one.vhost} ${one.name} ${one.until_ms}`}>
                {one.kind === "queue" ? queueOf(one) : (one.name ?? "all queues")} until {time(one.until_ms)}
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}

function Controls({ paused, changed }: { paused: boolean; changed: () => void }) {
  const send = async (control: string, body: Record<string, string>, outcome: string) => {
    await put(`/balancing/${control}`, body);
    changed();
    return outcome;
  };
  return (
    <>
      <h2>Controls</h2>
      <Form
        action={paused ? "Resume balancing" : "Pause balancing"}
        send={() => send(paused ? "resume" : "pause", {}, "")}
      >
        <p>During a pause, the moves under way finish, and missing copies are still made.</p>
      </Form>
      <Form action="Set the rate" send={(answers) => send("rate", answers, "The rate is set.")}>
        <Field label="Bytes per second" name="rate" required hint="A size such as 20MiB, or default" />
      </Form>
    </>
  );
}

export function Balancing() {
  const live = useLive<Status>("/balancing", 1000);
  return (
    <>
      <h1>Balancing</h1>
      <Trouble error={live.error} at={live.at} />
      {live.data && <Plan of={live.data} />}
      {live.data && may("administrator") && <Controls paused={live.data.paused} changed={live.again} />}
    </>
  );
}
