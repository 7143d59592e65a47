/** Bindings as a table, seen from one of their ends. */

import { confirm } from "../action";
import { path } from "../api";
import { table, visible } from "../format";
import { granted } from "../granted";
import type { Binding } from "../model";
import { Link } from "../parts/basics";
import { Table } from "../parts/table";

const kind = (one: Binding) => (one.destination_type === "queue" ? "q" : "e");

const mayUnbind = (vhost: string, one: Binding) =>
  one.source !== "" &&
  granted("read", "exchange", vhost, one.source) &&
  granted("write", one.destination_type, vhost, one.destination);

export function Bindings(props: {
  vhost: string;
  bindings: Binding[] | undefined;
  /** The end that is shown: the other is the page's own. */
  end: "source" | "destination";
  done: () => void;
}) {
  const { vhost, end } = props;
  const unbind = (one: Binding) =>
    confirm({
      what: `Unbind ${visible(one.destination)} from ${visible(one.source)}`,
      vhost,
      about: visible(
        `The binding has the routing key '${one.routing_key}'. Its arguments: ${table(one.arguments) || "none"}.`,
      ),
      steps: [
        {
          method: "DELETE",
          path: `/bindings${path(vhost, "e", one.source, kind(one), one.destination, one.properties_key)}`,
          isPlain: true,
        },
      ],
      changed: props.done,
    });
  return (
    <Table
      caption="Bindings"
      columns={[
        {
          id: "end",
          title: end === "source" ? "From" : "To",
          cell: (one) =>
            end === "source" ? (
              <Link to={["exchanges", vhost, one.source || "amq.default"]}>
                {one.source || "(default exchange)"}
              </Link>
            ) : (
              <Link to={[`${one.destination_type}s`, vhost, one.destination]}>{one.destination}</Link>
            ),
          by: (one) => (end === "source" ? one.source : one.destination),
        },
        {
          id: "key",
          title: "Routing key",
          cell: (one) => <code>{visible(one.routing_key)}</code>,
          by: (one) => one.routing_key,
        },
        { id: "arguments", title: "Arguments", cell: (one) => table(one.arguments), wide: true },
        {
          id: "unbind",
          title: <span class="hidden">Acts</span>,
          number: true,
          cell: (one) =>
            mayUnbind(vhost, one) && (
              <button type="button" aria-label={`Unbind ${one.destination}`} onClick={() => unbind(one)}>
                Unbind
              </button>
            ),
        },
      ]}
      rows={props.bindings}
      id={(one) => `${one.source} ${one.destination_type} ${one.destination} ${one.properties_key}`}
      empty="There is no binding."
    />
  );
}
