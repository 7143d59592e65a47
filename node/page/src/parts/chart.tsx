/** Lines over time with marks where a failover was, the newest figures as text, and all of them as a table. */

import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { rate as asRate, count, figure, NONE } from "../format";
import { detailsOf, type Kind, type Line, type Mark, series } from "../series";
import { dark } from "../theme";

const clock = (seconds: number, short: boolean) =>
  new Date(seconds * 1000).toLocaleTimeString("en-GB", short ? { hour: "2-digit", minute: "2-digit" } : {});

const HEIGHT = 170;

/** Draws the marks as dashed lines with a flag. */
function flags(marks: () => Mark[], colour: () => string) {
  return (plot: uPlot) => {
    const { ctx, bbox } = plot;
    ctx.save();
    ctx.strokeStyle = ctx.fillStyle = colour();
    ctx.setLineDash([4, 4]);
    for (const mark of marks()) {
      const x = plot.valToPos(mark.at / 1000, "x", true);
      if (x < bbox.left || x > bbox.left + bbox.width) continue;
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
      ctx.fillText("⚑", x + 3, bbox.top + 12 * devicePixelRatio);
    }
    ctx.restore();
  };
}

/** The samples between two gaps, which no line would show. */
function alone(plot: uPlot, line: number): number[] {
  const values = plot.data[line] ?? [];
  return Array.from(values, (_, at) => at).filter(
    (at) => values[at] != null && values[at - 1] == null && values[at + 1] == null,
  );
}

function Plot(props: { data: uPlot.AlignedData; lines: Line[]; marks: Mark[] }) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const marks = useRef(props.marks);
  marks.current = props.marks;
  const names = props.lines.map((line) => line.title).join();
  // A new chart only for other lines or colours: figures are set below.
  useEffect(() => {
    const box = place.current;
    if (!box) return;
    const style = getComputedStyle(document.documentElement);
    const colour = (name: string) => style.getPropertyValue(name).trim();
    const axis = {
      stroke: colour("--faint"),
      grid: { stroke: colour("--line"), width: 1 },
      ticks: { show: false },
    };
    const made = new uPlot(
      {
        width: box.clientWidth,
        height: HEIGHT,
        legend: { show: false },
        cursor: { drag: { x: false, y: false } },
        scales: { y: { range: (_, __, most) => [0, Math.max(1, (most ?? 0) * 1.1)] } },
        axes: [
          {
            ...axis,
            size: 28,
            space: 80,
            values: (_, ticks) => ticks.map((tick) => clock(tick, (ticks[1] ?? 0) - (ticks[0] ?? 0) >= 60)),
          },
          { ...axis, size: 60, values: (_, ticks) => ticks.map(asRate) },
        ],
        series: [
          {},
          ...props.lines.map((line) => ({
            label: line.title,
            stroke: colour(`--c${line.colour}`),
            width: 2,
            points: { show: true, size: 4, filter: alone },
          })),
        ],
        hooks: {
          draw: [
            flags(
              () => marks.current,
              () => colour("--warn"),
            ),
          ],
        },
      },
      props.data,
      box,
    );
    plot.current = made;
    const watch = new ResizeObserver(() => made.setSize({ width: box.clientWidth, height: HEIGHT }));
    watch.observe(box);
    return () => {
      watch.disconnect();
      made.destroy();
      plot.current = null;
    };
  }, [names, dark.value]);
  useEffect(() => {
    plot.current?.setData(props.data);
  });
  return <div ref={place} aria-hidden="true" />;
}

/** The chart's figures as a table, for screen readers and for copying. */
function Twin(props: { data: uPlot.AlignedData; lines: Line[]; marks: Mark[]; what: Kind; title: string }) {
  const [open, setOpen] = useState(false);
  const [times, ...columns] = props.data;
  const show = props.what === "rate" ? asRate : count;
  const first = (times[0] ?? 0) * 1000;
  return (
    <details class="twin" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        as a table<span class="hidden">: {props.title}</span>
      </summary>
      {open && (
        <div class="scroll">
          <table>
            <thead>
              <tr>
                <th scope="col">Time</th>
                {props.lines.map((line) => (
                  <th key={line.name} scope="col" class="number">
                    {line.title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {[...times].reverse().map((time, at) => (
                <tr key={time}>
                  <td>
                    <time>{clock(time, false)}</time>
                  </td>
                  {columns.map((column, line) => (
                    <td key={props.lines[line]?.name} class="number">
                      {show(column[times.length - 1 - at])}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
          <ul>
            {props.marks
              .filter((mark) => mark.at >= first)
              .map((mark) => (
                <li key={`${mark.at} ${mark.title}`}>
                  {clock(mark.at / 1000, false)} {mark.title}
                </li>
              ))}
          </ul>
        </div>
      )}
    </details>
  );
}

export function Chart(props: {
  title: string;
  what: Kind;
  lines: Line[];
  marks: Mark[];
  /** The certainty of the newest levels, if they are not exact. */
  counts?: string | undefined;
  /** The newest figure of a line, when it is known better than from its samples. */
  newest?: (name: string) => number | undefined;
}) {
  const data = series(props.lines, props.what) as uPlot.AlignedData;
  const newest = (line: Line) => {
    if (props.what === "level") return figure(props, line.stats?.[line.name] as number | undefined);
    return asRate(props.newest ? props.newest(line.name) : detailsOf(line)?.rate);
  };
  return (
    <figure class="chart">
      <figcaption>
        <strong>{props.title}</strong>
        {props.lines.map((line) => (
          <span key={line.name} class="key">
            <i class={`c${line.colour}`} aria-hidden="true" /> {line.title} <b>{newest(line) ?? NONE}</b>
          </span>
        ))}
      </figcaption>
      {(data[0]?.length ?? 0) > 1 ? (
        <>
          <Plot data={data} lines={props.lines} marks={props.marks} />
          <Twin data={data} lines={props.lines} marks={props.marks} what={props.what} title={props.title} />
        </>
      ) : (
        <p class="faint">No samples of this time yet.</p>
      )}
    </figure>
  );
}
