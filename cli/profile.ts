// The profile: the cluster and the credentials that one user has saved for client commands. `rollcall login` saves a second
// one, which takes its place. This file reads them and decides what applies (DESIGN.md); the verbs write them.

import { dirname, isAbsolute, join } from 'node:path';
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

export type LoginFiles = Readonly<Record<'cacert' | 'cert' | 'key' | 'profile', string>>;

/** Undefined if the user has no home. */
export function loginFiles(env: Environment): LoginFiles | undefined {
  const path = profilePath(env);
  if (path === undefined) return undefined;
  const file = (name: string): string => join(dirname(path), name);
  return {
    profile: file('login.env'),
    cacert: file('login-ca.pem'),
    cert: file('login-cert.pem'),
    key: file('login-key.pem'),
  };
}

/** `settings` are by flag. */
export function profileText(settings: readonly (readonly [string, string])[]): string {
  const quoted = (value: string): string => `"${value.replace(/["\\`$]/g, '\\$&')}"`;
  return settings.map(([name, value]) => `${environmentName('ROLLCALL_', name)}=${quoted(value)}\n`).join('');
}

/** Throws a UsageError. */
export function parseProfile(text: string): Profile {
  const { variables: env } = readEnvironmentFile(text);
  const table = Object.fromEntries(profileFlags.map((name) => [name, globalOptions[name]]));
  const { origins, values } = loadOptions(table, { argv: [], env, prefixes: ['ROLLCALL_'] });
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
    const command = path.endsWith('login.env') ? 'login' : 'profile save';
    throw new UsageError(`${path}: ${messageOf(error)}; "rollcall ${command}" replaces the file`, { cause: error });
  }
}

/** Undefined if there is no profile, or the command names a cluster. `given`: the flags and variables. */
export function withProfile(
  global: GlobalValues,
  given: ReadonlyMap<string, Origin>,
  { env, readFile }: Pick<SessionEnvironment, 'env' | 'readFile'>,
): HostSettings | undefined {
  const files = loginFiles(env);
  if (files === undefined || given.has('endpoints') || given.has('discovery-srv')) return undefined;
  const login = readProfile(files.profile, readFile);
  const path = login === undefined ? profilePath(env)! : files.profile;
  const profile = login ?? readProfile(path, readFile);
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
