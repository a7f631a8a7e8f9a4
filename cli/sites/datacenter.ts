// `datacenter add`, `list`, `remove` and `rename`: the datacenters that the hosts of this cluster know.

import { addLink } from '../../access/join/add-link.ts';
import { JoinStore } from '../../access/join/join-store.ts';
import { readJoinToken } from '../../access/trust/join-options.ts';
import type { JoinToken } from '../../access/trust/join-token.ts';
import { silentLogger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
} from '../../common/wire/api/generated/messages.ts';
import { authorityRecord } from '../../registry/records/access/join-records.ts';
import { defaultDatacenter, labelProblem } from '../../registry/records/names/dns-label.ts';
import {
  type DatacenterRecord,
  datacenterLimits,
  datacenterNamesRecord,
  datacenterProblem,
  datacenterRecords,
  ownDatacenterRecord,
  parseRemoteUrls,
} from '../../registry/records/routing/datacenter-record.ts';
import { storeOf } from '../cluster-call.ts';
import { failure, ifAllowed, orExit } from '../exit-error.ts';
import { inRemote, linkProblem, readClusterId } from '../reads/remote-session.ts';
import { anyAgent, ownDatacenter, readRouting } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, listFlag, noOptions, textFlag } from '../verb.ts';

const markTtlSeconds = 10;
/** That of every single member with the default peer URL and token. */
const defaultClusterId = 'cdf818194e3a8c32';

export const datacenterAdd = defineVerb({
  name: 'datacenter add',
  usage: 'NAME (--join TOKEN | --urls URL,…) [flags]',
  summary: 'tells all hosts of this cluster where another datacenter is',
  details:
    'With --join, the link renews itself, and follows the core nodes there unless --urls is given too. Without it, each\n' +
    'host needs a file with its credentials, and you run the command again if the URLs change, or after a restore there.',
  options: {
    join: textFlag('', 'TOKEN', 'a token of "rollcall join-token create --reader" in that datacenter'),
    'join-file': textFlag('', 'FILE', 'file that begins with the token of --join'),
    urls: listFlag('URL,…', 'client URLs of its core nodes, or of proxies in front of them'),
    'lan-addresses': flag('use the own addresses of its instances, although they have WAN addresses'),
  },
  async run({ args, given, values, session }) {
    const name = nameOf(args, 'add');
    const problem = datacenterProblem(name);
    if (problem !== undefined) throw usageError(problem);
    const token = readJoinToken(values, { hasJoined: false });
    if (values.urls.length === 0 && token === undefined)
      throw usageError('datacenter add needs --urls, such as https://core.dc2.example:2379, or --join with a token');
    const urls = values.urls.length === 0 ? { value: [] } : parseRemoteUrls(values.urls);
    if ('problem' in urls) throw usageError(`--urls: ${urls.problem}`);
    const { datacenters } = (await readRouting(session)).table;
    const own = await ownDatacenter(session);
    if (name === own) throw failure(`${name} is the name of this datacenter (--datacenter)`);
    if (!datacenters.has(name) && datacenters.size >= datacenterLimits.count) {
      throw failure(`a cluster can know ${datacenterLimits.count} other datacenters`);
    }
    const before = datacenters.get(name);
    const lanAddresses = given.has('lan-addresses') ? values.lanAddresses : (before?.lanAddresses ?? false);
    const unknown = { name, urls: urls.value, clusterId: '', lanAddresses };
    if (token !== undefined) {
      const linked = await link(session, { datacenter: unknown, own: own ?? defaultDatacenter, token });
      await publishNames(session);
      session.out.write(
        `${before === undefined ? 'added' : 'changed'} ${name} at ${linked.urls.join(',')}, cluster ${linked.clusterId}\n`,
        { name, urls: linked.urls },
      );
      return 0;
    }
    if (before?.link !== undefined)
      throw failure(`${name} is linked: give --join again, or remove the datacenter first`);
    const clusterId = (await identify(session, unknown)) ?? before?.clusterId ?? '';
    await datacenterRecords.put(storeOf(session), name, { ...unknown, clusterId });
    await publishNames(session);
    const taken = [...datacenters.values()].flatMap((other) => (other.name === name ? [] : other.clusterId));
    if (clusterId !== '' && [defaultClusterId, session.client.clusterId?.toString(16), ...taken].includes(clusterId)) {
      session.out.complain(
        `Warning: other clusters have the id ${clusterId} too, so hosts cannot tell ${name} from them; ` +
          'found each cluster with its own --initial-cluster-token',
      );
    }
    const cluster = clusterId === '' ? '' : `, cluster ${clusterId}`;
    session.out.write(`${before === undefined ? 'added' : 'changed'} ${name} at ${urls.value.join(',')}${cluster}\n`, {
      name,
      urls: urls.value,
    });
    return 0;
  },
});

export const datacenterList = defineVerb({
  name: 'datacenter list',
  usage: '[flags]',
  summary: 'lists the other datacenters, and whether this host can read them',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw usageError('datacenter list takes no arguments');
    const { table, unreadable } = await readRouting(session);
    const listed = await Promise.all(
      [...table.datacenters.values()].map(async (record) => ({
        ...record,
        // It has a secret.
        link: record.link && true,
        problem: await linkProblem(session, record),
      })),
    );
    printService(session, {
      header: ['DATACENTER', 'URLS', 'CLUSTER', 'FROM THIS HOST'],
      rows: listed.map(({ name, urls, clusterId, problem }) => [
        name,
        urls.join(','),
        clusterId || '-',
        problem ?? 'ok',
      ]),
      json: listed,
    });
    for (const { key, problem } of unreadable) {
      if (key.startsWith(datacenterRecords.prefix)) session.out.complain(`unreadable: ${key}: ${problem}`);
    }
    return 0;
  },
});

