// Converts environment variables to assignments. Their names follow etcd's rule: `--data-dir` is
// `<PREFIX>DATA_DIR`. Earlier prefixes take precedence (ROLLCALL_ over ETCD_), and an option's own
// `env` names come last. An empty variable counts as unset, as in etcd. Quotes around a value are
// removed, because not every tool that reads an environment file removes them as systemd does
// (docker --env-file, for example).

import type { Assignment } from './assignment.ts';
import { nearestName } from './nearest.ts';
import type { OptionTable } from './option.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ReadEnvironment {
  readonly assignments: readonly Assignment[];
  /** Messages about variables that have a prefix but match no option: probably typing errors. */
  readonly warnings: readonly string[];
}

export function environmentName(prefix: string, flag: string): string {
  return prefix + flag.toUpperCase().replaceAll('-', '_');
}

function candidates(prefixes: readonly string[], name: string, option: OptionTable[string]): string[] {
  const names = [name, ...(option.aliases ?? [])];
  return [...prefixes.flatMap((prefix) => names.map((n) => environmentName(prefix, n))), ...(option.env ?? [])];
}

export function readEnvironment(
  table: OptionTable,
  env: Environment,
  sources: { readonly prefixes: readonly string[]; readonly foreign: (name: string) => boolean },
): ReadEnvironment {
  const assignments: Assignment[] = [];
  const known = new Set<string>();
  for (const [name, option] of Object.entries(table)) {
    if (option.flagOnly === true) continue;
    let found = false;
    for (const variable of candidates(sources.prefixes, name, option)) {
      known.add(variable);
      const text = unquote(env[variable] ?? '');
      if (found || text === '') continue;
      found = true;
      assignments.push({ name, text, origin: { kind: 'environment', name: variable } });
    }
  }
  return { assignments, warnings: unknownVariables(env, known, sources) };
}

function unknownVariables(
  env: Environment,
  known: ReadonlySet<string>,
  { prefixes, foreign }: { readonly prefixes: readonly string[]; readonly foreign: (name: string) => boolean },
): string[] {
  const warnings: string[] = [];
  for (const variable of Object.keys(env).sort()) {
    if (known.has(variable) || !prefixes.some((prefix) => variable.startsWith(prefix)) || foreign(variable)) continue;
    // Environment files from etcd guides have `VERSION=false` and the name of the config file.
    if (prefixes.some((prefix) => variable === `${prefix}VERSION`) || isServiceLink(variable, env)) continue;
    const nearest = nearestName(variable, known);
    warnings.push(`${variable}: unknown setting, ignored${nearest === undefined ? '' : `; did you mean ${nearest}?`}`);
  }
  return warnings;
}

/**
 * Whether Kubernetes made the variable from a service in the namespace of the pod. The service
 * `rollcall` becomes `ROLLCALL_SERVICE_HOST`, `ROLLCALL_PORT=tcp://…` and more.
 */
function isServiceLink(variable: string, env: Environment): boolean {
  const service = /^(.+?)_(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT(_\d+_(TCP|UDP|SCTP)(_.+)?)?)$/s.exec(variable)?.[1];
  return service !== undefined && env[`${service}_SERVICE_HOST`] !== undefined;
}

function unquote(text: string): string {
  const trimmed = text.trim();
  const match = /^(["'])(.*)\1$/s.exec(trimmed);
  return match === null ? trimmed : match[2]!;
}
