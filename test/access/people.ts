// Secured clusters with a host under ACLs, and the ways in which people reach them.

import { request as plainRequest } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { sessionHeader } from '../../dashboard/messages.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, Machine } from '../harness/joined-cluster.ts';
import { send } from '../harness/real-consul.ts';
import { memoryDirectory, type Scope } from '../harness/rollcall.ts';

export const idOf = (key: string) => Buffer.from(key).toString('base64url');

export type Visitor = (path: string, method?: string, body?: string) => Promise<{ status: number; text: string }>;

/** Of the dashboard's stream, it reads up to the first update with data. Of the monitor, it reads the head. */
export function visitor(base: string, options: object = {}): Visitor {
  return (path, method = 'GET', body = undefined) =>
    new Promise((resolve, reject) => {
      const asked = (base.startsWith('https') ? request : plainRequest)(
        base + path,
        { ...options, method },
        (answer) => {
          let text = '';
          const end = () => resolve({ status: answer.statusCode!, text });
          answer.setEncoding('utf8').on('close', end).on('error', end);
          answer.on('data', (part) => {
            text += part;
            if (/"freshness":"(live|stale)".*\n\n/.test(text)) answer.destroy();
          });
          if (/monitor|metrics\/stream/.test(path)) answer.destroy();
        },
      );
      asked.on('error', reject).end(body);
    });
}

export function peopleOf(core: Machine) {
  const visit = (options: object = {}) =>
    visitor(`https://${core.endpoint}`, { ca: core.file('tls/ca.pem'), ...options });
  const signIn = async (proof: object) => {
    const { status, text } = await visit()('/ui/session', 'POST', JSON.stringify(proof));
    if (status !== 200) throw new Error(text);
    return visit({ headers: { [sessionHeader]: JSON.parse(text).session } });
  };
  return {
    visit,
    /** `command` prints the link. */
    byLink: async (...command: string[]) => signIn({ link: (await core.run(...command)).trim().split('/').at(-1) }),
    async byPassword(name: string, ...roles: string[]) {
      await core.run('user', 'add', `${name}:password`);
      await core.run('access', 'grant', name, ...roles);
      return signIn({ name, password: 'password' });
    },
    runAs: (name: string, ...argv: string[]) =>
      runToEnd([
        ...[`--endpoints=https://${core.endpoint}`, `--cacert=${join(core.directory, 'tls/ca.pem')}`],
        ...[`--user=${name}:password`, '--command-timeout=30s', '--dial-timeout=20s', ...argv],
      ]),
  };
}

export async function startHost(t: Scope, core: Machine, node: string, ...flags: string[]) {
  const [api, dns] = await freePorts(2);
  const ports = [`--http-addr=127.0.0.1:${api}`, `--dns-listen=127.0.0.1:${dns}`, '--proxy=false'];
  const args = ['host', `--node=${node}`, '--advertise=127.0.0.1', '--domain=consul', ...ports, ...flags];
  const machine = new Machine(t, memoryDirectory(t), `127.0.0.1:${api}`, args);
  await machine.start(await core.token('--kv', '--acl', '--queries'));
  const url = `http://${machine.endpoint}`;
  return {
    machine,
    url,
    dns: dnsClient(dns!),
    visit: (token: string) => visitor(url, { headers: { 'x-consul-token': token } }),
  };
}

/** dc1 has the host `a`, and a link to dc2. */
export async function linkedSites(t: Scope) {
  const [[core], [other]] = await Promise.all([foundCluster(t, 1), foundCluster(t, 1)]);
  await core.run('datacenter', 'add', 'dc2', await other.token('--reader'));
  const root = (await core.run('acl', 'bootstrap')).trim();
  await core.run('acl', 'enable', '--force');
  const host = await startHost(t, core, 'a');
  const put = async (path: string, body: unknown, method = 'PUT') => {
    const { json, status, text } = await send(`${host.url}/v1/${path}`, { method, body, token: root });
    if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
    return json as Record<string, string>;
  };
  return { core, other, root, host, put };
}

export function putInstance(core: Machine, service: string, node: string, more: object = {}) {
  const value = JSON.stringify({ id: `${service}-on-${node}`, node, address: '127.0.0.1', port: 80, ...more });
  return core.run('put', `/rollcall/services/${service}/${service}-on-${node}`, value);
}
