// `rollcall validate`: checks files with the readers that the roles use, and prints what they find.
// It opens no connection and runs no check.

import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { flagsHelp } from '../common/config/option-text.ts';
import { type FileFinding, findingOf, findingText } from '../common/files/file-finding.ts';
import { readUserText } from '../common/files/user-file.ts';
import { UsageError } from '../common/runtime/role.ts';
import { parseRoutesFile } from '../proxy/routes/parse-routes.ts';
import { validateSummary } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { roleNames } from './roles.ts';
import { checkPaths } from './validate-paths.ts';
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

Each PATH is a file or a directory, which is read with its subdirectories. Each file is checked as what it
contains: service definitions, or settings for "rollcall apply". The definitions that the PATHs name count
as the files of one agent, and those of each subdirectory as the files of another.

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
  const { services, findings: ofPaths } = await checkPaths(loaded.positionals, loaded.values.file);
  const findings = [...ofPaths];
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
