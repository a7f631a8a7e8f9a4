// Times as people say them. The clock of the server decides what "now" is, because that of the
// browser may be wrong.

const minuteMs = 60_000;
/** The page knows the time of the server only roughly. */
const clockErrorMs = 30_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** `16:46`, or with the day if it was not today: `Tue 16:46`, `3 Dec 16:46`. The time 0 is unknown. */
export function clockText(atMs: number, nowMs: number): string {
  if (atMs === 0) return 'an unknown time';
  const at = new Date(atMs);
  const time = fieldText(atMs);
  if (at.toDateString() === new Date(nowMs).toDateString()) return time;
  const isRecent = Math.abs(nowMs - atMs) < 6 * dayMs;
  const day = isRecent
    ? at.toLocaleDateString('en-GB', { weekday: 'short' })
    : at.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });
  return `${day} ${time}`;
}

/** For a narrow column: after some days, only the day. */
export function briefText(atMs: number, nowMs: number): string {
  const text = clockText(atMs, nowMs);
  return text.replace(/^(\d+ \w+) .*/, '$1');
}

/** With seconds. */
export function exactText(atMs: number, nowMs: number): string {
  return `${clockText(atMs, nowMs)}${atMs === 0 ? '' : `:${two(new Date(atMs).getSeconds())}`}`;
}

/** `16:46`, as a field for a time wants it. */
export function fieldText(atMs: number): string {
  const at = new Date(atMs);
  return `${two(at.getHours())}:${two(at.getMinutes())}`;
}

/**
 * The time to show for `16:46`, of today or yesterday: the end of that minute. One that has just begun on
 * another clock counts as well. Undefined if `text` is no time.
 */
export function lastTimeAt(text: string, nowMs: number): number | undefined {
  const [, hours, minutes] = /^(\d\d):(\d\d)/.exec(text) ?? [];
  if (hours === undefined) return undefined;
  const at = new Date(nowMs);
  at.setHours(Number(hours), Number(minutes), 0, 0);
  if (at.getTime() > nowMs + clockErrorMs) at.setDate(at.getDate() - 1);
  return at.getTime() + minuteMs - 1;
}

/** `12 s`, `5 min`, `3 h`, `2 d`: the largest unit that fits. */
export function spanText(ms: number): string {
  const [size, unit] =
    ms < minuteMs ? [1000, 's'] : ms < hourMs ? [minuteMs, 'min'] : ms < dayMs ? [hourMs, 'h'] : [dayMs, 'd'];
  return `${Math.max(0, Math.floor(ms / (size as number)))} ${unit}`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}
