/** The cluster as a picture: nodes in a ring, with the state of the links between them. The table beside it says the same. */

import { byZone, type Reach, reach, role, zoneLosses } from "../cluster";
import type { Node } from "../model";
import { href } from "../router";
import type { Tolerance } from "../verdict";

const WIDTH = 620;
const BOX_WIDTH = 170;

const short = (name: string) => (name.length > 20 ? `${name.slice(0, 19)}…` : name);

/** What one link is from both ends: `up` only if no end says otherwise. */
export function link(a: Node, b: Node): Reach {
  const ends = [reach(a, b), reach(b, a)];
  const bad = ends.find((end) => end.up === false) ?? (a.running && b.running ? undefined : { up: false });
  return bad ?? ends.find((end) => end.link?.rtt_ms !== undefined) ?? { up: true };
}

export const ms = (value: number) => `${value < 10 ? value.toFixed(1) : Math.round(value)} ms`;

export function ClusterMap(props: { nodes: Node[]; tolerance?: Tolerance | undefined }) {
  const nodes = byZone(props.nodes);
  if (nodes.length < 2 || nodes.length > 9) return null;
  const losses = zoneLosses(props.tolerance);
  // A box is one line higher when it names a zone.
  const extra = nodes.some((node) => node.zone) ? 16 : 0;
  const box = { width: BOX_WIDTH, height: 46 + extra };
  const height = (nodes.length === 2 ? 110 : nodes.length < 5 ? 250 : 360) + extra * nodes.length;
  const spots = nodes.map((node, at) => {
    const angle = (at / nodes.length) * 2 * Math.PI - (nodes.length === 2 ? Math.PI : Math.PI / 2);
    return {
      node,
      x: WIDTH / 2 + Math.cos(angle) * (WIDTH / 2 - box.width / 2 - 4),
      y: height / 2 + Math.sin(angle) * (height / 2 - box.height / 2 - 4),
    };
  });
  return (
    <figure class="map" aria-label="Map of the cluster">
      <svg viewBox={`0 0 ${WIDTH} ${height}`}>
        <title>Map of the cluster</title>
        {spots.flatMap((a, at) =>
          spots.slice(at + 1).map((b) => {
            const state = link(a.node, b.node);
            const x = (a.x + b.x) / 2;
            const y = (a.y + b.y) / 2;
            const said = state.up ? state.link?.rtt_ms : undefined;
            return (
              <g key={`${a.node.name} ${b.node.name}`} class={state.up ? "" : "cut"}>
                <line x1={a.x} y1={a.y} x2={b.x} y2={b.y} />
                {!state.up && (
                  <text x={x} y={y + 7} text-anchor="middle" class="cross">
                    ✖
                  </text>
                )}
                {said !== undefined && (
                  <text x={x} y={y - 6} text-anchor="middle" class="said">
                    {ms(said)}
                  </text>
                )}
              </g>
            );
          }),
        )}
        {spots.map(({ node, x, y }) => (
          <a key={node.name} href={href(["nodes", node.name])} class={node.running ? "" : "away"}>
            <rect
              x={x - box.width / 2}
              y={y - box.height / 2}
              width={box.width}
              height={box.height}
              rx={node.type === "ram" || node.type === "witness" ? 22 : 5}
            />
            <text x={x} y={y - 3 - extra / 2} text-anchor="middle">
              {node.running ? "●" : "✖"} {short(node.name)}
            </text>
            <text x={x} y={y + 14 - extra / 2} text-anchor="middle" class="said">
              {role(node)}
            </text>
            {node.zone && (
              <text x={x} y={y + 22} text-anchor="middle" class="said">
                zone {short(node.zone)}
              </text>
            )}
          </a>
        ))}
      </svg>
      {losses.length > 0 && <figcaption>{losses.join("\n")}</figcaption>}
    </figure>
  );
}
