// The reference pages: their tables are generated and fresh, and what is written by hand agrees
// with the code.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { parse, stringify } from 'yaml';
import {
  checkKeys,
  checkTargetKeys,
  type DefinitionKey,
  httpKeys,
  probeKeys,
  serviceKeys,
  tlsKeys,
} from '../../agent/definitions/definition-keys.ts';
import { parseDefinitions } from '../../agent/definitions/parse-definitions.ts';
import { loadRole, roleNames, roleTable, syncNames } from '../../bin/roles.ts';
import { defaultTextOf } from '../../common/config/option-text.ts';
import { referencePages } from '../../deploy/reference.ts';
import { rolesOfTables } from '../../deploy/settings-reference.ts';
import { formatInstance } from '../../registry/records/instances/instance.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { listedRoutes } from '../access/table.ts';
import { projectFiles } from './project-files.ts';

const root = join(import.meta.dirname, '..', '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('the lists of commands, settings and keys are what the code says (npm run generate)', async (t) => {
  for (const { path, text } of await referencePages()) t.is(read(path), text, path);
});

interface SettingRow {
  readonly flags: readonly string[];
  readonly roles: readonly string[];
  readonly defaults: string;
  readonly meaning: string;
}

function settingRows(): SettingRow[] {
  const pages = ['settings', 'server-settings', 'host-settings'].map((name) => read(`docs/reference/${name}.md`));
  const tables = pages.join('').matchAll(/<!-- generated: (.*?) -->(.*?)<!-- end -->/gs);
  return [...tables].flatMap(([, name, table]) =>
    [...table!.matchAll(/^\| (`--.*) \|$/gm)].map(([, row]) => {
      const cells = row!.split(' | ');
      const roles = rolesOfTables.get(name!) ?? cells[1]!.split(', ');
      return { flags: cells[0]!.match(/(?<=`--)[\w-]+/g)!, roles, defaults: cells.at(-2)!, meaning: cells.at(-1)! };
    }),
  );
}

test('each flag of each role has one row with its default, and no row repeats another', async (t) => {
  const rows = settingRows();
  for (const role of [...roleNames, ...syncNames]) {
    for (const [flag, option] of Object.entries(roleTable(await loadRole(role)))) {
      if (option.hidden === true) continue;
      // In the tables of its DNS responder and its proxy, the host has only the first flag of a row.
      const found = rows.filter(
        ({ flags, roles }) =>
          roles.includes(role) && (role === 'host' && roles.length === 2 ? flags[0] === flag : flags.includes(flag)),
      );
      t.is(found.length, 1, `${role} --${flag}`);
      t.true(found[0]?.defaults.includes(defaultTextOf(option)), `${role} --${flag}`);
    }
  }
  const texts = rows.map(({ flags, meaning }) => `${flags[0]} ${meaning}`);
  t.deepEqual(texts, [...new Set(texts)]);
});

const examples = (keys: Readonly<Record<string, DefinitionKey>>): Record<string, unknown> =>
  Object.fromEntries(Object.entries(keys).map(([key, { example }]) => [key, parse(example)]));

test('the agent accepts the example of every key of a service and of each kind of check', (t) => {
  const { tls, ...tlsRules } = tlsKeys;
  const tlsOf = { http: tlsRules, tcp: tlsKeys, grpc: tlsKeys, h2ping: tlsKeys };
  for (const kind of Object.keys(checkTargetKeys) as (keyof typeof checkTargetKeys)[]) {
    const check = {
      ...{ [kind]: parse(checkTargetKeys[kind].example), ...examples(checkKeys) },
      ...(kind === 'ttl' || kind === 'alias' ? {} : examples(probeKeys)),
      ...(kind in tlsOf ? examples(tlsOf[kind as keyof typeof tlsOf]) : {}),
      ...(kind === 'http' ? examples(httpKeys) : {}),
    };
    const text = stringify({ ...examples(serviceKeys), checks: [check] });
    const { services, problems } = parseDefinitions('example.yaml', text, { node: 'host-a', scriptChecks: true });
    t.deepEqual(problems, [], kind);
    t.is(services[0]?.checks[0]?.target.kind, kind);
  }
});

