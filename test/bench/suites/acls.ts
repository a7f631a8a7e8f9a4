// What ACLs add to a read of `health/service`. Two agents get the same requests in turns, each request with
// another of 10,000 tokens. One agent enforces them, and the other ignores them.

import { randomUUID } from 'node:crypto';
import { modeRow, policyRow, putRows, type Row, tokenRow } from '../../access/acl/records.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { scattered } from '../numbered.ts';
import { residentBytes } from '../processor-time.ts';
import { missingOf } from '../products.ts';
import { startCore, startRole } from '../roles.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { libraryHeaders, runVaried } from '../varied-http.ts';
import { healthQueries, healthServices, registerAll } from './health.ts';

export const acls: Suite = {
  name: 'acls',
  title: 'health/service with and without ACLs, 10,000 tokens',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  limitMs: 600_000,
  missing: () => missingOf('wrk'),
  async run(run: Run): Promise<void> {
    const secrets = Array.from({ length: run.quick ? 200 : 10_000 }, () => randomUUID());
    const serviceOf = (index: number): string => `web${scattered(index, healthServices)}`;
    // Half of the tokens read all services, and the others only their own.
    const rows = secrets.map((secret, index) =>
      tokenRow(
        secret,
        index % 2 === 0
          ? { policies: [serviceOf(index)] }
          : { serviceIdentities: [{ name: `app${index}`, datacenters: [] }] },
      ),
    );
    const policies = Array.from({ length: healthServices }, (_, index) =>
      policyRow(`web${index}`, `read service web${index}`, 'read node *', `write key web${index}/*`),
    );
    const agents = [
      await startAgent(run, [modeRow('off')]),
      await startAgent(run, [...policies, ...rows, modeRow('enforce')]),
    ];
    const costs: number[][] = [[], []];
    for (let turn = 0; turn < (run.quick ? 1 : 5); turn++) {
      for (const [at, { api, pid }] of agents.entries()) {
        const requests = secrets.map((secret, index) => ({
          method: 'GET',
          path: `/v1/health/service/${serviceOf(index)}${healthQueries[(index + Math.floor(index / healthServices)) % healthQueries.length]}`,
          headers: { Host: api, 'X-Consul-Token': secret, ...libraryHeaders(index + Math.floor(index / 2)) },
        }));
        const load = { url: `http://${api}`, pid, requests, connections: 50, responseBytesMin: 1_000 };
        costs[at]!.push((await runVaried(run, load)).microseconds);
      }
    }
    const [without, withAcls] = costs.map(median) as [number, number];
    run.record('processor time of a read without ACLs', units.microseconds, without);
    run.record('processor time of a read with ACLs', units.microseconds, withAcls);
    run.record('with ACLs, as a multiple', { ...units.times, digits: 2 }, withAcls / without);
    const [plainBytes, aclBytes] = agents.map(({ pid }) => residentBytes(pid, 'VmRSS')) as [number, number];
    run.record('more resident with ACLs', units.megabytes, (aclBytes - plainBytes) / 1e6);
  },
};

async function startAgent(run: Run, rows: readonly Row[]): Promise<{ api: string; pid: number }> {
  const { endpoints } = await startCore(run);
  const api = `127.0.0.1:${await freePort()}`;
  const pid = await startRole(run, ['agent', endpoints, `--http-addr=${api}`, '--log-level=warn']);
  await eventually('the agent is registered', async () => (await fetch(`http://${api}/readyz`)).ok);
  const writer = randomUUID();
  await registerAll(run, api, writer);
  const rights = [policyRow('writer', 'write service *', 'write node *'), tokenRow(writer, { policies: ['writer'] })];
  await putRows(endpoints.replace('--endpoints=', ''), [...rights, ...rows]);
  const status = rows.length === 1 ? 200 : 403;
  await eventually('the ACLs', async () => (await fetch(`http://${api}/v1/agent/self`)).status === status);
  return { api, pid };
}
