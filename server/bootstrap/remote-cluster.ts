// Reads what running members report about their cluster on the peer port: GET /members, with the
// cluster id in a header (etcd server/etcdserver/cluster_util.go), and GET /version. peer-port.ts
// answers both.

import { messageOf } from '../../common/runtime/error-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { StartError } from '../../common/runtime/role.ts';
import { endpointsPath } from '../peer/peer-socket.ts';
import { peerTarget } from '../peer/peer-target.ts';
import { type BootstrapEnvironment, refuseWhenGivenUp } from './environment.ts';
import type { HttpAnswer } from './http-exchange.ts';
import { formatMember, type PlannedMember } from './planned-members.ts';

export interface RemoteMember extends PlannedMember {
  /** Known once the member has run; empty before that. */
  readonly clientUrls: readonly string[];
}

export interface RemoteCluster {
  readonly clusterId: bigint;
  /** Lowest id first. */
  readonly members: readonly RemoteMember[];
}

const clusterIdHeader = 'X-Etcd-Cluster-ID';
/** Limit for connecting and one request, as in etcd. */
const fetchMs = 10_000;
/** As in etcd: whether a founder has run before must be known quickly. */
const bootstrappedMs = 1_000;
const versionMs = 7_000;

/** Asks one URL after another. Rejects with a StartError if none responds. */
export async function fetchRemoteCluster(
  peerUrls: readonly string[],
  environment: BootstrapEnvironment,
): Promise<RemoteCluster> {
  for (const url of [...peerUrls].sort()) {
    refuseWhenGivenUp(environment);
    try {
      const cluster = await fetchMembers(url, environment, fetchMs);
      if (cluster.members.length === 0) {
        throw new StartError('failed to get raft cluster member(s) from the given URLs');
      }
      return cluster;
    } catch (error) {
      if (error instanceof StartError) throw error;
      environment.log.warn('failed to get the member list from a peer', { url, error: messageOf(error) });
    }
  }
  throw new StartError('could not retrieve cluster information from the given URLs');
}

/**
 * Whether any peer lists `id` as a member that has run. Peers that do not respond within a second
 * are ignored.
 */
export async function isBootstrapped(
  id: bigint,
  peerUrls: readonly string[],
  environment: BootstrapEnvironment,
): Promise<boolean> {
  const answers = await Promise.allSettled(peerUrls.map((url) => fetchMembers(url, environment, bootstrappedMs)));
  return answers.some(
    (answer) =>
      answer.status === 'fulfilled' &&
      answer.value.members.some((member) => member.id === id && member.clientUrls.length > 0),
  );
}

/**
 * Refuses a cluster that does not use our peer protocol, such as a cluster of etcd members. Members
 * that do not respond are ignored: they may be down while another one joins.
 */
export async function refuseIncompatible(
  peerUrls: readonly string[],
  environment: BootstrapEnvironment,
): Promise<void> {
  const answers = await Promise.allSettled(peerUrls.map((url) => fetchVersion(url, environment)));
  let compatible = 0;
  answers.forEach((answer, i) => {
    if (answer.status === 'rejected') {
      environment.log.warn('failed to get the version of a peer', {
        url: peerUrls[i]!,
        error: messageOf(answer.reason),
      });
      return;
    }
    if (!answer.value.isRollcall) {
      throw new StartError(
        `incompatible with current running cluster: ${peerUrls[i]} is etcd ${answer.value.etcdserver}, ` +
          'which has a different peer protocol; copy its keys to a new cluster instead',
      );
    }
    compatible++;
  });
  if (compatible === 0)
    throw new StartError('incompatible with current running cluster: no member reports its version');
}

/** Asks a single member. Rejects with an Error that says why there is no list. */
export async function fetchMembers(
  url: string,
  environment: BootstrapEnvironment,
  timeoutMs: number,
): Promise<RemoteCluster> {
  return clusterIn(await ask(url, '/members', environment, timeoutMs));
}

/**
 * The same for a node that does not join, and may have a client's certificate. The ids and names
 * of the members may be missing.
 */
export async function fetchEndpoints(
  url: string,
  environment: BootstrapEnvironment,
  timeoutMs: number,
): Promise<RemoteCluster> {
  const answer = await ask(url, '/members', environment, timeoutMs);
  return clusterIn(answer.status === 403 ? await ask(url, endpointsPath, environment, timeoutMs) : answer);
}

function ask(
  url: string,
  path: string,
  { http, signal }: BootstrapEnvironment,
  timeoutMs: number,
): Promise<HttpAnswer> {
  return http({ method: 'GET', ...peerTarget(url, path), timeoutMs }, signal);
}

function clusterIn(answer: HttpAnswer): RemoteCluster {
  if (answer.status === 403) throw new Error(answer.body.trim().slice(0, 200));
  const header = answer.headers.get(clusterIdHeader.toLowerCase()) ?? '';
  const members = decodeMembers(answer.body);
  if (!/^[0-9a-f]{1,16}$/i.test(header)) throw new Error(`failed to parse cluster ID "${header}"`);
  return { clusterId: BigInt(`0x${header}`), members };
}

async function fetchVersion(
  url: string,
  { http, signal }: BootstrapEnvironment,
): Promise<{ readonly etcdserver: string; readonly isRollcall: boolean }> {
  const answer = await http({ method: 'GET', ...peerTarget(url, '/version'), timeoutMs: versionMs }, signal);
  const { etcdserver, rollcall } = objectIn(answer.body) ?? {};
  if (typeof etcdserver !== 'string') throw new Error(`${url}/version does not report "etcdserver"`);
  return { etcdserver, isRollcall: typeof rollcall === 'string' };
}

/** Throws an Error unless the body is a list of members. */
export function decodeMembers(body: string): readonly RemoteMember[] {
  // JSON.parse would round the ids. Quotes inside strings are escaped, so this matches only
  // property names.
  const rows: unknown = JSON.parse(body.replace(/"id"(\s*):(\s*)(\d+)/g, '"id"$1:$2"$3"'));
  if (!Array.isArray(rows)) throw new Error('the answer is not a list of members');
  return rows.map(decodeMember).sort((a, b) => (a.id < b.id ? -1 : 1));
}

function decodeMember(row: unknown): RemoteMember {
  const member = isMapping(row) ? row : {};
  const { id, name, isLearner } = member;
  if (typeof id !== 'string' || !/^\d{1,20}$/.test(id)) throw new Error('a member of the list has no id');
  return {
    id: BigInt(id),
    name: typeof name === 'string' ? name : '',
    isLearner: isLearner === true,
    peerUrls: stringsOf(member.peerURLs, 'peerURLs'),
    clientUrls: stringsOf(member.clientURLs ?? [], 'clientURLs'),
  };
}

function stringsOf(value: unknown, what: string): readonly string[] {
  if (!Array.isArray(value) || !value.every((item) => typeof item === 'string')) {
    throw new Error(`${what} of a member is not a list of URLs`);
  }
  return value;
}

/** Formatted as Go prints etcd's cluster, for error messages that include it. */
export function formatCluster({ clusterId, members }: RemoteCluster): string {
  const list = members.map((member) => formatMember(member, member.clientUrls)).join(' ');
  return `{ClusterID:${clusterId.toString(16)} Members:[${list}] RemovedMemberIDs:[]}`;
}
