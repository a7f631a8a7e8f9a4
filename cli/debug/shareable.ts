// Decides what of settings, findings and logs may go into a bug report. Each is an allow-list, because free
// text can quote a check's output or a line of a file. Pure.

import { constants } from 'node:os';
import { withoutJoinTokens } from '../../access/trust/join-token.ts';
import { parseOptionValue } from '../../common/config/option-value.ts';
import { parseNetwork } from '../../common/host/network.ts';
import { parseDuration, parseSize } from '../../common/runtime/units.ts';
import type { Finding } from '../doctor/finding.ts';

const leftOut = '(left out)';
const misshapen = '(left out, because it has an unusual form)';

type Form = (entry: string) => boolean;

const isChoice: Form = (entry) =>
  /^(?:[01tf]|true|false|on|off|readonly|auto|all|used|members|proxy|(?:in|ex)ternal)$/i.test(entry) ||
  /^(?:debug|info|warn|error|panic|fatal|text|json|console)$/.test(entry);
const isName: Form = (entry) => /^[\w.-]{1,63}$/.test(entry);
const isAddress: Form = (entry) =>
  parseNetwork(entry) !== undefined ||
  (['endpoint-list', 'address'] as const).some(
    (kind) => 'value' in parseOptionValue({ kind, default: '', section: '', help: '' }, entry),
  );

/** By the last word of a setting's name: the form of its value, or of each entry of its list. */
const forms: readonly (readonly [words: string, form: Form])[] = [
  ['ENDPOINTS URLS ADDR LISTEN RANGE PROXY', (entry) => isAddress(entry) || isChoice(entry)],
  ['ADDRESS ADVERTISE', (entry) => isAddress(entry) || isName(entry.replace(/^interface:/, ''))],
  ['NODE NAME ZONE DATACENTER DOMAIN VIA', isName],
  ['DIR', (entry) => /^[./]/.test(entry)],
  ['TIMEOUT INTERVAL TTL RETENTION', (entry) => parseDuration(entry, 'ms') !== undefined],
  ['BYTES', (entry) => parseSize(entry) !== undefined],
  ['LEVEL FORMAT FOLLOW INIT AGENT DNS', isChoice],
];

/** Their findings are made of addresses, times and numbers. */
const plainSubjects: ReadonlySet<string> = new Set(
  'endpoints,cluster id,quorum,alarms,clocks,certificates,CA,backups,releases,etcd,history,keeper,resolver'.split(','),
);

export const isOurs = (name: string): boolean => /^(?:ROLLCALL|ETCD|ETCDCTL)_[A-Z0-9_]+$/.test(name);

export function shareableSettings(variables: Readonly<Record<string, string | undefined>>): Record<string, string> {
  const ours = Object.entries(variables).filter(([name]) => isOurs(name));
  return Object.fromEntries(ours.map(([name, value = '']) => [name, shareableValue(name, value)]));
}

/** A name says nothing about its value: after a missing quote, the value has the following lines of the file. */
export function shareableValue(name: string, value: string): string {
  const form = forms.find(([words]) => words.split(' ').includes(name.split('_').at(-1)!))?.[1];
  if (form === undefined) return leftOut;
  const entries = /_(?:NODE|NAME|ZONE|DATACENTER)$/.test(name) ? [value] : value.split(/, ?/);
  const fits = entries.every((entry) => /^[\w.:/[\]-]+$/.test(entry) && form(entry));
  return value === '' || (fits && withoutJoinTokens(value) === value) ? value : misshapen;
}

export function shareableFinding(finding: Finding): Finding {
  return plainSubjects.has(finding.subject) ? finding : { ...finding, text: leftOut, advice: leftOut };
}

/** The first group is the start of a line of ours. The words after it are ours too, up to the first detail. */
const lineStarts = [
  /^([\dTZ:.-]{24} [A-Z]{4,5}) {1,2}/,
  // How process-shell.ts reports a failed start, with the setting that has caused it.
  /^(rollcall(?: [a-z]+){0,2}:(?: (?:--[a-z-]+|(?:ROLLCALL|ETCD)_[A-Z_]+):)?) /,
  /^(FATAL ERROR:) /,
];

/** Only the first group is kept: the type of an uncaught error, a frame of its stack, or how systemd saw the end. */
const crashLines = [
  /^((?:rollcall(?: [a-z]+){0,2}: unexpected error: )?(?:[A-Z][A-Za-z]{0,40})?Error\b(?: \[ERR_[A-Z_]+\])?)/,
  /^( {4}at [\w.<>#$ [\]]{0,200}\(?(?:file:\/\/|node:)[\w./@+%-]{1,300}:\d+:\d+\)?)$/,
  /^(rollcall-[a-z]+\.service: (?:Main process exited, code=[a-z]+, status=[\w/]+|Failed with result '[a-z-]+'))/,
];

/** The usual causes of a failed start, which follow a path or an address in their line. */
const causes = [
  ...[
    'is in use',
    'is taken',
    'belongs to',
    'was removed',
    'has expired',
    'was revoked',
    'is damaged',
    'has data format',
  ],
  ...[
    'is not valid',
    'YAML',
    'no interface',
    'no such',
    'No space left',
    'is full',
    'cannot be read',
    'cannot be written',
  ],
];

/** Each line without its details, but with known causes and the codes of system errors. Other lines are dropped. */
export function shareableLog(text: string): string {
  const lines = text.split('\n').flatMap((line) => {
    const json = /^\{"level":"(\w+)","ts":"([^"]+)","msg":"/.exec(line);
    const plain = json === null ? line : `${json[2]} ${json[1]!.toUpperCase()} ${line.slice(json[0].length)}`;
    const crash = crashLines.map((pattern) => pattern.exec(plain)?.[1]).find(Boolean);
    const [whole = '', start] = lineStarts.map((pattern) => pattern.exec(plain)).find(Boolean) ?? [];
    const rest = plain.slice(whole.length).replace(/^"[^"]*" /, '');
    const words = /^(?:[A-Za-z'-]+(?:[,;]? |$|(?=[:"])))*/.exec(rest)![0].trim();
    const codes = line.match(/\bE[A-Z]{2,15}\b/g)?.filter((code) => code in constants.errno) ?? [];
    const found = causes.filter((cause) => rest.includes(cause) && !words.includes(cause));
    if (crash !== undefined) return `${[crash, ...codes].join(' ')}\n`;
    return start === undefined
      ? []
      : `${[start, words, ...found.map((cause) => `(${cause})`), ...codes].filter(Boolean).join(' ')}\n`;
  });
  return lines.join('');
}
