// `export`: prints the stored settings as a file for `apply`, sorted, so that two exports differ only where the settings do.

import { yamlBoolean } from '../../common/files/yaml-tags.ts';
import { policyName } from '../../registry/model/routing-keys.ts';
import { failure } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, noOptions, type Verb } from '../verb.ts';
import { sectionsOf, type Written } from './settings.ts';
import { kindNames, readStoredSettings, recordKinds } from './stored-settings.ts';

export const exportSettings: Verb = defineVerb({
  name: 'export',
  usage: '[SERVICE…] [flags]',
  summary: 'prints rules, splits, policies and intentions as a file for apply',
  details: 'The file is YAML, or JSON with -w json. Without a name, it has all services.',
  options: noOptions,
  async run({ args, session }) {
    const { format } = session.printer;
    if (format !== 'simple' && format !== 'json') throw usageError('export prints YAML, or JSON with -w json');
    const stored = await readStoredSettings(session);
    const names = [...new Set(args.length === 0 ? stored.keys() : args.map(policyName))].sort();
    const missing = names.find((name) => !stored.has(name));
    if (missing !== undefined) throw failure(`"${missing}" has no settings of its own`);
    const services = names.map((name) => [name, sectionsOf(stored.get(name)!.records)] as const);
    const file = new Map([['services', new Map(services.filter(([, sections]) => sections.size > 0))]]);
    session.out.write(`${format === 'json' ? jsonOf(file) : yamlOf(file, '').trimStart()}\n`);
    const unreadable = names.flatMap((name) =>
      kindNames.flatMap((kind) => {
        const problem = stored.get(name)!.problems[kind];
        return problem === undefined ? [] : `unreadable: ${recordKinds[kind].prefix}${name}: ${problem}`;
      }),
    );
    for (const line of unreadable) session.out.complain(line);
    if (unreadable.length > 0) throw failure('the export lacks the records that cannot be read');
    return 0;
  },
});

function jsonOf(value: Written): string {
  if (!(value instanceof Map)) return JSON.stringify(value);
  return `{${[...value].map(([name, each]) => `${JSON.stringify(name)}:${jsonOf(each)}`).join()}}`;
}

/** The text after the colon. */
function yamlOf(value: Written, indent: string): string {
  if (typeof value !== 'object') return ` ${typeof value === 'string' ? scalarOf(value) : value}`;
  const lines =
    value instanceof Map
      ? [...value].map(([name, each]) => `${scalarOf(name)}:${yamlOf(each, `${indent}  `)}`)
      : (value as readonly string[]).map((each) => `- ${scalarOf(each)}`);
  return lines.map((line) => `\n${indent}${line}`).join('') || (value instanceof Map ? ' {}' : ' []');
}

/** Without quotes only if it is text in YAML 1.1 too: a word, a duration or a network. */
function scalarOf(text: string): string {
  const isWord = /^[a-z]/i.test(text) && yamlBoolean(text) === undefined && !/^(?:true|false|null)$/i.test(text);
  const isPlain = /^\w[\w./-]*$/.test(text) && (isWord || (/[hms]$|\//.test(text) && /^\d/.test(text)));
  return isPlain ? text : JSON.stringify(text);
}
