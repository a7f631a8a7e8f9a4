// Loads the settings of a role from flags, variables and its file, for starting it and for
// `rollcall validate`.

import { type LoadedOptions, loadOptions, type OptionSources } from '../common/config/load-options.ts';
import type { OptionTable } from '../common/config/option.ts';
import { readUserText } from '../common/files/user-file.ts';
import { UsageError } from '../common/runtime/role.ts';
import type { RoleModule } from './role-module.ts';
import { isForeignVariable, roles, roleTable, type ServingName } from './roles.ts';

/** It looks like a variable of `host`. */
const serversHostWhitelist = 'ROLLCALL_HOST_WHITELIST';

/** Throws a UsageError. */
export function loadRoleSettings(
  name: ServingName,
  module: RoleModule,
  sources: Pick<OptionSources, 'argv' | 'env'>,
): LoadedOptions<OptionTable> {
  const loaded = loadOptions(roleTable(module), {
    ...sources,
    prefixes: roles[name].prefixes,
    foreign: name === 'server' ? isForeignVariable : (variable) => variable === serversHostWhitelist,
    readFile: readUserText,
  });
  // A shell variable that is not set must not start a machine without security.
  if (loaded.origins.get('join')?.kind === 'flag' && loaded.values.join === '') {
    throw new UsageError('--join: the token is empty');
  }
  const adapted = module.adapt?.(loaded.values, loaded.origins);
  const ignored = module.environmentWarnings?.(sources.env) ?? [];
  const warnings = [...loaded.warnings, ...ignored, ...(adapted?.warnings ?? [])];
  return { ...loaded, values: adapted?.values ?? loaded.values, warnings };
}
