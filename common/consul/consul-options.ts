// The settings with which a command names a Consul, and the access that they describe.

import { isIP } from 'node:net';
import { defineOptions, type OptionValues } from '../config/option.ts';
import { rowsIn } from '../config/option-rows.ts';
import { readSecretLine, readUserText } from '../files/user-file.ts';
import { messageOf } from '../runtime/error-text.ts';
import { UsageError } from '../runtime/role.ts';
import { type ClientTls, pemTls } from '../tls/client-tls.ts';
import { certificatesOf } from '../tls/pem-file.ts';
import { hiddenSecret, hiddenSecretText } from './consul-api.ts';

const section = 'Consul';
const file = { kind: 'string', default: '', placeholder: 'FILE', section } as const;

export const consulTlsOptions = defineOptions({
  'consul-cacert': { ...file, help: "CA for the certificate of Consul's https address (PEM); default: public CAs" },
  'consul-cert': { ...file, help: 'client certificate for Consul (PEM)' },
  'consul-key': { ...file, help: 'private key of --consul-cert (PEM)' },
  'consul-tls-server-name': {
    ...file,
    placeholder: 'NAME',
    help: "name in Consul's certificate, such as server.dc1.consul; default: the host of its address",
  },
});

/** The address has no default, because Consul's is also that of our own hosts. */
export const consulOptions = defineOptions({
  'consul-addr': rowsIn(section).text(
    'URL',
    "address of a Consul server's or agent's HTTP API, such as http://10.0.0.1:8500 (required)",
  ),
  'consul-token-file': { ...file, help: 'file whose first line is the secret (SecretID) of a Consul ACL token' },
  ...consulTlsOptions,
});

export type ConsulTlsValues = OptionValues<typeof consulTlsOptions>;
export type ConsulValues = OptionValues<typeof consulOptions>;

export interface ConsulAccess {
  readonly url: URL;
  readonly tls: ClientTls;
  /** Reads the file, so that a token can be replaced without a restart. Throws if it has none. */
  token(): string | undefined;
}

/** As in Consul, an address without a scheme means http. Throws a UsageError. */
export function consulUrl(text: string, flag: string): URL {
  if (text === '') throw new UsageError(`${flag}: is required, such as ${flag} http://10.0.0.1:8500`);
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.href !== `${url.origin}/`) {
    throw new UsageError(`${flag}: expected http://HOST:PORT or https://HOST:PORT, and nothing else`);
  }
  return url;
}

/** Throws a UsageError. */
export function consulTls(values: ConsulTlsValues): ClientTls {
  const { consulCacert, consulCert, consulKey, consulTlsServerName: serverName } = values;
  const flags = { cacert: '--consul-cacert', cert: '--consul-cert', key: '--consul-key' };
  if ((consulCert === '') !== (consulKey === '')) throw new UsageError('--consul-cert and --consul-key go together');
  if (serverName && isIP(serverName) === 0 && !/^[\w.-]+$/.test(serverName)) {
    throw new UsageError('--consul-tls-server-name: expected a name without a port, such as server.dc1.consul');
  }
  const read = (flag: string, path: string) => (path === '' ? undefined : fromFile(flag, path, readUserText));
  const pems = {
    ca: read(flags.cacert, consulCacert),
    cert: read(flags.cert, consulCert),
    key: read(flags.key, consulKey),
  };
  if (pems.ca !== undefined) certificatesOf(Buffer.from(pems.ca), { flag: flags.cacert, path: consulCacert });
  const tls = pemTls(pems, {
    flags: { ...flags, serverName: '--consul-tls-server-name' },
    ...(serverName && { serverName }),
  });
  try {
    if (consulCert !== '') tls.context();
  } catch (error) {
    throw new UsageError(`--consul-cert and --consul-key: expected a certificate and its key: ${messageOf(error)}`);
  }
  return tls;
}

/** Throws a UsageError. */
export function consulAccess(values: ConsulValues): ConsulAccess {
  const token = (): string | undefined => readTokenFile('--consul-token-file', values.consulTokenFile);
  const url = consulUrl(values.consulAddr, '--consul-addr');
  token();
  return { url, tls: consulTls(values), token };
}

/** Undefined if the path is empty. Throws a UsageError. */
export function readTokenFile(flag: string, path: string): string | undefined {
  const secret = readAnyTokenFile(flag, path);
  if (secret === hiddenSecret) throw new UsageError(`${flag} ${path}: ${hiddenSecretText}`);
  return secret;
}

/** The same for a process that can work without a valid token. */
export function readAnyTokenFile(flag: string, path: string): string | undefined {
  return path === '' ? undefined : fromFile(flag, path, readToken);
}

function readToken(path: string): string {
  const secret = readSecretLine(path).trim();
  if (!/^[!-~]+$/.test(secret)) throw new Error('its first line must be the secret of a token, and nothing else');
  return secret;
}

function fromFile(flag: string, path: string, read: (path: string) => string): string {
  try {
    return read(path);
  } catch (error) {
    throw new UsageError(`${flag} ${path}: ${messageOf(error)}`);
  }
}
