/** Reads the answer to long work, which has one report on each line. */

export interface WorkReport {
  /** Only the last report has it. */
  finished?: boolean;
  reason?: string;
}

/** Shows each report of the answer, and throws unless the work was finished. */
export async function followReports<Report extends WorkReport>(
  answer: Response,
  show: (report: Report) => void,
): Promise<void> {
  const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader();
  let last: Report | undefined;
  let rest = "";
  for (;;) {
    const piece = await reader?.read().catch(() => undefined);
    if (!piece || piece.done) break;
    const lines = (rest + piece.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) last = JSON.parse(line) as Report;
    if (last) show(last);
  }
  if (!last?.finished) throw new Error(`Interrupted: ${last?.reason ?? "the connection was lost"}.`);
}
