// Loads the settings of a role from flags, variables and its file, for starting it and for
// `rollcall validate`.

import { type LoadedOptions, loadOptions, type OptionSources } from '../common/config/load-options.ts';
import type { OptionTable } from '../common/config/option.ts';
import { readUserText } from '../common/files/user-file.ts';
import type { RoleModule } from './role-module.ts';
import { isForeignVariable, type RoleName, roles, roleTable } from './roles.ts';

/** Throws a UsageError. */
export function loadRoleSettings(
  name: RoleName,
  module: RoleModule,
  sources: Pick<OptionSources, 'argv' | 'env'>,
): LoadedOptions<OptionTable> {
  const loaded = loadOptions(roleTable(module), {
    ...sources,
    prefixes: roles[name].prefixes,
    foreign: name === 'server' ? isForeignVariable : () => false,
    readFile: readUserText,
  });
  const adapted = module.adapt?.(loaded.values, loaded.origins);
  if (adapted === undefined) return loaded;
  return { ...loaded, values: adapted.values, warnings: [...loaded.warnings, ...adapted.warnings] };
}
