// Checks the settings of a role for `rollcall validate`: loads them as the role does, and finds the
// file and line that each message is about. Like the role, it stops at the first error. Files that
// the settings name are not opened, because they may exist only on the host.

import { environmentNames } from '../common/config/load-options.ts';
import type { OptionTable } from '../common/config/option.ts';
import { withoutValues } from '../common/config/rejected-values.ts';
import { readEnvironmentFile } from '../common/files/environment-file.ts';
import { type FileFinding, findingOf } from '../common/files/file-finding.ts';
import { FileProblem } from '../common/files/file-problem.ts';
import { decodeSettings, hasByteOrderMark, readUserBytes } from '../common/files/user-file.ts';
import { UsageError } from '../common/runtime/role.ts';
import { loadRoleSettings } from './role-settings.ts';
import { loadRole, type RoleName, roles, roleTable } from './roles.ts';

type Place = Pick<FileFinding, 'file' | 'line'>;

export async function settingsFindings(
  role: RoleName,
  configFile: string,
  envFiles: readonly string[],
): Promise<readonly FileFinding[]> {
  const findings: FileFinding[] = [];
  const env = new Map<string, string>();
  /** By variable, and by flag. */
  const places = new Map<string, Place>();
  for (const file of envFiles) {
    try {
      const bytes = readUserBytes(file);
      if (hasByteOrderMark(bytes))
        throw new FileProblem('has a byte order mark, which systemd does not read; save it as UTF-8 without one');
      const { variables, lines, warnings } = readEnvironmentFile(decodeSettings(bytes));
      for (const [name, line] of lines) {
        env.set(name, variables[name]!);
        places.set(name, { file, line });
      }
      for (const { line, message } of warnings) {
        findings.push({ file, line, severity: 'warning', field: '', message });
      }
    } catch (error) {
      return [findingOf(file, error)];
    }
  }
  const module = await loadRole(role);
  const table = roleTable(module);
  const yamlFile = configFile || namedConfigFile(role, table, env);
  const add = (severity: FileFinding['severity'], text: string): void => {
    findings.push({ severity, field: '', ...placed(text, yamlFile, places, configFile || envFiles.at(-1)!) });
  };
  const given = [...env.values()];
  try {
    const argv = configFile === '' ? [] : [`--config-file=${configFile}`];
    const { values, origins, texts, warnings } = loadRoleSettings(role, module, {
      argv,
      env: Object.fromEntries(env),
    });
    given.push(...texts);
    for (const [name, origin] of origins) {
      const place = origin.kind === 'file' ? { file: origin.path, line: origin.line } : places.get(origin.name);
      if (place !== undefined) places.set(`--${name}`, place);
    }
    for (const warning of warnings) add('warning', warning);
    module.check?.(values as never);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    add('error', withoutValues(error.message, given));
  }
  return findings;
}

function namedConfigFile(role: RoleName, table: OptionTable, env: ReadonlyMap<string, string>): string {
  const names = environmentNames('config-file', table['config-file']!, roles[role].prefixes);
  return names.map((name) => env.get(name)).find(Boolean) ?? '';
}

/** Messages begin with `FILE:LINE`, a variable or a flag. */
function placed(
  text: string,
  yamlFile: string,
  places: ReadonlyMap<string, Place>,
  otherwise: string,
): Place & { readonly message: string } {
  if (yamlFile !== '' && text.startsWith(`${yamlFile}:`)) {
    const [, line, message = text] = /^(?::(\d+))?: (.*)$/s.exec(text.slice(yamlFile.length)) ?? [];
    return { file: yamlFile, line: line === undefined ? null : Number(line), message };
  }
  const place = (text.match(/[\w-]+/g) ?? []).map((word) => places.get(word)).find(Boolean);
  return { ...(place ?? { file: otherwise, line: null }), message: text };
}
