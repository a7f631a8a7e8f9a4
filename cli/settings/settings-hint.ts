// Adds to an error which setting caused it, if the user has not typed that setting.

import { noEndpointText } from '../../common/client/endpoints/endpoint-pool.ts';
import type { Origin } from '../../common/config/assignment.ts';
import { StartError } from '../../common/runtime/role.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { ExitError, RemoteError } from '../exit-error.ts';
import { type HostSettings, hostSettingsPath } from './host-settings.ts';

const howToName = 'name a core node with --endpoints or ROLLCALL_ENDPOINTS';
const loginAdvice = 'your login may have ended: run "rollcall login" with a new code, or "rollcall logout"';

export interface CommandSettings {
  readonly host: HostSettings;
  /** Where the endpoints were given, other than in the file. */
  readonly endpoints: Origin | undefined;
  readonly isAnonymous: boolean;
}

/** Advice for an endpoint that does not answer, and for one that refuses the certificate. */
export interface MachineAdvice {
  readonly silent?: string | undefined;
  readonly refused?: string;
}

/** Returns other errors unchanged. */
export function withSettingsHint(error: unknown, { host, endpoints, isAnonymous }: CommandSettings): unknown {
  if (!(error instanceof Error)) return error;
  const unreadable = tlsFileHint(error.message, host);
  if (unreadable !== undefined) return new StartError(unreadable, { cause: error });
  if (!(error instanceof ExitError) || error instanceof RemoteError) return error;
  // Scripts written for etcdctl name their endpoints, and expect its messages.
  const isRefused = endpoints === undefined && isAnonymous && isApiError(error.cause, 'userEmpty');
  // `endpoint health` has etcdctl's message, and the reason only as a cause.
  const isUnreached = error.message.includes(noEndpointText) || (host.access === 'denied' && isFromNoEndpoint(error));
  const hint = isUnreached ? endpointHint(host, endpoints) : isRefused ? userHint(host) : undefined;
  if (hint === undefined) return error;
  // The default endpoint was only a guess then, so its error would mislead.
  const isGuess = endpoints === undefined && isClosed(host) && error.message.includes(noEndpointText);
  const both = hint === loginAdvice ? `${hint}; ${error.message}` : `${error.message}; ${hint}`;
  return new ExitError(error.exitCode, isGuess ? hint : both, { cause: error });
}

/** For our own verbs: says what a bare timeout of a call most likely means. Returns other errors unchanged. */
export function withOutageHint(error: unknown): unknown {
  if (!(error instanceof ExitError) || error instanceof RemoteError) return error;
  if (!/^(?:context deadline exceeded|etcdserver: (?:no leader|request timed out))(?:$|;)/.test(error.message))
    return error;
  const hint = 'the core nodes may have lost their majority, which "rollcall status" shows';
  return new ExitError(error.exitCode, `${error.message}; ${hint}`, { cause: error.cause });
}

/** For `doctor`: what an endpoint that cannot be asked may have to do with this machine. */
export function machineAdvice({ endpoints, host }: CommandSettings): MachineAdvice {
  if (endpoints !== undefined) return {};
  if (host.path?.endsWith('login.env') === true) return { refused: loginAdvice };
  if (host.path?.endsWith('client.env') === true) {
    return {
      refused:
        'the log of this host says why it has no valid certificate; if it was removed with "node forget", ' +
        'give it a new token in ROLLCALL_JOIN, and restart it',
    };
  }
  return isClosed(host) ? { silent: endpointHint(host, undefined) } : {};
}

/** The machine has a cluster, but this user cannot learn which. */
function isClosed(host: HostSettings): boolean {
  return host.used.size === 0 && (host.access === 'denied' || hasJoined(host));
}

export function hasJoined({ variables = {} }: HostSettings): boolean {
  return variables.ROLLCALL_JOIN !== undefined || variables.ROLLCALL_INIT !== undefined;
}

function isFromNoEndpoint({ cause }: ExitError): boolean {
  return cause instanceof Error && cause.message.includes(noEndpointText);
}

function endpointHint(host: HostSettings, endpoints: Origin | undefined): string | undefined {
  const { used, access, path = hostSettingsPath } = host;
  if (endpoints !== undefined) {
    return endpoints.kind === 'environment' ? `the endpoints are those of ${endpoints.name}` : undefined;
  }
  if (path.endsWith('login.env')) return loginAdvice;
  const variable = used.get('endpoints') ?? used.get('discovery-srv');
  if (variable !== undefined) return `the endpoints are those of ${variable} in ${path}`;
  if (hasJoined(host)) {
    return 'only root may read the certificate of this machine, once it has joined: run the command as root';
  }
  switch (access) {
    case 'none':
      return `no endpoints were given: ${howToName}; if this machine has joined, load client.env or admin.env from its data directory`;
    case 'read':
      return `no endpoints were given: ${howToName}, for all users in ${hostSettingsPath}`;
    case 'denied':
      return `no endpoints were given, and you may not read ${hostSettingsPath}: run the command as root, or ${howToName}`;
  }
}

function userHint({ hasUser }: HostSettings): string {
  const howToLogIn = 'name a user with --user or ROLLCALL_USER';
  return hasUser ? `ROLLCALL_USER in ${hostSettingsPath} is only for services: ${howToLogIn}` : howToLogIn;
}

/** Whether the error says that this user may not read a file for TLS that the settings name. */
export function isFileClosed(error: unknown, host: HostSettings): boolean {
  return error instanceof Error && /EACCES/.test(tlsFileHint(error.message, host) ?? '');
}

/** For an error that names a flag whose value is from the file. */
function tlsFileHint(message: string, { used, path = hostSettingsPath }: HostSettings): string | undefined {
  const [, flag = '', rest = ''] = /^--(cacert|cert|key) (.*)/s.exec(message) ?? [];
  const variable = used.get(flag);
  if (variable === undefined) return undefined;
  if (path.endsWith('login.env')) return `${rest}; run "rollcall login" with a new code, or "rollcall logout"`;
  const advice = /EACCES/.test(message)
    ? '; run the command as root, or use a certificate of your own: --endpoints, --cacert, --cert, --key'
    : '';
  return `${variable} in ${path}: ${rest}${advice}`;
}
