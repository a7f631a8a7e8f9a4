// The ordinary settings that the options of joining-options.ts stand for. server/join does the work.

import { isIP } from 'node:net';
import { checkJoinValues } from '../../access/trust/join-options.ts';
import type { ClientFiles } from '../../access/trust/machine-files.ts';
import { formatHostPort, parseHostPort } from '../../common/config/host-port.ts';
import { isUnspecified } from '../../common/host/find-address.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { parseAddress } from '../../registry/records/instances/instance-value.ts';
import type { ServerValues } from './server-options.ts';

export function wantsToJoin({ init, join, joinFile }: ServerValues): boolean {
  return init || join !== '' || joinFile !== '';
}

/** Throws a UsageError. */
export function checkJoining(values: ServerValues): void {
  const { address, init, initDir, join, joinFile, proxy } = values;
  checkJoinValues(values);
  if (init && (join !== '' || joinFile !== '')) {
    throw new UsageError('--init, --join: only the first core node has --init, and all others have --join');
  }
  if (proxy !== 'off') throw new UsageError('--proxy: a node with --init or --join is a member');
  if (initDir !== '' && !init) throw new UsageError('--init-dir: needs --init');
  if (values.fromBackup !== '' && !init) throw new UsageError('--from-backup: needs --init');
  if (values.replaceCa && !init) throw new UsageError('--replace-ca: needs --init');
  const parsed = address === '' ? undefined : parseAddress(address);
  if (parsed !== undefined && 'problem' in parsed) throw new UsageError(`--address: ${parsed.problem}`);
  if (isUnspecified(address)) throw new UsageError('--address: must be one at which others reach this node');
  if (values.coreNodes !== undefined && initDir === '') throw new UsageError('--core-nodes: needs --init-dir');
  const hosts = (values.coreNodes ?? []).map((text) => parseHostPort(text)?.host ?? text);
  for (const host of hosts) checkHost('--core-nodes', host);
  for (const name of values.certNames ?? []) checkHost('--cert-names', name);
}

function checkHost(flag: string, host: string): void {
  const parsed = parseAddress(host);
  if ('problem' in parsed) throw new UsageError(`${flag}: "${host}" ${parsed.problem}`);
}

/** `host:port` of the client ports in --core-nodes. */
export function coreNodesOf({ coreNodes = [] }: ServerValues): string[] {
  return coreNodes.map((text) => formatHostPort(parseHostPort(text) ?? { host: text, port: 2379 }));
}

type UrlValues = Required<{
  readonly [Name in
    | 'listenClientUrls'
    | 'advertiseClientUrls'
    | 'listenPeerUrls'
    | 'initialAdvertisePeerUrls']: readonly string[];
}>;

/** The hosts that the URL settings name, those for others first. */
export function hostsOfUrls(values: ServerValues): string[] {
  const { advertiseClientUrls, initialAdvertisePeerUrls, listenClientUrls, listenPeerUrls, listenMetricsUrls } = values;
  const urls = [advertiseClientUrls, initialAdvertisePeerUrls, listenClientUrls, listenPeerUrls, listenMetricsUrls];
  const hosts = urls.flatMap((list = []) =>
    list.map((url) => /^https?:\/\/\[?([^\]]*)\]?:\d+\/?$/i.exec(url)?.[1] ?? ''),
  );
  return [...new Set(hosts.filter((host) => host !== '' && !isUnspecified(host)))];
}

/** The URL settings that are not given follow from the address, or from the given one of their pair. */
export function urlsAt(address: string, values: ServerValues): UrlValues {
  const url = (host: string, port: number): string => `https://${formatHostPort({ host, port })}`;
  const listened = isIP(address) !== 0 || address === 'localhost' ? address : '0.0.0.0';
  const anyAddress = /\/\/(?:0\.0\.0\.0|\[::\])?(?=:\d)/;
  const own = `//${formatHostPort({ host: address, port: 0 }).slice(0, -':0'.length)}`;
  const advertised = (listening: readonly string[]): string[] => listening.map((each) => each.replace(anyAddress, own));
  const listenClientUrls = values.listenClientUrls ?? [url(listened, 2379)];
  const listenPeerUrls = values.listenPeerUrls ?? [url(listened, 2380)];
  return {
    listenClientUrls,
    listenPeerUrls,
    advertiseClientUrls: values.advertiseClientUrls ?? advertised(listenClientUrls),
    initialAdvertisePeerUrls: values.initialAdvertisePeerUrls ?? advertised(listenPeerUrls),
  };
}

/** The TLS settings of a node that has joined. `clientsCa` may have more CAs than the cluster's own. */
export function withOwnCertificates(values: ServerValues, own: ClientFiles, clientsCa: string): ServerValues {
  return {
    ...values,
    certFile: own.cert,
    keyFile: own.key,
    trustedCaFile: clientsCa,
    clientCertAuth: true,
    autoTls: false,
    peerCertFile: own.cert,
    peerKeyFile: own.key,
    peerTrustedCaFile: own.cacert,
    peerClientCertAuth: true,
    peerClientCertFile: '',
    peerClientKeyFile: '',
    peerAutoTls: false,
    // Only core nodes get a certificate that opens the port for members, and each of them could
    // sign one for any address.
    peerSkipClientSanVerification: true,
    single: 'yes',
  };
}