/** First cells of the table below a heading, with the backquotes of each taken off. */
function firstCells(page: string, heading: string): string[] {
  const section = page.slice(page.indexOf(`\n${heading}\n`)).split(/\n## /)[1] ?? '';
  return [...section.matchAll(/^\| (`[^|]*`) \|/gm)].flatMap(([, cell]) => cell!.replaceAll('`', '').split(', '));
}

test('the table of the stored value has the fields that are stored', (t) => {
  const value = '{"address":"10.0.0.9","port":5432,"id":"db-1","since":1}';
  const parsed = parseInstance('/rollcall/services/db/db-1', value);
  if ('problem' in parsed) return t.fail(parsed.problem);
  const stored = Object.keys(JSON.parse(formatInstance(parsed.instance)) as object);
  const documented = firstCells(read('docs/reference/registry-keys.md'), '## The stored value');
  return t.deepEqual(
    documented.toSorted(),
    [
      ...stored,
      'localId',
      'hasMark',
      'dropExpired',
      'holdChecks',
      'httpPorts',
      'zone',
      'wanAddress',
      'ports',
      'origin',
      'sourceNode',
      'servesWarning',
      'tagChecks',
    ].toSorted(),
  );
});

test("the page lists the agent's routes, all of them and no others", (t) => {
  const documented = firstCells(read('docs/reference/agent-api.md'), '## Routes').map((cell) => {
    // The second path of a cell has the method of the first; names in capitals stand for any.
    const route = cell.startsWith('/') ? `GET ${cell}` : cell;
    return { route, pattern: new RegExp(`^${route.replace(/(?<=\/)[A-Z]+/g, '[^/]+').replace('…', '.+')}$`) };
  });
  // Described in the row of `pass`.
  const described = ['PUT /v1/agent/check/warn/web', 'PUT /v1/agent/check/fail/web'];
  // test/access writes this table from the declarations.
  const declared = listedRoutes().filter(({ ports }) => ports.includes('agent'));
  const all = declared.map(
    ({ method, path }) =>
      `${method} ${path
        .replace(/[{}]/g, '')
        .replace(':file', 'page.js')
        .replace(':verb', 'remove')
        .replace(/[:*]\w+/, 'web')}`,
  );
  // Without its name, such a route only says that the name is missing.
  const routes = all
    .filter((route) => ['GET /v1/query', 'PUT /run'].includes(route) || !all.includes(`${route}/web`))
    .map((route) => route.replace(/\/ui$/, '/ui/'));
  t.deepEqual(
    routes.filter((route) => !described.includes(route) && !documented.some(({ pattern }) => pattern.test(route))),
    [],
  );
  t.deepEqual(
    documented.filter(({ pattern }) => !routes.some((route) => pattern.test(route))).map(({ route }) => route),
    [],
  );
});

test('every metric that the source, a page or an alert names is in the tables', (t) => {
  const page = read('docs/reference/metric-names.md');
  const named = projectFiles
    // The variables of the Ansible role have the same prefix.
    .filter((path) => !path.startsWith('test/') && !path.includes('ansible'))
    // Comments may have made-up examples, and `inet` begins the name of a table of nftables.
    .flatMap(
      (path) =>
        read(path)
          .replace(/^ *(\/\/|\/?\*).*/gm, '')
          .match(/(?<!inet )\brollcall_[a-z][a-z_]+/g) ?? [],
    );
  // A name may be only the beginning of one, or that of a histogram's series.
  const missing = named.filter((name) => !page.includes(`| \`${name.replace(/_(bucket|sum|count)$/, '')}`));

  t.true(named.length > 0);
  t.deepEqual(missing, [], 'a setting that adds metrics must be turned on in deploy/metrics-reference.ts');
});
