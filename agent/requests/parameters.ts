// The query parameters with which Consul's clients narrow an answer or a change, and what each route does with
// them. A route refuses every one that it does not list here, so none is ignored by mistake: a script that
// deletes what it finds would delete too much. All other parameters are harmless to ignore, or are read for every
// route: `dc` in other-datacenters.ts, `ns` and `partition` in read-query.ts. Pure.

import { quoted } from '../../registry/records/names/dns-label.ts';
import { Refusal } from '../refusal.ts';
import { first, type QueryFields } from './read-query.ts';

const noMesh = 'Rollcall has no service mesh';
const notHere = 'this route cannot apply it';

/** With the reason for a refusal. */
const narrowing = {
  filter: notHere,
  'node-meta': notHere,
  tag: notHere,
  passing: notHere,
  peer: noMesh,
  'sameness-group': noMesh,
  sg: noMesh,
  policy: notHere,
  role: notHere,
  authmethod: notHere,
  servicename: notHere,
  cas: notHere,
  acquire: notHere,
  release: notHere,
  segment: 'Rollcall has no network segments',
  wan: 'Rollcall has no WAN pool; see "rollcall datacenter"',
} as const;
type Parameter = keyof typeof narrowing;

/** They mean something without a value too. */
const switches: readonly string[] = ['passing', 'cas', 'acquire', 'release', 'wan'];

interface Uses {
  /** For the method and the route's pattern below `/v1/`. The first entry that fits counts. */
  readonly route: RegExp;
  readonly applies?: readonly Parameter[];
  /** Consul ignores them there too, and its clients send them. */
  readonly ignores?: readonly Parameter[];
}

export const narrowingParameters = Object.keys(narrowing) as readonly Parameter[];
const ofInstances = ['node-meta', 'tag', 'passing'] as const;
/** Go's client sends the options that a program has set with its reads, and with its calls to the agent. */
const ofAnyRead = ['filter', 'peer', 'sameness-group', 'sg', ...ofInstances] as const;

const uses: readonly Uses[] = [
  // These lists are empty, so every part of them is.
  { route: /^GET (health\/(connect|ingress)|catalog\/(connect|gateway-services))/, applies: narrowingParameters },
  { route: /^GET (peerings|coordinate|connect|config)/, applies: narrowingParameters },
  // `policy` is our own parameter there, which catalog-routes.ts judges.
  { route: /^GET health\/service/, applies: ['filter', 'peer', 'policy', ...ofInstances] },
  { route: /^GET catalog\/service\//, applies: ['filter', 'policy', 'node-meta', 'tag'], ignores: ['passing'] },
  {
    route: /^GET (catalog\/(nodes|services?)$|health\/(checks|state))/,
    applies: ['filter', 'policy', 'node-meta'],
    ignores: ofInstances,
  },
  { route: /^GET (catalog|health)\/node/, applies: ['filter', 'policy'], ignores: ofInstances },
  { route: /^GET agent\/members/, applies: ['filter', 'wan'], ignores: ofAnyRead },
  { route: /^GET agent\/(services|checks)/, applies: ['filter'], ignores: ofAnyRead },
  { route: /^GET acl\/tokens/, applies: ['policy', 'role', 'authmethod', 'servicename'], ignores: ['node-meta'] },
  { route: /^GET acl\/binding-rules/, applies: ['authmethod'], ignores: ['node-meta'] },
  { route: /^GET acl\/roles/, applies: ['policy'], ignores: ['node-meta'] },
  { route: /^GET (acl\/(policies|auth-methods)|event|session\/(list|node)|query$)/, ignores: ['node-meta'] },
  { route: /^GET kv/, ignores: [...ofAnyRead, 'cas', 'acquire', 'release'] },
  // Each of these returns one thing, which its path names.
  { route: /^GET (agent|acl|session|query|status|operator|catalog\/datacenters)/, ignores: ofAnyRead },
  { route: /^PUT kv/, applies: ['cas', 'acquire', 'release'] },
  { route: /^PUT event/, applies: ['tag'] },
  { route: /^DELETE kv/, applies: ['cas'] },
  { route: /^PUT (agent|txn|session\/renew)/, ignores: ofAnyRead },
];

/** `pattern`: that of the route, such as `/v1/kv{/*key}`. Throws a Refusal. */
export function refuseUnapplied(method: string, pattern: string, query: QueryFields): void {
  if (!pattern.startsWith('/v1/')) return;
  for (const name of narrowingParameters) {
    const value = first(query[name]);
    if (value === undefined || (value === '' && !switches.includes(name))) continue;
    // `consul members` asks for all segments.
    if (name === 'segment' && value === '_all') continue;
    const route = `${method === 'HEAD' ? 'GET' : method} ${pattern.slice('/v1/'.length)}`;
    const { applies = [], ignores = [] } = uses.find((it) => it.route.test(route)) ?? {};
    if (applies.includes(name) || ignores.includes(name)) continue;
    throw new Refusal(400, `Invalid query parameter: ${quoted(name)}: ${narrowing[name]}`);
  }
}
