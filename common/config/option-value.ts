// Converts the text of one option to its typed value, or returns what was expected. The caller adds
// where the text came from (flag, environment, file).

import { formatDuration, formatSize, parseDuration, parseSize } from '../runtime/units.ts';
import { formatHostPort, type HostPort, parseHostPort, parseListenAddress } from './host-port.ts';
import type { Option, OptionValue } from './option.ts';
import { excerpt } from './rejected-values.ts';
import { parseUnixUrl } from './unix-url.ts';

/**
 * How many entries a list option may have. A longer list is a mistake, and each entry costs a
 * socket or a lookup.
 */
const listEntriesMax = 1000;

const addressesMax = 16;

export type ParsedValue<Value = OptionValue> = { readonly value: Value } | { readonly expected: string };

/**
 * `inFile`: the text comes from a configuration file, where etcd gives some durations in
 * nanoseconds.
 */
export function parseOptionValue(option: Option, text: string, inFile = false): ParsedValue {
  switch (option.kind) {
    case 'string':
      // The system's error would quote the rest of a damaged file, or a key that was given in place of its path.
      if (option.placeholder === 'FILE' && /\n|[A-Z_]{4}=|# |-{5}/.test(text))
        return { expected: 'only the path of a file' };
      if (option.placeholder === 'DIR' && text.includes('\n')) return { expected: 'only the path of a directory' };
      return { value: text };
    case 'boolean':
      return parseBoolean(text);
    case 'integer':
      return parseInteger(text, option.min, option.max);
    case 'duration': {
      const bare = inFile ? (option.fileBare ?? option.bare) : option.bare;
      const ms = parseDuration(text, bare);
      const unit = bare === undefined ? '' : `, or a number of ${unitNames[bare]}`;
      if (ms === undefined) return { expected: `a duration such as 100ms, 10s or 1h30m${unit}` };
      return within(ms, option.minMs ?? 0, option.maxMs, formatDuration, 'a duration');
    }
    case 'size': {
      const bytes = parseSize(text);
      if (bytes === undefined) return { expected: 'a size such as 1048576, 512KiB or 64MiB' };
      return within(bytes, option.min ?? 0, option.max, formatSize, 'a size');
    }
    case 'enum':
      if (option.values.includes(text)) return { value: text };
      return { expected: `one of ${option.values.join(', ')}` };
    case 'list':
    case 'url-list':
    case 'endpoint-list':
      return parseList(option.kind, text);
    case 'address':
      return parseAddress(text);
    case 'address-list':
      return text === '' && option.default === '' ? { value: [] } : parseAddresses(text);
  }
}

const unitNames = { ns: 'nanoseconds', ms: 'milliseconds', s: 'seconds', h: 'hours' } as const;

/** The values that Go's strconv.ParseBool accepts. */
function parseBoolean(text: string): ParsedValue {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return { value: true };
  if (/^(0|f|F|false|FALSE|False)$/.test(text)) return { value: false };
  return { expected: 'true or false' };
}

function parseInteger(text: string, min: number | undefined, max: number | undefined): ParsedValue {
  const number = Number(text);
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(number)) return { expected: 'a whole number' };
  return within(number, min, max, String, 'a whole number');
}

function within(
  value: number,
  min: number | undefined,
  max: number | undefined,
  format: (value: number) => string,
  what: string,
): ParsedValue {
  if (min !== undefined && max !== undefined && (value < min || value > max)) {
    return { expected: `${what} from ${format(min)} to ${format(max)}` };
  }
  if (min !== undefined && value < min) return { expected: `${what} of at least ${format(min)}` };
  if (max !== undefined && value > max) return { expected: `${what} of at most ${format(max)}` };
  return { value };
}

function entriesOf(text: string): readonly string[] {
  return text
    .split(',')
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
}

function parseList(kind: 'list' | 'url-list' | 'endpoint-list', text: string): ParsedValue {
  const entries = entriesOf(text);
  if (entries.length > listEntriesMax) return { expected: `at most ${listEntriesMax} entries` };
  for (const entry of entries) {
    const expected = kind === 'list' ? undefined : refuseUrl(entry, kind === 'endpoint-list');
    if (expected === undefined) continue;
    // The entry may be a part of a password with a comma.
    if (text.includes('@')) return { expected: 'URLs without a user or a password' };
    return { expected: entries.length === 1 ? expected : `${expected} (not "${excerpt(entry)}")` };
  }
  return { value: entries };
}

/**
 * etcd's rules for URLs in flags (client/pkg/types/urls.go): scheme, host and port, and nothing
 * after them; or the path of a Unix socket.
 */
function refuseUrl(text: string, bareAllowed: boolean): string | undefined {
  const unix = parseUnixUrl(text);
  if (unix !== undefined) return typeof unix === 'string' ? unix : undefined;
  const match = /^([a-zA-Z][a-zA-Z0-9+.-]*):\/\/(.*)$/.exec(text);
  if (match === null) {
    if (bareAllowed && parseHostPort(text) !== undefined) return undefined;
    return bareAllowed ? 'URLs such as http://127.0.0.1:2379, or host:port' : 'URLs such as http://127.0.0.1:2379';
  }
  const scheme = match[1]!.toLowerCase();
  if (scheme !== 'http' && scheme !== 'https') return 'URLs that start with http://, https://, unix:// or unixs://';
  if (/[;\s]/.test(match[2]!)) return 'URLs separated by commas';
  const authority = match[2]!.replace(/\/$/, '');
  if (authority.includes('/') || authority.includes('?') || authority.includes('#')) return 'URLs without a path';
  const address = parseHostPort(authority);
  if (address === undefined) return 'URLs with a host and a port such as http://127.0.0.1:2379';
  return undefined;
}

function parseAddresses(text: string): ParsedValue {
  const entries = entriesOf(text);
  if (entries.length > addressesMax) return { expected: `at most ${addressesMax} addresses` };
  const addresses: HostPort[] = [];
  for (const entry of entries.length === 0 ? [''] : entries) {
    const parsed = parseAddress(entry);
    if ('expected' in parsed)
      return entries.length > 1 ? { expected: `${parsed.expected} (not "${excerpt(entry)}")` } : parsed;
    const shown = formatHostPort(parsed.value);
    const isChosen = parsed.value.port !== 0 || parsed.value.path !== undefined;
    if (isChosen && addresses.map(formatHostPort).includes(shown)) return { expected: `${shown} only once` };
    addresses.push(parsed.value);
  }
  return { value: addresses };
}

function parseAddress(text: string): ParsedValue<HostPort> {
  const unix = parseUnixUrl(text);
  if (typeof unix === 'string') return { expected: unix };
  if (unix?.secure) return { expected: 'unix://, because the certificate options enable TLS' };
  if (unix !== undefined) return { value: { host: '', port: 0, path: unix.path } };
  const address: HostPort | undefined = parseListenAddress(text);
  if (address === undefined) return { expected: 'an address such as 127.0.0.1:8600, [::1]:8600, :8600 or 8600' };
  return { value: address };
}
