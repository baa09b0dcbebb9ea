/** The stack frames of an error, one on each line. */
export const Trace = ({ lines }: { lines: readonly string[] }) =>
  lines[0] ? (
    <ol class="trace" aria-label="Stack">
      {lines.map((line) => (
        <li>{line}</li>
      ))}
    </ol>
  ) : null;
