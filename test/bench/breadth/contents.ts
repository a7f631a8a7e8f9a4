// What the systems hold at a size, and the steps that put it there.

import { methods } from '../../../common/wire/api/generated/service.ts';
import { rpc } from './etcd-calls.ts';
import { ask, listOf, numberOf, repeated, run, type Step, type Turn, until } from './job.ts';

/** A service has five instances, and a folder 100 keys. `big` is one more service, and `half` of it has a version. */
const usual = { services: 200, instances: 1_000, nodes: 50, big: 100, half: 50, keys: 2_000, folders: 20 };
/** `few` is the number of sessions, of prepared queries, and of tokens. */
const more = { files: 50, few: 20, importedKeys: 500, watchClients: 10 };

export function sizeOf(scale: number): Record<string, number> {
  return Object.fromEntries(Object.entries({ ...usual, ...more }).map(([name, count]) => [name, count * scale]));
}

export const value = 'v'.repeat(100);
export const base64 = (text: string): string => Buffer.from(text).toString('base64');
export const keyOf = (folder: string, index: number): string =>
  `${folder}/team-${Math.floor(index / 100)}/key-${index}`;
export const setKey = (Key: string, text: string): object => ({ KV: { Verb: 'set', Key, Value: base64(text) } });

export function putKeys(folder: string): Step {
  const body = (turn: Turn) => listOf(100, turn, (at) => setKey(keyOf(folder, numberOf('i', turn) * 100 + at), value));
  return repeated('folders', ask('PUT /v1/txn', '"Key"', { body, exactly: 100 }), 4);
}

/** The body of `catalog/register`, which differs each time. The instances of `big` follow all others. */
function instance(index: number, turn: Turn) {
  const [node, half] = [index % numberOf('nodes', turn), (index % 2) + 1];
  const Service = index < numberOf('instances', turn) ? `svc-${Math.floor(index / 5)}` : 'big';
  const addressOf = (net: number, host: number): string => `127.${net}.${Math.floor(host / 250)}.${(host % 250) + 1}`;
  const [ID, Meta] = [`${Service}-${index}`, { version: String(half), build: '$n' }];
  return {
    Node: `node-${node}`,
    Address: addressOf(1, node),
    Service: { Service, ID, Address: addressOf(2, index), Port: 8000, Tags: ['http', `v${half}`], Meta },
    Check: { CheckID: `alive-${index}`, Name: 'alive', ServiceID: ID, Status: 'passing' },
  };
}

/** Changes an instance of `svc-1`, or with `instances`, of `big`. */
export const change = (index: number | string = 5): Step =>
  ask('PUT /v1/catalog/register', 'true', { body: (turn) => instance(numberOf(index, turn), turn) });

function nodeTransaction(turn: Turn): object[] {
  const nodes = numberOf('nodes', turn);
  const count = (numberOf('instances', turn) + numberOf('big', turn)) / nodes;
  const instances = listOf(count, turn, (at) => instance(at * nodes + numberOf('i', turn), turn));
  const { Node, Address } = instances[0]!;
  return [
    { Node: { Verb: 'set', Node: { Node, Address } } },
    ...instances.map(({ Service }) => ({ Service: { Verb: 'set', Node, Service } })),
    ...instances.map(({ Check }) => ({ Check: { Verb: 'set', Check: { Node, ...Check } } })),
  ];
}

export const register = (Name: string, ID = Name): Step =>
  ask('PUT /v1/agent/service/register', '', {
    body: { Name, ID, Port: 9000, Check: { TTL: '1h', Status: 'passing' } },
  });

export const keepId = (name: string): RegExp => new RegExp(`"ID": ?"(?<${name}>[^"]+)"`);
export const query = (Name: string): object => ({ Name, Service: { Service: 'svc-2', OnlyPassing: true } });

export const registry: readonly Step[] = [
  putKeys('app'),
  repeated('nodes', ask('PUT /v1/txn', '"alive-', { body: nodeTransaction }), 4),
  register('own'),
  until(ask('GET /v1/health/state/passing', /"ServiceID":"svc-/, { exactly: 'instances' })),
  until(ask('GET /v1/health/service/big', '"alive-', { exactly: 'big' })),
  repeated('few', ask('PUT /v1/session/create', '"ID"', { body: { Name: 'kept' } }), 4),
  repeated('few', ask('POST /v1/query', '"ID"', { body: query('query-$i') }), 4),
];

const Rules = ['key', 'service', 'session', 'node', 'query']
  .map((kind) => `${kind}_prefix "" { policy = "write" }`)
  .join('\n');
const body = { Description: 'kept', Policies: [{ Name: 'application' }] };

/** From then on, all requests outside /v1/acl have a token whose policy must be evaluated. */
export const acls: readonly Step[] = [
  run('acl bootstrap 2>/dev/null', '-', { peer: '', keep: /(?<management>\S+)/ }),
  run('acl enable', '', { peer: '' }),
  ({ system, values }) => Object.assign(system.values, values),
  until(ask('GET /v1/acl/token/self', 'global-management')),
  ask('PUT /v1/acl/policy', '"ID"', { body: { Name: 'application', Rules } }),
  repeated('few', ask('PUT /v1/acl/token', '"SecretID"', { body }), 4),
  ask('PUT /v1/acl/token', '', { body, keep: /"AccessorID":"(?<accessor>[^"]+)".*"SecretID":"(?<application>[^"]+)"/ }),
  ({ system, values }) => Object.assign(system.values, values),
];

const entryOf = ({ i }: Turn['values']) => ({ key: Buffer.from(keyOf('app', Number(i))), value: Buffer.from(value) });

export const plainKeys: Step = repeated('keys', rpc('core', { method: methods.put, fields: entryOf }), 100);
