// Durations and sizes as users write them. Durations follow Go's time.ParseDuration (`1h30m`,
// `1.5s`, `100ms`), like etcd's flags; sizes may have binary (`64MiB`) or decimal (`64MB`) units.

const unitMs = { ns: 1e-6, us: 1e-3, µs: 1e-3, μs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

export type DurationUnit = 'ns' | 'ms' | 's' | 'h';

const sizeUnits: Readonly<Record<string, number>> = {
  b: 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  tb: 1e12,
  kib: 2 ** 10,
  mib: 2 ** 20,
  gib: 2 ** 30,
  tib: 2 ** 40,
};

const durationPart = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/y;

/**
 * Returns milliseconds, or undefined if `text` is not a duration. A number without a unit requires
 * `bare`, except 0.
 */
export function parseDuration(text: string, bare?: DurationUnit): number | undefined {
  if (/^[+-]?\d+$/.test(text)) {
    const number = Number(text);
    if (number === 0) return 0;
    return bare === undefined ? undefined : cleanMs(number * unitMs[bare]);
  }
  let total = 0;
  durationPart.lastIndex = /^[+-]/.test(text) ? 1 : 0;
  do {
    const part = durationPart.exec(text);
    if (part === null) return undefined;
    total += Number(part[1]) * unitMs[part[2] as keyof typeof unitMs];
  } while (durationPart.lastIndex < text.length);
  return cleanMs(text.startsWith('-') ? -total : total);
}

/**
 * Above eleven days, fractions of a millisecond are noise, and nanoseconds would exceed the safe
 * range.
 */
const fractionMsMax = 1e9;

/**
 * Nanoseconds are Go's finest unit, so this rounds away floating-point errors such as
 * 0.30000000000000004.
 */
function cleanMs(ms: number): number {
  return Math.abs(ms) > fractionMsMax ? Math.round(ms) : Math.round(ms * 1e6) / 1e6;
}

/** `90000` -> `1m30s`, `100` -> `100ms`: the shortest text that parseDuration reads back. */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s';
  if (ms < 0) return `-${formatDuration(-ms)}`;
  if (ms < 1000) {
    if (Number.isInteger(ms)) return `${ms}ms`;
    const ns = Math.round(ms * 1e6);
    return ns % 1000 === 0 ? `${ns / 1000}us` : `${ns}ns`;
  }
  const hours = Math.floor(ms / unitMs.h);
  const minutes = Math.floor((ms % unitMs.h) / unitMs.m);
  const seconds = cleanMs((ms % unitMs.m) / 1000);
  return `${hours > 0 ? `${hours}h` : ''}${minutes > 0 ? `${minutes}m` : ''}${seconds > 0 ? `${seconds}s` : ''}`;
}

/** Returns bytes, or undefined if `text` is not a size. */
export function parseSize(text: string): number | undefined {
  const match = /^(-?\d+(?:\.\d+)?)\s*([a-zA-Z]*)$/.exec(text);
  if (match === null) return undefined;
  const unit = match[2] === '' ? 1 : sizeUnits[match[2]!.toLowerCase()];
  if (unit === undefined) return undefined;
  const bytes = Number(match[1]) * unit;
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** `67108864` -> `64MiB`; sizes that are not a multiple of a binary unit stay a number of bytes. */
export function formatSize(bytes: number): string {
  for (const unit of ['TiB', 'GiB', 'MiB', 'KiB']) {
    const factor = sizeUnits[unit.toLowerCase()]!;
    if (bytes !== 0 && bytes % factor === 0) return `${bytes / factor}${unit}`;
  }
  return String(bytes);
}
