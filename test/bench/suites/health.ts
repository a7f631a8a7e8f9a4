// The agent's `health/service` beside a Consul server, as load balancers and libraries poll it: many
// services, several kinds of query and client, and instances that change meanwhile.

import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { changeInBackground } from '../background-changes.ts';
import { each } from '../filling.ts';
import { scattered } from '../numbered.ts';
import { consul, limit, missingOf } from '../products.ts';
import { PutClient } from '../put-client.ts';
import { startCore, startRole } from '../roles.ts';
import { type Run, recordRate, type Suite } from '../suite.ts';
import { libraryHeaders, runVaried } from '../varied-http.ts';
import { startConsul } from './agent.ts';

const services = 100;
const instancesEach = 3;
const nodes = 37;
const connections = 50;
const queries = ['?passing', '?passing=1&stale=', '', '?passing=true&tag=v1', '?dc=dc1&passing=1'];

export { queries as healthQueries, services as healthServices };

/** The average size of the agent's answers, half of which are compressed. */
const answerBytes = 2_400;

export const health: Suite = {
  name: 'health',
  title: `${services} services of ${instancesEach} instances, ${connections} connections`,
  ceiling: false,
  peer: consul,
  limit,
  limitMs: 300_000,
  missing: () => missingOf('consul', 'wrk'),
  async run(run: Run): Promise<void> {
    const { api, agentPid } = await (run.product === consul ? startConsul(run) : startAgent(run));
    const checkChanges = run.product === limit ? undefined : await registerAll(run, api);
    const requests = Array.from({ length: 20 * services }, (_, index) => {
      const variant = Math.floor(index / services);
      const path = `/v1/health/service/web${scattered(index, services)}${queries[(variant + index) % queries.length]}`;
      return { method: 'GET', path, headers: { Host: api, ...libraryHeaders(variant + index) } };
    });
    const load = { url: `http://${api}`, pid: agentPid, requests, connections, responseBytesMin: 1_000 };
    recordRate(run, 'health/service', await runVaried(run, load));
    checkChanges?.();
  },
};

async function startAgent(run: Run): Promise<{ api: string; agentPid: number }> {
  const port = await freePort();
  const api = `127.0.0.1:${port}`;
  if (run.product === limit) return { api, agentPid: await startRole(run, ['http', `${port}`, `${answerBytes}`]) };
  const { endpoints } = await startCore(run);
  const dataDir = `--data-dir=${temporaryDirectory(run.cleanup)}`;
  const agentPid = await startRole(run, ['agent', endpoints, `--http-addr=${api}`, dataDir, '--log-level=warn']);
  await eventually('the agent is registered', async () => (await fetch(`http://${api}/readyz`)).ok);
  return { api, agentPid };
}

/** Registers the instances of other hosts, and then one after another again with another port. */
export async function registerAll({ cleanup }: Run, api: string, token?: string): Promise<() => void> {
  const client = new PutClient(api, 1);
  cleanup.teardown(() => client.close());
  const instances = services * instancesEach;
  const register = (count: number): Promise<void> => {
    const index = count % instances;
    const node = index % nodes;
    const Service = { ID: `i${index}`, Service: `web${index % services}`, Port: 8_000 + count, Tags: ['v1'] };
    const Check = { CheckID: `service:i${index}`, Name: 'HTTP', ServiceID: Service.ID, Status: 'passing' };
    const entry = { Node: `host-${node}`, Address: `10.0.0.${1 + node}`, Service, Check, SkipNodeUpdate: true };
    return client.put(`/v1/catalog/register${token === undefined ? '' : `?token=${token}`}`, JSON.stringify(entry));
  };
  await each(0, instances, 1, register);
  await eventually('the last service is complete', async () => {
    const answer = await fetch(`http://${api}/v1/health/service/web${services - 1}?passing`);
    return ((await answer.json()) as unknown[]).length === instancesEach;
  });
  return changeInBackground(cleanup, (count) => register(instances + count));
}
