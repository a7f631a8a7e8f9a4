// Times for people: moments in the local time zone with its offset, and how long ago they were.

import { formatDuration, parseDuration } from '../../common/runtime/units.ts';

const dayMs = 86_400_000;

/**
 * `2026-03-01T13:00:00+01:00`, or `2026-03-01T12:00:00Z` where the local time is UTC; `-` if the
 * time is unknown or 0. `parseMoment` reads the same zone.
 */
export function timeText(wallMs: number | undefined): string {
  const time = new Date(wallMs || Number.NaN);
  if (Number.isNaN(time.getTime())) return '-';
  const offsetMinutes = -time.getTimezoneOffset();
  const local = new Date(time.getTime() + offsetMinutes * 60_000);
  // Beyond the last moment that a date can hold.
  if (Number.isNaN(local.getTime())) return time.toISOString();
  return local.toISOString().replace(/\.\d+Z$/, offsetText(offsetMinutes));
}

/** `Z`, `+01:00`, `-03:30` */
function offsetText(offsetMinutes: number): string {
  if (offsetMinutes === 0) return 'Z';
  const minutes = Math.abs(offsetMinutes);
  const parts = [Math.floor(minutes / 60), minutes % 60].map((part) => String(part).padStart(2, '0'));
  return `${offsetMinutes < 0 ? '-' : '+'}${parts.join(':')}`;
}

/**
 * `42s ago`, `3h5m ago`, `2 days ago`; empty if the time is in the future, which another clock may
 * cause.
 */
export function ageText(wallMs: number, nowMs: number): string {
  const seconds = Math.floor((nowMs - wallMs) / 1000);
  if (seconds < 0) return '';
  if (seconds >= 2 * 86_400) return `${Math.floor(seconds / 86_400)} days ago`;
  const coarse = seconds < 60 ? seconds : seconds - (seconds % 60);
  return `${coarse === 0 ? '0s' : formatDuration(coarse * 1000)} ago`;
}

const spanWords = { s: /^s(ec|econd)s?$/, m: /^min(ute)?s?$/, h: /^hours?$/, d: /^d(ays?)?$/, w: /^w(eeks?)?$/ };
const spanMs = { s: 1_000, m: 60_000, h: 3_600_000, d: dayMs, w: 7 * dayMs };

/** `2h30m`, or as people write it: `7d`, `2 days`, `5 minutes`. */
function spanBefore(text: string): number | undefined {
  const [, amount, word = ''] = /^(\d+) ?([a-z]+)$/.exec(text) ?? [];
  const unit = (Object.keys(spanWords) as (keyof typeof spanWords)[]).find((name) => spanWords[name].test(word));
  return unit === undefined ? parseDuration(text) : Number(amount) * spanMs[unit];
}

/**
 * Reads a moment in the past: `14:05` or `14:05:30` (the latest one), an ISO date
 * (`2026-03-01T12:00:00Z`), or a duration before now (`2h`, `7d`). Times without a zone are local.
 * Undefined if it is none of these.
 */
export function parseMoment(text: string, nowMs: number): number | undefined {
  const clock = /^(\d{1,2}):(\d{2})(?::(\d{2}))?$/.exec(text);
  if (clock !== null) {
    const [hours = 0, minutes = 0, seconds = 0] = clock.slice(1).map((part) => Number(part ?? 0));
    if (hours > 23 || minutes > 59 || seconds > 59) return undefined;
    const today = new Date(nowMs).setHours(hours, minutes, seconds, 0);
    return today <= nowMs ? today : new Date(today - dayMs).setHours(hours, minutes, seconds, 0);
  }
  const beforeMs = spanBefore(text.replace(/ ago$/, ''));
  if (beforeMs !== undefined) return nowMs - beforeMs;
  // Date.parse reads a date without a time as UTC.
  const iso = /^\d{4}-\d{2}-\d{2}$/.test(text) ? `${text}T00:00` : text;
  const date = /^\d{4}-\d{2}-\d{2}/.test(iso) ? Date.parse(iso) : Number.NaN;
  return Number.isNaN(date) ? undefined : date;
}
