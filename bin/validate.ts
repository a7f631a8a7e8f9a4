// `rollcall validate`: checks files with the readers that the roles use, and prints what they find.
// It opens no connection and runs no check.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { readDefinitionDirectory, readDefinitionFile } from '../agent/definitions/definition-directory.ts';
import { DefinitionFiles, type FileContent } from '../agent/definitions/definition-files.ts';
import { readSettingsFiles, type SettingsFile, settingsBudget } from '../cli/apply/settings-files.ts';
import { isSettings, readSettings } from '../cli/apply/settings-reader.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { type FileFinding, findingOf, findingText } from '../common/files/file-finding.ts';
import { readUserText } from '../common/files/user-file.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { UsageError } from '../common/runtime/role.ts';
import { parseRoutesFile } from '../proxy/routes/parse-routes.ts';
import { validateSummary } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { complain } from './process-shell.ts';
import { roleNames } from './roles.ts';
import { settingsFindings } from './validate-settings.ts';

const section = 'Flags';
const file = { kind: 'string', default: '', placeholder: 'FILE', section } as const;

const options = defineOptions({
  file: { ...rowsIn(section).list('FILE|DIR|-', 'settings of services, as for "rollcall apply"'), short: 'f' },
  'routes-file': { ...file, help: 'routes of "rollcall host" or "rollcall proxy"' },
  role: { kind: 'enum', values: roleNames, default: undefined, section, help: 'role whose settings to check' },
  'config-file': { ...file, help: 'settings of --role, in YAML' },
  'env-file': rowsIn(section).list(
    'FILE,…',
    'settings of --role, as its systemd unit reads them; later files override earlier ones',
  ),
  strict: { kind: 'boolean', default: false, section, help: 'exit with 1 for warnings too' },
  'write-out': {
    kind: 'enum',
    values: ['simple', 'json'],
    default: 'simple',
    short: 'w',
    section,
    help: 'format of the output',
  },
});

const help = `rollcall validate - ${validateSummary}

Usage: rollcall validate [flags] [PATH…]

Each PATH is a definition file or a directory of them. Together, they count as the files of one agent.
A PATH with settings for "rollcall apply" is recognized, and checked as that command would read it.

${flagsHelp(options)}
`;

export async function runValidate(argv: readonly string[], { shell }: RunContext): Promise<number> {
  const loaded = loadOptions(options, { argv, env: {}, prefixes: [], positionals: 'mixed', readFile: () => '' });
  if (loaded.wantsHelp) return shell.print(help);
  const { configFile, envFile, role, routesFile, strict, writeOut } = loaded.values;
  const hasSettings = configFile !== '' || envFile.length > 0;
  if (hasSettings !== (role !== undefined)) throw new UsageError('--role and --config-file or --env-file go together');
  const hasPaths = loaded.positionals.length + loaded.values.file.length > 0;
  if (!hasSettings && routesFile === '' && !hasPaths) {
    throw new UsageError('nothing to validate: expected PATH…, --routes-file or --role');
  }
  const { services, findings } = await readPaths(loaded.positionals, loaded.values.file);
  if (routesFile !== '') findings.push(...routesFindings(routesFile));
  if (role !== undefined) findings.push(...(await settingsFindings(role, configFile, envFile)));
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  const warnings = findings.length - errors;
  const valid = errors === 0 && !(strict && warnings > 0);
  const counts = `${hasPaths ? `services: ${services}, ` : ''}errors: ${errors}, warnings: ${warnings}`;
  const lines = [...findings.map(findingText), `${valid ? 'valid' : 'not valid'}; ${counts}`];
  shell.print(`${writeOut === 'json' ? JSON.stringify({ valid, services, problems: findings }) : lines.join('\n')}\n`);
  return valid ? 0 : 1;
}

/** A path counts as settings for `apply` if one of its files has some. */
async function readPaths(paths: readonly string[], named: readonly string[]): ReturnType<typeof readDefinitions> {
  const budget = settingsBudget();
  const [definitions, files]: [string[], SettingsFile[]] = [[], await readSettingsFiles(named, process.stdin, budget)];
  for (const path of paths) {
    const read = await readSettingsFiles([path], process.stdin, budget);
    const isOnceOnly = path === '-' || attempt(() => statSync(path).isFIFO());
    if (isOnceOnly || read.some((file) => 'documents' in file && file.documents.some(isSettings))) files.push(...read);
    else definitions.push(path);
    if (read.length === 1 && read.every(hasNoService))
      complain(`If ${path} has the settings of a role, use: rollcall validate --role host --config-file ${path}`);
  }
  const [defined, settings] = [await readDefinitions(definitions), readSettings(files)];
  return { services: defined.services + settings.services.size, findings: [...defined.findings, ...settings.findings] };
}

function hasNoService(file: SettingsFile): boolean {
  const tree = 'documents' in file ? file.documents[0]?.tree : undefined;
  return (
    tree !== undefined && 'fields' in tree && ![...tree.fields.keys()].some((key) => /^(?:service|check)s?$/i.test(key))
  );
}

async function readDefinitions(paths: readonly string[]): Promise<{ services: number; findings: FileFinding[] }> {
  const files = new Map<string, FileContent>();
  const unreadable: FileFinding[] = [];
  for (const path of paths) {
    try {
      if (statSync(path).isDirectory()) {
        for (const [name, content] of await readDefinitionDirectory(path)) files.set(join(path, name), content);
      } else {
        const content = (await readDefinitionFile(path)) ?? { error: 'does not exist' };
        // A file that was named must not pass without being read.
        files.set(join(path), 'isSkipped' in content ? { error: content.error } : content);
      }
    } catch (error) {
      unreadable.push(findingOf(path, error));
    }
  }
  const { services, problems } = new DefinitionFiles({ node: 'NODE', runsScripts: true }).load(files);
  const findings = problems.map(
    ({ source, line, field, message, isWarning }): FileFinding => ({
      file: source,
      line: line ?? null,
      severity: isWarning ? 'warning' : 'error',
      field,
      message,
    }),
  );
  return { services: services.length, findings: [...unreadable, ...findings] };
}

function routesFindings(path: string): readonly FileFinding[] {
  try {
    const parsed = parseRoutesFile(readUserText(path));
    if (!('problem' in parsed)) return [];
    const [, line, message = parsed.problem] = /^line (\d+): (.*)$/s.exec(parsed.problem) ?? [];
    return [{ file: path, line: line === undefined ? null : Number(line), severity: 'error', field: '', message }];
  } catch (error) {
    return [findingOf(path, error)];
  }
}
