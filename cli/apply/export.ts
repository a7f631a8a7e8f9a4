// `export`: prints the stored settings as a file for `apply`, sorted, so that two exports differ only where the settings do.

import { yamlBoolean } from '../../common/files/document-tree.ts';
import { findingText } from '../../common/files/file-finding.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { failure, ifAllowed } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';
import { type Instances, readInstances } from './plan-checks.ts';
import { sectionsOf, type Written } from './settings.ts';
import { parsedSettings } from './settings-files.ts';
import { readSettings } from './settings-reader.ts';
import { kindNames, readStoredSettings, settingKinds } from './stored-settings.ts';

export const exportSettings: Verb = defineVerb({
  name: 'export',
  usage: '[SERVICE…] [flags]',
  summary: 'prints rules, splits, policies, intentions and aliases as a file for apply',
  details: 'The file is YAML, or JSON with -w json. Without a name, it has all services.',
  options: noOptions,
  async run({ args, session }) {
    const { format } = session.printer;
    if (format !== 'simple' && format !== 'json') throw usageError('export prints YAML, or JSON with -w json');
    const stored = await readStoredSettings(session);
    const names = [...new Set(args.length === 0 ? stored.keys() : args.map(policyName))].sort();
    const missing = names.find((name) => !stored.has(name));
    if (missing !== undefined) throw failure(`"${missing}" has no settings of its own`);
    const hasOrder = names.some((name) => (stored.get(name)!.records.rules?.split?.length ?? 0) > 1);
    const instances: Instances = (hasOrder && (await ifAllowed(readInstances(session)))) || new Map();
    const divided = (name: string) =>
      name === everyService ? [...instances.values()].flat() : (instances.get(name) ?? []);
    const services = names.map((name) => [name, sectionsOf(stored.get(name)!.records, divided(name))] as const);
    const file = new Map([['services', new Map(services.filter(([, sections]) => sections.size > 0))]]);
    const text = `${format === 'json' ? jsonOf(file) : yamlOf(file, '').trimStart()}\n`;
    session.out.write(text);
    const { findings } = readSettings([parsedSettings('the export', Buffer.from(text))]);
    const refusal = findings.find(({ severity }) => severity === 'error');
    if (refusal)
      session.out.complain(`Warning: "rollcall apply" cannot read this back as it is: ${findingText(refusal)}`);
    const unreadable = names.flatMap((name) =>
      kindNames.flatMap((kind) => {
        const problem = stored.get(name)!.problems[kind];
        return problem === undefined ? [] : `unreadable: ${settingKinds[kind].prefix}${name}: ${problem}`;
      }),
    );
    for (const line of unreadable) session.out.complain(line);
    if (unreadable.length > 0) throw failure('the export lacks the records that cannot be read');
    return 0;
  },
});

function jsonOf(value: Written): string {
  if (Array.isArray(value)) return `[${value.map(jsonOf).join()}]`;
  if (!(value instanceof Map)) return JSON.stringify(value);
  return `{${[...value].map(([name, each]) => `${JSON.stringify(name)}:${jsonOf(each)}`).join()}}`;
}

/** The text after the colon. */
function yamlOf(value: Written, indent: string): string {
  if (typeof value !== 'object') return ` ${typeof value === 'string' ? scalarOf(value) : value}`;
  const lines =
    value instanceof Map
      ? [...value].map(([name, each]) => `${scalarOf(name)}:${yamlOf(each, `${indent}  `)}`)
      : (value as readonly Written[]).map((each) => `- ${yamlOf(each, `${indent}  `).trimStart()}`);
  return lines.map((line) => `\n${indent}${line}`).join('') || (value instanceof Map ? ' {}' : ' []');
}

/** Without quotes only if it is text in YAML 1.1 too: a word, a duration or a network. */
function scalarOf(text: string): string {
  const isWord = /^[a-z]/i.test(text) && yamlBoolean(text) === undefined && !/^(?:true|false|null)$/i.test(text);
  const isPlain = /^\w[\w./-]*$/.test(text) && (isWord || (/[hms]$|\//.test(text) && /^\d/.test(text)));
  return isPlain ? text : JSON.stringify(text);
}