export const datacenterRemove = defineVerb({
  name: 'datacenter remove',
  usage: 'NAME',
  summary: 'makes all hosts of this cluster forget another datacenter',
  options: noOptions,
  async run({ args, session }) {
    const lower = nameOf(args, 'remove');
    const { table, unreadable } = await readRouting(session);
    const { policies } = table;
    const name = unreadable.some(({ key }) => key === datacenterRecords.prefix + args[0]) ? args[0]! : lower;
    if (!(await datacenterRecords.delete(storeOf(session), name)))
      throw failure(`there is no datacenter "${name}"; see "rollcall datacenter list"`);
    await publishNames(session);
    session.out.write(`removed ${name}\n`, { name });
    if (table.datacenters.get(name)?.link !== undefined) session.out.complain(`Warning: ${linkStays(name)}`);
    const users = [...policies].flatMap(([service, policy]) => (policy?.failover.includes(name) ? [service] : []));
    if (users.length > 0) session.out.complain(`Warning: these policies now skip ${name}: ${users.join(', ')}`);
    return 0;
  },
});

export const datacenterRename = defineVerb({
  name: 'datacenter rename',
  usage: 'NAME',
  summary: "changes the name of this cluster's own datacenter",
  details: 'Running hosts keep the old name. From now on, a host starts only with --datacenter NAME.',
  options: noOptions,
  async run({ args, session }) {
    const name = nameOf(args, 'rename');
    const problem = labelProblem('datacenter', name);
    if (problem !== undefined) throw usageError(problem);
    if ((await readRouting(session)).table.datacenters.has(name))
      throw failure(`${name} is the name of another datacenter; see "rollcall datacenter list"`);
    await ownDatacenterRecord.put(storeOf(session), '', name);
    session.out.write(`this datacenter is ${name}; restart each host with ROLLCALL_DATACENTER=${name}\n`, { name });
    return 0;
  },
});

/** A deployer's policy is checked against these names, because the records have secrets. */
async function publishNames(session: Session): Promise<void> {
  const names = [...(await readRouting(session)).table.datacenters.keys()];
  await ifAllowed(datacenterNamesRecord.put(storeOf(session), '', names.join()));
}

function nameOf([name, ...more]: readonly string[], verb: string): string {
  if (!name || more.length > 0) throw usageError(`datacenter ${verb} needs one argument, the name of the datacenter`);
  return name.toLowerCase();
}

function linkStays(name: string): string {
  return `${name} keeps the link until you revoke its token there, with "rollcall join-token revoke"`;
}

async function link(
  session: Session,
  { datacenter, own, token }: { datacenter: DatacenterRecord; own: string; token: JoinToken },
): Promise<DatacenterRecord> {
  if (token.isReader !== true)
    throw usageError('--join: a datacenter needs a token of "rollcall join-token create --reader"');
  if (datacenter.urls.some((url) => !url.startsWith('https:'))) throw usageError('--urls: a link needs https');
  const store = new JoinStore(session.client, () => session.call());
  const cluster = (await orExit(store.read([authorityRecord.key()]))).authority?.cluster;
  if (cluster === undefined)
    throw failure(
      '--join: only a cluster that was started with --init can renew a link; see docs/reference/datacenters.md',
    );
  if (cluster === token.cluster) throw failure('--join: the token is of this cluster, not of another one');
  const environment = { clock: session.clock, random: session.random, log: silentLogger, exchange: session.exchange };
  const check = async (record: DatacenterRecord): Promise<void> => void (await identify(session, record));
  return orExit(addLink(store, { datacenter, own: { cluster, datacenter: own }, token, check }, environment));
}

/**
 * The id of the cluster at the URLs. Undefined if it cannot be read: an operator's machine may lack
 * the way or the right that the hosts have. Throws if it is the wrong cluster.
 */
async function identify(session: Session, record: DatacenterRecord): Promise<string | undefined> {
  const { name, urls } = record;
  const found = await inRemote(session, record, async (remote) => ({
    clusterId: await readClusterId(remote),
    calledThere: (await anyAgent(remote))?.datacenter ?? name,
    isOwn: await isSameCluster(session, remote),
  })).catch((error: unknown) => {
    session.out.complain(`Warning: cannot read ${name} from here, so its cluster is not checked: ${messageOf(error)}`);
    return undefined;
  });
  if (found?.isOwn) throw failure(`${urls.join(',')} leads to this cluster, not to another one`);
  if (found === undefined || found.calledThere === name) return found?.clusterId;
  throw failure(`${urls.join(',')} leads to a cluster whose hosts call it ${found.calledThere}, not ${name}`);
}

/** Clusters that were started with the same peer URLs have the same id, but not the same leases. */
async function isSameCluster(session: Session, remote: Session): Promise<boolean> {
  if (remote.client.clusterId !== session.client.clusterId) return false;
  const { call, client, random } = session;
  const id = (random.bits64() >> 1n) | 1n;
  await client.leaseGrant(LeaseGrantRequest.create({ id, ttl: markTtlSeconds }), call());
  const { ttl } = await remote.client.leaseTimeToLive(LeaseTimeToLiveRequest.create({ id }), remote.call());
  await client.leaseRevoke(LeaseRevokeRequest.create({ id }), call());
  return ttl > 0;
}
