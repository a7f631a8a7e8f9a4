// The limits of the agent, for host-limits.test.ts.

import type { Context } from 'koa';
import { readPaths } from '../../access/acl/command-reads.ts';
import { HostAcls } from '../../access/acl/host-acls.ts';
import { fetchKeys } from '../../access/login/fetch-keys.ts';
import { AclStore } from '../../agent/acl/acl-store.ts';
import { Logins } from '../../agent/acl/logins.ts';
import { addCommandRoutes, type CommandRoutesOptions } from '../../agent/api/command-routes.ts';
import { ConsulUpstream } from '../../agent/forward/consul-upstream.ts';
import { ConsulKv } from '../../agent/kv/consul-kv.ts';
import { addMonitorRoute } from '../../agent/monitoring/monitor-route.ts';
import { admitsQuery, queriesInUse } from '../../agent/queries/query-limit.ts';
import { ChangeQueue } from '../../agent/requests/change-queue.ts';
import { LongPolls } from '../../agent/requests/long-polls.ts';
import { askerOf } from '../../agent/requests/request-holder.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import { silentLogger } from '../../common/log.ts';
import { LogFeed } from '../../common/log-feed.ts';
import { realDisk } from '../../common/runtime/disk/real-disk.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { publicTls } from '../../common/tls/client-tls.ts';
import { QueryTable } from '../../registry/catalog/query-table.ts';
import { aclKey } from '../../registry/records/access/acl-records.ts';
import { nodeSessionsPrefix, type SessionSettings, sessionRecords } from '../../registry/records/kv/kv-records.ts';
import { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import { formatQuery, readPreparedQuery } from '../../registry/records/routing/prepared-query.ts';
import { ecKey, pemOf, sign } from '../access/login/issuer.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { registryDefaults } from '../harness/registry-defaults.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { never, type SharedLimit, served, silentServer, type Who } from './shared-limit.ts';

/** That of a program on loopback. */
export function holderFor(path: string, headers: Record<string, string> = {}): Holder {
  return askerOf({ path, state: {}, req: { headers, socket: { remoteAddress: '127.0.0.1' } } } as Context);
}

const holders = { first: holderFor('/v1/kv/app/config'), second: holderFor('/v1/kv/app/lock') };

function environment(limitList: LimitList) {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  return { clock, etcd, limitList, log: silentLogger, node: 'a', random: seededRandom(1), service: etcd.service };
}

/** The method `ci` binds every JWT to the service `build`. */
function loginsWith(limitList: LimitList, config: object) {
  const parts = { ...environment(limitList), datacenter: 'dc1' };
  const reporter = { role: 'agent', node: 'a' };
  const acls = new HostAcls({ ...parts, disk: realDisk, reporter, dataDir: '', readDefaults: () => ({}) });
  for (const [list, fields] of [
    ['methods', { name: 'ci', displayName: '', locality: '', tokenLifeMs: 0, config }],
    ['bindings', { method: 'ci', selector: '', bindType: 'service', bindName: 'build' }],
  ] as const) {
    const row = { key: aclKey(list, 'ci'), value: JSON.stringify({ id: 'ci', description: '', ...fields }) };
    acls.rules.table.apply(row.key, { ...row, createRevision: 1, modRevision: 1 });
  }
  const store = new AclStore({ ...parts, rules: acls.rules });
  const logins = new Logins({ ...parts, acls, store, fetchKeys, problems: new ProblemList(undefined) });
  const iat = Math.floor(parts.clock.wallMs() / 1000);
  const jwts = { first: sign(key, { iat, sub: 'first' }), second: sign(key, { iat, sub: 'second' }) };
  const ask = async (who: Who) => logins.logIn({ AuthMethod: 'ci', BearerToken: await jwts[who] }, '', ['']);
  return { acls, ask };
}

const key = ecKey();

export const agentLimits: readonly SharedLimit[] = [
  {
    name: 'waits',
    max: 5_000,
    refusal: /5000 requests are already waiting for changes/,
    holder: /^address 127.0.0.1, key app\/, name #\w{4}$/,
    start(_, limitList) {
      const polls = new LongPolls(new SimulatedClock(), seededRandom(1));
      limitList.add(polls.limit);
      const poll = { key: '', waitMs: 60_000, isKnown: () => true };
      return {
        ask: (who) => polls.wait({ ...poll, holder: () => holders[who], signal: new AbortController().signal }),
      };
    },
  },
  {
    name: 'sessions',
    max: 10_000,
    refusal: /the node a has 10000 sessions, the maximum/,
    holder: /^address 127.0.0.1, without a TTL, name first-job-$/,
    start(t, limitList) {
      const { clock, etcd, ...parts } = environment(limitList);
      let count = 0;
      const settings = (who: Who): SessionSettings => ({
        name: `${who}-job-${count++}`,
        node: 'a',
        ttlMs: 0,
        behavior: 'release',
        delayMs: 0,
        nodeChecks: [],
        serviceChecks: [],
        client: ['address 127.0.0.1'],
      });
      const leak = (_: unknown, id: number) =>
        [nodeSessionsPrefix('a') + id, String(sessionRecords.format(settings('first')))] as const;
      const leaked = Array.from({ length: 10_000 }, leak);
      while (leaked.length > 0) etcd.putAll(leaked.splice(0, 128));
      const nodes = { of: never, failedAt: never, confirm: never, follow: () => () => {} } as never;
      const kv = new ConsulKv({ ...parts, clock, nodes, checks: () => new Map() });
      t.teardown(() => kv.close());
      return {
        fill: () => clock.runFor(100),
        ask: (who) => clock.outcome(kv.sessions.create(settings(who))).then(() => clock.runFor(100)),
      };
    },
  },
  {
    name: 'logins',
    max: 10_000,
    refusal: /this host already has 10000 tokens from logins/,
    holder: /^method ci, service build, subject #\w{4}$/,
    start(_, limitList) {
      const { acls, ask } = loginsWith(limitList, { JWTValidationPubKeys: pemOf(key) });
      const fill = async (): Promise<void> => {
        await ask('first');
        const [token] = acls.logins.all();
        for (let id = 1; id < 10_000; id++) await acls.logins.add({ ...token!, id: String(id), digest: String(id) });
      };
      return { ask, fill };
    },
  },
  {
    name: 'running logins',
    max: 1_024,
    refusal: /1024 logins with this method are already waiting/,
    holder: /^method ci, JWT #\w{4}$/,
    start: async (t, limitList) => loginsWith(limitList, { JWKSURL: await silentServer(t) }),
  },
  {
    name: 'changes of events',
    max: 1_000,
    refusal: /1000 changes of events are already waiting/,
    holder: /^address 127.0.0.1/,
    start(_, limitList) {
      const queue = new ChangeQueue('events', limitList);
      return { ask: (who) => queue.run(holders[who], never) };
    },
  },
  {
    name: 'prepared queries',
    max: 5_000,
    refusal: /false/,
    holder: /^service first$/,
    start(_, limitList) {
      const table = new QueryTable('');
      limitList.add(queriesInUse(() => table));
      const ask = async (Service: Who): Promise<boolean> => {
        const query = JsonFields.read({ Name: `q${table.size}`, Service: { Service } }, readPreparedQuery);
        if (!admitsQuery(table, query)) return false;
        return !table.put(String(table.size), formatQuery(query), { createRevision: 1, modRevision: 1 });
      };
      return { ask };
    },
  },
  {
    name: 'log readers',
    max: 16,
    refusal: /^429 16 clients are already reading the log/,
    holder: /^address 127.0.0.1, program first$/,
    async start(t, limitList) {
      const ask = await served(t, (routes) => addMonitorRoute(routes, new LogFeed(), 'a', limitList));
      return { ask: (who) => ask(who, '/v1/agent/monitor') };
    },
  },
  {
    name: 'reads for commands',
    max: 64,
    refusal: /^429 this agent already reads the registry for 64 requests/,
    holder: /^address 127.0.0.1, program first$/,
    async start(t, limitList) {
      const options = { ...environment(limitList), values: registryDefaults, virtualAddresses: never };
      const ask = await served(t, (routes) => addCommandRoutes(routes, options as unknown as CommandRoutesOptions));
      return { ask: (who) => ask(who, readPaths.virtual) };
    },
  },
  {
    name: 'forwarded requests',
    max: 256,
    refusal: /256 requests are already waiting for Consul/,
    holder: /^address 127.0.0.1, key app\//,
    async start(t, limitList) {
      const clients = new AbortController();
      const url = new URL(await silentServer(t));
      t.teardown(() => clients.abort());
      const upstream = new ConsulUpstream({ ...environment(limitList), url, tls: publicTls });
      const request = { method: 'GET', target: '/', headers: {}, body: Buffer.alloc(0), signal: clients.signal };
      return { ask: (who) => upstream.send({ ...request, kind: 'other', holder: holders[who] }) };
    },
  },
];
