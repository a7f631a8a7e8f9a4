// Generates the reference tables of docs/: the commands, the settings of each role from its option table, the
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
  serviceCheckKeys,
  serviceKeys,
  tlsKeys,
} from '../agent/definitions/definition-keys.ts';
import { options as runOptions } from '../agent/run-options.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { markdownTable } from '../common/config/option-text.ts';
import type { RecordKind } from '../registry/records/declaration.ts';
import { recordKinds } from '../registry/records/record-kinds.ts';
import { commandLists } from './commands-reference.ts';
import { metricTables } from './metrics-reference.ts';
import { settingTables } from './settings-reference.ts';

export interface GeneratedFile {
  /** From the project's root. */
  readonly path: string;
  readonly text: string;
}

const root = join(import.meta.dirname, '..');

export async function referencePages(): Promise<GeneratedFile[]> {
  const own = Object.fromEntries(Object.entries(runOptions).filter(([flag]) => !Object.hasOwn(clientOptions, flag)));
  return pagesWith(
    [
      ...[
        'commands',
        'settings',
        'server-settings',
        'host-settings',
        'registration',
        'checks',
        'run',
        'stored-keys',
      ].map((name) => `docs/reference/${name}.md`),
      'registry/records/DESIGN.md',
    ],
    new Map([
      ['service keys', keyTable(serviceKeys)],
      ['port keys', keyTable(portKeys)],
      ['check targets', keyTable(checkTargetKeys)],
      ['check keys', keyTable({ ...checkKeys, ...serviceCheckKeys })],
      ['probe keys', keyTable(probeKeys)],
      ['http keys', keyTable(httpKeys)],
      ['tls keys', keyTable(tlsKeys)],
      ['run flags', markdownTable({ command: 'rollcall run', table: own, prefixes: [] })],
      ...(await commandLists()),
      ...(await settingTables()),
      ...kindTables(),
    ]),
  );
}

/** Apart from the other pages, because it starts a core node and a host. */
export async function metricsPage(): Promise<GeneratedFile> {
  return pagesWith(['docs/reference/metric-names.md'], await metricTables())[0]!;
}

/**
 * The pages as they are, with the text between `<!-- generated: NAME -->` and `<!-- end -->` replaced.
 * Throws unless each table has exactly one place.
 */
function pagesWith(paths: readonly string[], tables: ReadonlyMap<string, string>): GeneratedFile[] {
  const unplaced = new Set(tables.keys());
  const pages = paths.map((path) => {
    const [first, ...parts] = readFileSync(join(root, path), 'utf8').split('<!-- generated: ');
    const filled = parts.map((part) => {
      const [name, end] = [part.slice(0, part.indexOf(' -->')), part.indexOf('<!-- end -->')];
      if (!unplaced.delete(name) || end === -1) throw new Error(`${path} has a wrong place for a table "${name}"`);
      return `<!-- generated: ${name} -->\n\n${tables.get(name)}\n${part.slice(end)}`;
    });
    return { path, text: [first, ...filled].join('') };
  });
  if (unplaced.size > 0) throw new Error(`no page has a place for these tables: ${[...unplaced].join(', ')}`);
  return pages;
}

/** Keys that hold an operator's data get a row each. Of Rollcall's own state, an operator needs only the writers. */
function kindTables(): Map<string, string> {
  const isState = ({ restore, secrets }: RecordKind): boolean => restore === 'never' && secrets.length === 0;
  return new Map([
    ['kinds of keys', kindTable(recordKinds.filter((kind) => !isState(kind)))],
    ['keys of state', groupTable('written by', recordKinds.filter(isState), ({ writers }) => writers.join(', '))],
    ['ends of keys', groupTable('when each key is deleted', recordKinds, ({ lifetime }) => lifetime.text)],
  ]);
}

function kindTable(kinds: readonly RecordKind[]): string {
  const rows = kinds.map((kind) => {
    const { description, encoding, rest, writers } = kind;
    const secrets = kind.secrets.map((name) => `; the field \`${name}\` is secret`).join('');
    return `| \`${kind.prefix}${rest}\` | ${encoding} | ${writers.join(', ')} | ${kind.restore} | ${description}${secrets} |\n`;
  });
  return `| key | value | written by | restore | content |\n|---|---|---|---|---|\n${rows.sort().join('')}`;
}

function groupTable(title: string, kinds: readonly RecordKind[], groupOf: (kind: RecordKind) => string): string {
  const rows = [...Map.groupBy(kinds, groupOf)].map(([group, own]) => {
    const keys = own.map(({ prefix, rest }) => `\`${prefix}${rest}\``);
    // The links of a declaration begin in the reference, and this table is not there.
    return `| ${group.replaceAll('](', '](../../docs/reference/')} | ${keys.sort().join(', ')} |\n`;
  });
  return `| ${title} | keys |\n|---|---|\n${rows.sort().join('')}`;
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
