// Generates the reference tables of docs/: the settings of each role from its option table, the
// keys of a service definition from those that the agent reads, and the metrics. `npm run generate`
// writes them together with the files of deploy/; tests compare. The text around the tables is
// written by hand.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  checkKeys,
  checkTargetKeys,
  type DefinitionKey,
  httpKeys,
  portKeys,
  probeKeys,
  serviceKeys,
  tlsKeys,
} from '../agent/definitions/definition-keys.ts';
import { options as runOptions } from '../agent/run-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { markdownTable } from '../common/config/option-text.ts';
import { grouped } from '../common/runtime/grouped.ts';
import { type KeyKind, keyKinds } from '../registry/model/key-kinds.ts';
import { metricTables } from './metrics-reference.ts';
import { settingTables } from './settings-reference.ts';

export interface GeneratedFile {
  /** From the project's root. */
  readonly path: string;
  readonly text: string;
}

const root = join(import.meta.dirname, '..', '..');

export async function referencePages(): Promise<GeneratedFile[]> {
  const keys = new Map([
    ['service keys', keyTable(serviceKeys)],
    ['port keys', keyTable(portKeys)],
    ['check targets', keyTable(checkTargetKeys)],
    ['check keys', keyTable(checkKeys)],
    ['probe keys', keyTable(probeKeys)],
    ['http keys', keyTable(httpKeys)],
    ['tls keys', keyTable(tlsKeys)],
  ]);
  const own = Object.fromEntries(Object.entries(runOptions).filter(([flag]) => !Object.hasOwn(clientOptions, flag)));
  const run = new Map([['run flags', markdownTable({ command: 'rollcall run', table: own, prefixes: [] })]]);
  return [
    pageWith('docs/settings.md', await settingTables()),
    pageWith('docs/registration.md', keys),
    pageWith('docs/run.md', run),
    pageWith('docs/registry-keys.md', kindTables()),
  ];
}

/** Apart from the other pages, because it starts a core node and a host. */
export async function metricsPage(): Promise<GeneratedFile> {
  return pageWith('docs/metrics.md', await metricTables());
}

/**
 * The page as it is, with the text between `<!-- generated: NAME -->` and `<!-- end -->` replaced.
 */
function pageWith(path: string, tables: ReadonlyMap<string, string>): GeneratedFile {
  let text = readFileSync(join(root, path), 'utf8');
  for (const [name, table] of tables) {
    const begin = `<!-- generated: ${name} -->\n`;
    const start = text.indexOf(begin) + begin.length;
    const end = text.indexOf('<!-- end -->', start);
    if (start < begin.length || end === -1) throw new Error(`${path} has no place for the table "${name}"`);
    text = `${text.slice(0, start)}\n${table}\n${text.slice(end)}`;
  }
  return { path, text };
}

/** Keys that hold an operator's data get a row each. Of Rollcall's own state, an operator needs only the writers. */
function kindTables(): Map<string, string> {
  const isState = ({ lifetime, restore }: KeyKind): boolean => lifetime !== 'data' && restore === 'never';
  return new Map([
    ['kinds of keys', kindTable(keyKinds.filter((kind) => !isState(kind)))],
    ['keys of state', writerTable(keyKinds.filter(isState))],
  ]);
}

function kindTable(kinds: readonly KeyKind[]): string {
  const rows = kinds.map((kind) => {
    const { content, encoding, lifetime, rest, writers } = kind;
    const secrets = kind.secrets.map((name) => `; \`${name}\` is secret`).join('');
    return `| \`${kind.prefix}${rest}\` | ${encoding} | ${writers.join(', ')} | ${lifetime} | ${kind.restore} | ${content}${secrets} |\n`;
  });
  return `| key | value | written by | lifetime | restore | content |\n|---|---|---|---|---|---|\n${rows.sort().join('')}`;
}

function writerTable(kinds: readonly KeyKind[]): string {
  const rows = [...grouped(kinds, ({ writers }) => writers.join(', '))].map(([who, own]) => {
    const keys = own.map(({ prefix, rest }) => `\`${prefix}${rest}\``);
    return `| ${who} | ${keys.sort().join(', ')} |\n`;
  });
  return `| written by | keys |\n|---|---|\n${rows.sort().join('')}`;
}

function keyTable(keys: Readonly<Record<string, DefinitionKey>>): string {
  const hasDefaults = Object.values(keys).some((key) => key.default !== '');
  const lines = [
    hasDefaults ? '| key | default | meaning | example |' : '| key | meaning | example |',
    hasDefaults ? '|---|---|---|---|' : '|---|---|---|',
  ];
  for (const [name, { example, default: byDefault, help }] of Object.entries(keys)) {
    const cells = [`\`${name}\``, ...(hasDefaults ? [byDefault] : []), help, `\`${name}: ${example}\``];
    lines.push(`| ${cells.join(' | ')} |`);
  }
  return `${lines.join('\n')}\n`;
}
