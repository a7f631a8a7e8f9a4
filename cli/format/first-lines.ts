// Shortens a long list of messages.

/** Further lines of one kind are only counted. */
const linesMax = 20;

export function firstLines(lines: readonly string[]): readonly string[] {
  return lines.length > linesMax ? [...lines.slice(0, linesMax), `and ${lines.length - linesMax} more`] : lines;
}
