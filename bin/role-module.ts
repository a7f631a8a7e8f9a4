// What bin/ expects of `<role>/main.ts`, which it imports on demand: the option table, and a start
// function.

import type { Origin } from '../common/config/assignment.ts';
import type { Environment } from '../common/config/environment.ts';
import type { OptionTable, OptionValues } from '../common/config/option.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';

export interface RoleModule<T extends OptionTable = OptionTable> {
  readonly options: T;
  /** Adjusts values by whether and where they were set, with a warning for each that it replaces. */
  adapt?(
    values: OptionValues<T>,
    origins: ReadonlyMap<string, Origin>,
  ): { readonly values: OptionValues<T>; readonly warnings: readonly string[] };
  /** Throws a UsageError for settings that do not go together. Opens no file and no port. */
  check?(values: OptionValues<T>): void;
  /** What to print instead of starting the role, if the settings ask for that. */
  print?(values: OptionValues<T>): string | undefined;
  /**
   * Resolves once the role's listeners accept connections. Rejects with UsageError (conflicting
   * settings, exit code 2) or StartError (a port in use, a locked directory: exit code 1).
   */
  start(values: OptionValues<T>, environment: RoleEnvironment): Promise<RunningRole>;
  /** About variables that the role does not read, although they seem to be for it. */
  environmentWarnings?(env: Environment): readonly string[];
}
