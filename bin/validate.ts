// `rollcall validate`: checks files with the readers that the roles use, and prints what they find.
// It opens no connection and runs no check.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { readDefinitionDirectory, readDefinitionFile } from '../agent/definitions/definition-directory.ts';
import { DefinitionFiles, type FileContent } from '../agent/definitions/definition-files.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { readUserText } from '../common/files/user-file.ts';
import { printableLine } from '../common/printable-text.ts';
import { UsageError } from '../common/runtime/role.ts';
import { parseRoutesFile } from '../proxy/routes/parse-routes.ts';
import { type FileFinding, findingOf } from './file-finding.ts';
import { validateSummary } from './help.ts';
import { roleNames } from './roles.ts';
import type { RunContext } from './run-role.ts';
import { settingsFindings } from './validate-settings.ts';

const section = 'Flags';
const file = { kind: 'string', default: '', placeholder: 'FILE', section } as const;

const options = defineOptions({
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

${flagsHelp(options)}
`;

export async function runValidate(argv: readonly string[], { shell }: RunContext): Promise<number> {
  const loaded = loadOptions(options, { argv, env: {}, prefixes: [], positionals: 'mixed', readFile: () => '' });
  if (loaded.wantsHelp) return shell.print(help);
  const { configFile, envFile, role, routesFile, strict, writeOut } = loaded.values;
  const hasSettings = configFile !== '' || envFile.length > 0;
  if (hasSettings !== (role !== undefined)) throw new UsageError('--role and --config-file or --env-file go together');
  if (!hasSettings && routesFile === '' && loaded.positionals.length === 0) {
    throw new UsageError('nothing to validate: expected PATH…, --routes-file or --role');
  }
  const { services, findings } = await readDefinitions(loaded.positionals);
  if (routesFile !== '') findings.push(...routesFindings(routesFile));
  if (role !== undefined) findings.push(...(await settingsFindings(role, configFile, envFile)));
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  const warnings = findings.length - errors;
  const valid = errors === 0 && !(strict && warnings > 0);
  const counts = `${loaded.positionals.length > 0 ? `services: ${services}, ` : ''}errors: ${errors}, warnings: ${warnings}`;
  const lines = [...findings.map(findingText), `${valid ? 'valid' : 'not valid'}; ${counts}`];
  shell.print(`${writeOut === 'json' ? JSON.stringify({ valid, services, problems: findings }) : lines.join('\n')}\n`);
  return valid ? 0 : 1;
}

function findingText({ file: path, line, severity, field, message }: FileFinding): string {
  const parts = [line === null ? path : `${path}:${line}`, severity === 'warning' ? severity : '', field, message];
  return printableLine(parts.filter((part) => part !== '').join(': '));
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
