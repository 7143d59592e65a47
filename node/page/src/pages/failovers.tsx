/** "What was that at three o'clock?": queues that changed their leader. */

import { events, type Failover, told } from "../failovers";
import { count, duration, NONE, time, visible } from "../format";
import { useFailovers } from "../marks";
import { Link, Trouble, timeCell } from "../parts/basics";
import { Filter, matching, Table } from "../parts/table";
import { vhost } from "../router";

const CAUSES: Record<string, string> = {
  died: "the node died",
  silent: "the node fell silent",
  stalled: "its disc stood still",
  deposed: "the node lost its majority",
  moved: "handed over on purpose",
};

export function Failovers() {
  const live = useFailovers();
  const inVhost = live.data?.filter((one) => !vhost.value || one.vhost === vhost.value);
  const rows = matching(inVhost, (one) => [
    one.name,
    one.vhost,
    one.from,
    one.to,
    one.cause,
    CAUSES[one.cause],
  ]);
  return (
    <>
      <h1>Failovers</h1>
      <p>A queue with copies on several nodes gets a new leader when its own is lost. Clients see a pause.</p>
      <p>
        <Filter label="Queue, node or cause contains" />
      </p>
      <Trouble error={live.error} at={live.at} />
      {rows && rows.length > 0 && (
        <ul class="plain">
          {events(rows)
            .slice(0, 10)
            .map((event) => (
              <li key={`${event.at} ${event.from} ${event.cause}`}>
                <time dateTime={new Date(event.at).toISOString()}>{time(event.at)}</time> {told(event)}
              </li>
            ))}
        </ul>
      )}
      <Table<Failover>
        caption="Failovers"
        columns={[
          { id: "time", title: "Time", cell: (one) => timeCell(one.time), by: (one) => -one.time },
          {
            id: "queue",
            title: "Queue",
            cell: (one) => <Link to={["queues", one.vhost, one.name]}>{one.name}</Link>,
            by: (one) => one.name,
          },
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost), wide: true },
          {
            id: "from",
            title: "From",
            cell: (one) => one.from || NONE,
            by: (one) => one.from,
            wide: true,
          },
          { id: "to", title: "To", cell: (one) => one.to || NONE, by: (one) => one.to, wide: true },
          {
            id: "cause",
            title: "Cause",
            cell: (one) => CAUSES[one.cause] ?? one.cause,
            by: (one) => one.cause,
          },
          {
            id: "pause",
            title: "Without service",
            cell: (one) => duration(one.unavailable_ms),
            by: (one) => one.unavailable_ms,
            number: true,
          },
        ]}
        rows={rows?.slice(0, 1000)}
        id={(one) => `${one.time} ${one.vhost} ${one.name} ${one.to}`}
        empty="The timeline has no change of a leader."
        standard="time"
      />
      {rows && <p class="faint">{count(rows.length)} changes are in the timeline.</p>}
    </>
  );
}
