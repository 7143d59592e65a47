/** Bindings as a table, seen from one of their ends. */

import { path, remove } from "../api";
import { table, visible } from "../format";
import { granted } from "../granted";
import type { Binding } from "../model";
import { Link } from "../parts/basics";
import { confirm } from "../parts/confirm";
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
      what: `Unbind ${one.destination} from ${one.source}`,
      go: async () => {
        await remove(
          `/bindings${path(vhost, "e", one.source, kind(one), one.destination, one.properties_key)}`,
        );
        props.done();
      },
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
