// The profile: the cluster and the credentials that one user has saved for client commands. This
// file reads it and decides what applies (DESIGN.md); verbs/profile.ts writes it.

import { isAbsolute, join } from 'node:path';
import type { Origin } from '../common/config/assignment.ts';
import { type Environment, environmentName } from '../common/config/environment.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { propertyName } from '../common/config/option.ts';
import { readEnvironmentFile } from '../common/files/environment-file.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { UsageError } from '../common/runtime/role.ts';
import type { SessionEnvironment } from './session.ts';
import { type GlobalValues, globalOptions } from './settings/global-options.ts';
import type { HostSettings } from './settings/host-settings.ts';

export const profileFlags = ['endpoints', 'cacert', 'cert', 'key', 'user', 'password', 'password-file'] as const;
export type ProfileFlag = (typeof profileFlags)[number];

/** By flag. */
export type Profile = ReadonlyMap<ProfileFlag, unknown>;

/** Besides its own flag, these make a saved setting void. */
const replacedBy: Readonly<Partial<Record<ProfileFlag, readonly string[]>>> = {
  cert: ['key'],
  key: ['cert'],
  password: ['user', 'password-file'],
  'password-file': ['user', 'password'],
};

/** Undefined if the user has no home. The XDG specification ignores a relative path. */
export function profilePath({ HOME = '', XDG_CONFIG_HOME = '' }: Environment): string | undefined {
  const directory = [XDG_CONFIG_HOME, join(HOME, '.config')].find((path) => isAbsolute(path));
  return directory === undefined ? undefined : join(directory, 'rollcall', 'profile.env');
}

/** Throws a UsageError. */
export function parseProfile(text: string): Profile {
  const { variables: env, invisible } = readEnvironmentFile(text);
  const table = Object.fromEntries(profileFlags.map((name) => [name, globalOptions[name]]));
  const { origins, values } = loadOptions(table, { argv: [], env, invisible, prefixes: ['ROLLCALL_'] });
  if (!origins.has('endpoints')) throw new UsageError('ROLLCALL_ENDPOINTS is missing');
  return new Map(profileFlags.filter((name) => origins.has(name)).map((name) => [name, values[propertyName(name)]]));
}

/** Undefined if there is none. Throws a UsageError. */
export function readProfile(path: string, readFile: (path: string) => string): Profile | undefined {
  try {
    return parseProfile(readFile(path));
  } catch (error) {
    // After `su` or `runuser`, HOME may be that of another user.
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw new UsageError(`${path}: ${messageOf(error)}; "rollcall profile save" replaces the file`, { cause: error });
  }
}

/** Undefined if there is no profile, or the command names a cluster. `given`: the flags and variables. */
export function withProfile(
  global: GlobalValues,
  given: ReadonlyMap<string, Origin>,
  { env, readFile }: Pick<SessionEnvironment, 'env' | 'readFile'>,
): HostSettings | undefined {
  const path = profilePath(env);
  if (path === undefined || given.has('endpoints') || given.has('discovery-srv')) return undefined;
  const profile = readProfile(path, readFile);
  if (profile === undefined) return undefined;
  const saved = [...profile].filter(([name]) => ![name, ...(replacedBy[name] ?? [])].some((flag) => given.has(flag)));
  return {
    global: { ...global, ...Object.fromEntries(saved.map(([name, value]) => [propertyName(name), value])) },
    used: new Map(saved.map(([name]) => [name, environmentName('ROLLCALL_', name)])),
    path,
    hasUser: false,
    access: 'read',
  };
}
