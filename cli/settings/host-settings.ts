// Finds the cluster of this host for client commands and `rollcall run`, in the environment file
// that its units read: endpoints and files for TLS, never a user, because a person must not act as
// one of the services. On a core node, commands go to its own member, as some are about one member
// only. On a machine that has joined, its own file takes the place of those settings.

import type { Origin } from '../../common/config/assignment.ts';
import { environmentName } from '../../common/config/environment.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { propertyName } from '../../common/config/option.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { foreignOptions } from '../../registry/catalog/foreign-options.ts';
import { type GlobalValues, globalOptions } from './global-options.ts';
import type { FoundMachine } from './own-machine.ts';

export const hostSettingsPath = '/etc/rollcall/rollcall.env';
const prefix = 'ROLLCALL_';

const read = {
  endpoints: globalOptions.endpoints,
  'discovery-srv': globalOptions['discovery-srv'],
  'discovery-srv-name': globalOptions['discovery-srv-name'],
  'insecure-discovery': globalOptions['insecure-discovery'],
  cacert: globalOptions.cacert,
  cert: globalOptions.cert,
  key: globalOptions.key,
  'insecure-skip-tls-verify': globalOptions['insecure-skip-tls-verify'],
  zone: globalOptions.zone,
  'datacenter-dir': globalOptions['datacenter-dir'],
  ...foreignOptions,
} as const;

/** The settings that the file may have. */
export type ClusterValues = Pick<
  GlobalValues,
  | 'endpoints'
  | 'discoverySrv'
  | 'discoverySrvName'
  | 'insecureDiscovery'
  | 'cacert'
  | 'cert'
  | 'key'
  | 'insecureSkipTlsVerify'
>;

export interface HostSettings<Values = GlobalValues> {
  readonly global: Values;
  /** The variables of the file that are in use, by the names of their flags. */
  readonly used: ReadonlyMap<string, string>;
  /** The file that has them, if it is not `hostSettingsPath`. */
  readonly path?: string;
  /** All variables of `hostSettingsPath`. */
  readonly variables?: Readonly<Record<string, string>>;
  /** The file names a user, which is not used. */
  readonly hasUser: boolean;
  /** `denied`: there is a file, but this user may not read it. */
  readonly access: 'none' | 'read' | 'denied';
  /** Why the cluster is not known. That matters only to commands that use it. */
  readonly problem?: string;
  /** About lines that do not do what they seem to. */
  readonly warnings?: readonly string[];
}

/**
 * `given`: the settings from flags and variables, which are not replaced. A command with endpoints
 * of its own does not use the file at all. What runs for long prefers the whole cluster to the own
 * member, which may restart. Throws a UsageError for invalid values.
 */
export function withHostSettings<Values extends ClusterValues>(
  global: Values,
  given: ReadonlyMap<string, Origin>,
  readFile: (path: string) => string,
  prefer: 'own member' | 'cluster' = 'own member',
): HostSettings<Values> {
  const none = { global, used: new Map<string, string>(), hasUser: false, access: 'none' } as const;
  if (given.has('endpoints') || given.has('discovery-srv')) return none;
  let text: string;
  try {
    text = readFile(hostSettingsPath);
  } catch (error) {
    if (error instanceof FileProblem) throw new UsageError(error.in(hostSettingsPath));
    return { ...none, access: (error as NodeJS.ErrnoException).code === 'EACCES' ? 'denied' : 'none' };
  }
  const { variables: env, warnings } = readEnvironmentFile(text);
  const hasCluster = (env.ROLLCALL_ENDPOINTS ?? '') !== '' || (env.ROLLCALL_DISCOVERY_SRV ?? '') !== '';
  const memberPrefix = (env.ROLLCALL_LISTEN_CLIENT_URLS ?? '') === '' ? 'ETCD_' : prefix;
  const memberVariable = environmentName(memberPrefix, 'listen-client-urls');
  const member = prefer === 'cluster' && hasCluster ? undefined : ownMember(env[memberVariable]);
  const { values, origins } = loadFile(member === undefined ? env : { ...env, ROLLCALL_ENDPOINTS: member });
  // A certificate and a key belong together.
  const hasPair = given.has('cert') || given.has('key');
  const names = [...origins.keys()].filter(
    (name) => !given.has(name) && !(hasPair && (name === 'cert' || name === 'key')),
  );
  const found = names.map((name) => [propertyName(name), values[propertyName(name) as keyof typeof values]]);
  return {
    global: { ...global, ...Object.fromEntries(found) },
    used: new Map(
      names.map((name) => {
        const isMember = name === 'endpoints' && member !== undefined;
        return [name, isMember ? memberVariable : environmentName(prefix, name)];
      }),
    ),
    hasUser: (env.ROLLCALL_USER ?? '') !== '',
    access: 'read',
    variables: env,
    warnings: warnings.map(({ line, message }) => `${hostSettingsPath}:${line}: ${message}`),
  };
}

/** Finds the file that a joined machine has written, given the variables of the host's settings. */
export type FindMachine = (variables: Readonly<Record<string, string>>) => FoundMachine;

/** Replaces the endpoints and certificates of `host` by those of the machine, if it has joined. */
export function withMachineSettings(
  host: HostSettings,
  given: ReadonlyMap<string, Origin>,
  find: FindMachine,
): HostSettings {
  if (given.has('endpoints') || given.has('discovery-srv')) return host;
  const machine = find(host.variables ?? {});
  if (machine === undefined) return host;
  if ('problem' in machine) return { ...host, problem: machine.problem };
  const { endpoints, cacert, cert, key } = loadFile(readEnvironmentFile(machine.text).variables).values;
  const found = {
    endpoints,
    ...(given.has('cacert') ? {} : { cacert }),
    ...(given.has('cert') || given.has('key') ? {} : { cert, key }),
  };
  const used = new Map(Object.keys(found).map((name) => [name, environmentName(prefix, name)]));
  return { ...host, global: { ...host.global, ...found, discoverySrv: '' }, used, path: machine.path };
}

/** The client URL of this host's core node, on loopback if it listens there. */
function ownMember(listenUrls = ''): string | undefined {
  const urls = listenUrls
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '')
    .map((url) => url.replace(/\/\/(0\.0\.0\.0|\[::\])(?=:|$)/, '//127.0.0.1'));
  return urls.find((url) => /\/\/(127\.|localhost|\[::1\])/.test(url)) ?? urls[0];
}

function loadFile(env: NodeJS.Dict<string>) {
  try {
    return loadOptions(read, { argv: [], env, prefixes: [prefix], foreign: () => true });
  } catch (error) {
    throw new UsageError(`${hostSettingsPath}: ${messageOf(error)}`, { cause: error });
  }
}
