// Decides what the link to another datacenter asks there, and what this cluster tells its hosts.
// Only core nodes have the key that renews the link. Hosts get a key that follows from it, the delegate. They get
// another one after each removal of a machine, so that this machine cannot read the other datacenter either. Pure.

import { createHash, createPublicKey, X509Certificate } from 'node:crypto';
import { validityOf } from '../../common/tls/validity.ts';
import { expulsionRecord, type LinkRecord, linkRecords } from '../../registry/records/access/join-records.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import {
  type DatacenterRecord,
  datacenterLimits,
  type LinkAccess,
} from '../../registry/records/routing/datacenter-record.ts';
import { digestsIn, keyDigest } from '../trust/authority.ts';
import type { Question } from '../trust/join-client.ts';
import { type HostAnswer, hostAnswerSchema, joinPaths, type ReaderRequest } from '../trust/join-routes.ts';
import type { JoinToken } from '../trust/join-token.ts';
import { endpointsOf, endpointUrl } from '../trust/machine-files.ts';
import { keyOfLink } from '../trust/shared-key.ts';
import type { Change } from './known-records.ts';

function derived(secret: string, purpose: string): string {
  return createHash('sha256').update(`${purpose} ${secret}`).digest('hex').slice(0, 32);
}

/** The same token and cluster give the same link, so the command can be repeated. */
export function newLink(
  token: JoinToken,
  own: { readonly cluster: string; readonly datacenter: string },
  hasOwnUrls: boolean,
): LinkRecord {
  const secret = derived(token.secret, own.cluster);
  const node =
    dnsLabel(own.datacenter, datacenterLimits.nameOctets) + linkSuffix(keyDigest(createPublicKey(keyOfLink(secret))));
  return { node, secret, hasOwnUrls };
}

/** `expulsion` is the revision of `expulsionRecord`, which grows with each removal of a machine. */
export function linkQuestion(
  link: LinkRecord,
  expulsion: number,
  way: { readonly urls: readonly string[]; readonly trust: JoinToken | LinkAccess; readonly keepsFormer?: boolean },
): Question<HostAnswer> {
  const { keepsFormer, trust } = way;
  const delegate = String(
    createPublicKey(keyOfLink(hostsSecret(link, expulsion))).export({ type: 'spki', format: 'pem' }),
  );
  const isToken = 'endpoints' in trust;
  const body: ReaderRequest = {
    node: link.node,
    delegate,
    keepsFormer,
    ...(isToken ? { secret: trust.secret } : { uses: trust.signer }),
  };
  const key = keyOfLink(link.secret);
  return {
    endpoints: endpointsOf(way.urls),
    trust: isToken ? trust : trust.trusted,
    key,
    path: joinPaths.reader,
    answer: hostAnswerSchema,
    body,
  };
}

function hostsSecret({ salt = '', secret }: LinkRecord, expulsion: number): string {
  return derived(secret, `${salt}${expulsion}`);
}

/** Notes who can know the key of the hosts, and replaces that key if one of them is gone. `salt` is random. */
export function linkUpdate(
  name: string,
  link: LinkRecord,
  knownTo: readonly string[],
  salt: string,
): Change | undefined {
  if (link.knownTo?.every((each) => knownTo.includes(each)) !== true) {
    return { writes: { [linkRecords.key(name)]: { ...link, knownTo, salt }, [expulsionRecord.key()]: {} } };
  }
  return link.knownTo.length === knownTo.length
    ? undefined
    : { writes: { [linkRecords.key(name)]: { ...link, knownTo } } };
}

/** The record after this answer; `before` itself if that is still right, because hosts reconnect at each change. */
export function linkedRecord(
  before: DatacenterRecord,
  { link, expulsion, answer, nowMs }: { link: LinkRecord; expulsion: number; answer: HostAnswer; nowMs: number },
): DatacenterRecord {
  const { certificate, clusterId = '', signer, trusted } = answer;
  const members = answer.endpoints.map(endpointUrl).sort().slice(0, datacenterLimits.urls);
  const urls = link.hasOwnUrls || members.length === 0 ? before.urls : members;
  const after = {
    ...before,
    urls,
    clusterId,
    link: { secret: hostsSecret(link, expulsion), certificate, signer, trusted },
  };
  const terms = (record: DatacenterRecord): string =>
    JSON.stringify([
      record.urls,
      record.clusterId,
      record.link?.secret,
      record.link?.signer,
      digestsIn(record.link?.trusted ?? ''),
    ]);
  if (terms(before) !== terms(after)) return after;
  const { startMs, endMs } = validityOf(new X509Certificate(before.link!.certificate));
  return nowMs >= startMs && nowMs < (startMs + endMs) / 2 ? before : after;
}

export function linkSuffix(key: string): string {
  return `-link-${key.slice(0, 12)}`;
}
