// Every kind of key that Rollcall keeps in a cluster, declared once. The rights of users, the rules of
// a restore, the end of each key and the tables in docs/reference/registry-keys.md follow from these
// declarations. Each returns the function for its prefix; other files of this directory have the values.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { aged, dayMs, type End, hourMs, latest, lease, operator, orWithHost, ownedBy, replaced } from './key-ends.ts';

export const defaultPrefix = '/rollcall/';
/** Not below the registry, which every host may read. People keep passwords in Consul's KV. */
export const kvPrefix = '/rollcall-kv/';
export const joinPrefix = '/rollcall-join/';

/**
 * - `agent`, `sync`: its own keys.
 * - `keeper`: every process that may be the keeper, which includes DNS responders and proxies with the
 *   users of `auth setup`. `dns` is that user of DNS responders. Both may write the kind's whole area.
 * - `kv`, `acl`, `queries`: hosts that were given this right, for the clients of their API.
 * - `guard`: its own keys, for a joined host that takes part in intentions.
 * - `operator`, `core`: commands and core nodes, as root.
 */
export type Writer = 'agent' | 'sync' | 'keeper' | 'dns' | 'kv' | 'acl' | 'queries' | 'guard' | 'operator' | 'core';

export interface KeyKind {
  /** `/rollcall/registry/leases/`. Without a slash at its end, it is one key. */
  readonly prefix: string;
  /** What follows the prefix: `NODE~LEASE`. */
  readonly rest: string;
  /** `/rollcall/registry/`. */
  readonly area: string;
  readonly encoding: 'JSON' | 'text' | 'bytes' | 'empty';
  readonly writers: readonly Writer[];
  readonly end: End;
  /**
   * What an online restore does with it. Default: `never`.
   * - `named`: only if its prefix is named, because old records would let somebody in again.
   * - `registration`: it is restored, but never deleted.
   */
  readonly restore: 'always' | 'named' | 'registration' | 'never';
  /** The fields that are a credential, or help to guess one. No view shows them (secret-fields.ts). */
  readonly secrets: readonly string[];
  readonly content: string;
}

const kinds: KeyKind[] = [];
export const keyKinds: readonly KeyKind[] = kinds;

/** Undefined for the keys of other programs, and of later releases. */
export function kindOf(key: string): KeyKind | undefined {
  const isOneKey = ({ prefix }: KeyKind): boolean => key === prefix;
  return kinds.find(isOneKey) ?? kinds.find(({ prefix, rest }) => rest !== '' && key.startsWith(prefix));
}

/** The keys of this kind that belong to a node: those that fit the pattern up to `NODE`. Without that, all. */
export function ownKeys({ prefix, rest }: KeyKind, node: string, service = ''): KeyRange {
  const [, own = '', separator] = /^(.*NODE)(.)?/.exec(rest) ?? [];
  const words: Readonly<Record<string, string>> = { NODE: node, SERVICE: service, ROLE: 'host' };
  const key = Buffer.from(prefix + own.replace(/[A-Z]+/g, (word) => words[word]!) + (separator ?? ''));
  return own !== '' && separator === undefined ? { key, rangeEnd: Buffer.alloc(0) } : prefixRange(key);
}

/** `pattern` is below the registry unless it begins with a slash. Its variable part begins with a capital letter. */
function declare(
  pattern: string,
  encoding: KeyKind['encoding'],
  writers: KeyKind['writers'],
  end: End,
  { content, secrets = [], restore = 'never' }: Pick<KeyKind, 'content'> & Partial<KeyKind>,
): (prefix?: string) => string {
  const path = /^[^A-Z]*/.exec(pattern)![0];
  const root = path.startsWith('/') ? '' : defaultPrefix;
  const area = root + path.slice(0, path.indexOf('/', 1) + 1);
  const at = (prefix: string = root): string => prefix + path;
  const rest = pattern.slice(path.length);
  kinds.push({ prefix: at(), rest, area, encoding, writers, end, restore, secrets, content });
  return at;
}

/** For how long the cluster remembers what a host has used, or that a service has existed. It covers monthly jobs. */
export const usageAgeMaxMs: number = 35 * dayMs;
export const journalAgeMaxMs: number = 7 * dayMs;
export const keptAgeMaxMs: number = 30 * dayMs;

/** The process `NODE~ROLE` runs. */
const running = { owners: ['nodes/NODE', 'answering/ROLE-on-NODE~'] };
const withHost: End = {
  by: 'owner',
  text: 'when the host that wrote the key deletes it, or when that host is removed',
  withHost: true,
};
const withService = ownedBy('the service or address that the key indexes');
const earlierValue = aged(keptAgeMaxMs, 'the stored value was replaced or deleted');
const sessionEnd: End = {
  ...lease,
  text: "when the session's lease ends; a session without a TTL also ends with its node",
};

export const nodesPrefix = declare('nodes/NODE', 'JSON', ['agent'], lease, {
  restore: 'registration',
  content:
    'the record of a host: its `address`, `meta`, checks and `problems`, and the ACL mode that the host enforces (`acls`)',
});
export const notesPrefix = declare(
  'registry/notes/NODE',
  'JSON',
  ['agent', 'sync', 'operator'],
  { ...ownedBy('the `/rollcall/nodes/NODE` key of its node', { owners: ['nodes/NODE'] }), withHost: true },
  {
    content: 'who made the change in the same revision, and why; commands use `cli-HOSTNAME` as their node',
  },
);
export const agentsPrefix = declare(
  'registry/agents/NODE',
  'JSON',
  ['agent'],
  orWithHost(aged(90 * dayMs, 'the key was last written, once its host no longer runs', { owners: ['nodes/NODE'] })),
  {
    content: 'what the agent could not save on its disk',
  },
);
export const leasesPrefix = declare('registry/leases/NODE~LEASE', 'JSON', ['agent', 'sync'], lease, {
  content: 'who holds a lease; `"isComplete":true` once an agent has registered everything under it',
});
export const keeperKey = declare('registry/keeper', 'JSON', ['keeper'], lease, {
  content:
    '`name` and `since` of the keeper; `"isCatchingUp":true` until it has decided about all changes before its election; `"keepsIndexes":true` if it writes labels and addresses',
});
export const journalPrefix = declare(
  'journal/TIME',
  'JSON',
  ['keeper'],
  aged(journalAgeMaxMs, 'the key was written', { keepsLast: true }),
  {
    content: 'a batch of the [history](history.md)',
  },
);
export const readersPrefix = declare('answering/ROLE-on-NODE~LEASE', 'JSON', ['agent', 'keeper'], lease, {
  content: 'which drains a DNS responder or proxy has seen, and what fails for it',
});
export const syncsPrefix = declare(
  'registry/syncs/NODE/NAME',
  'JSON',
  ['sync', 'operator'],
  ownedBy('the sync that the key describes'),
  {
    content:
      '`leader` is the elected copy of a sync, and `status` has its source and problems; a bridge also has its `identity`, the `nodes/` that it has copied, the `drains/` that it has seen, and the steps of a move',
  },
)();
export const dataPrefix = declare('/rollcall-kv/data/KEY', 'bytes', ['kv'], operator, {
  restore: 'always',
  content: "an entry of [Consul's KV](kv.md)",
})();
export const sessionsPrefix = declare('/rollcall-kv/sessions/ID', 'JSON', ['kv'], sessionEnd, {
  content: 'a session',
})();
export const nodesOfSessionsPrefix = declare(
  '/rollcall-kv/nodes/NODE/ID',
  'JSON',
  ['kv'],
  {
    ...sessionEnd,
    sweep: { owners: ['nodes/NODE', 'registry/failed-nodes/NODE'], absentMs: 3 * dayMs },
  },
  {
    content: 'a session, for the agent of its node',
  },
)();
export const locksPrefix = declare('/rollcall-kv/locks/ID/KEY', 'empty', ['kv'], lease, {
  content: 'the session holds this key',
})();
export const delaysPrefix = declare('/rollcall-kv/delays/KEY', 'text', ['kv'], lease, {
  content: 'nobody may lock this key yet',
})();
export const entryEditsPrefix = declare('/rollcall-kv/edits/HASH/ID', 'JSON', ['kv'], latest(1_000), {
  content: 'who changed an entry on the dashboard, in the same revision',
})();
export const plainEditsPrefix = declare('/rollcall-edits/HASH/ID', 'JSON', ['operator'], latest(1_000), {
  content: "who changed a key outside Consul's KV on the dashboard",
})();
export const entryVersionsPrefix = declare('/rollcall-kv/versions/HEX/ID', 'bytes', ['kv'], earlierValue, {
  restore: 'registration',
  content:
    "a chunk of an [earlier value](earlier-values.md) of a Consul KV entry, or a marker that the entry's earlier values were purged",
})();
export const plainVersionsPrefix = declare('/rollcall-versions/HEX/ID', 'bytes', ['operator'], earlierValue, {
  restore: 'registration',
  content:
    "a chunk of an earlier value of a key outside Consul's KV, or a marker that the key's earlier values were purged",
})();
export const keptPrefixesKey = declare('/rollcall-kv/versions-for', 'JSON', ['operator'], operator, {
  restore: 'registration',
  content: "the KV `prefixes` with version history: below them, a change through Consul's API keeps the earlier value",
})();
export const sweptKey = declare('/rollcall-kv/versions-swept', 'text', ['kv', 'core'], replaced, {
  content: 'when the keys of the KV were last swept',
})();
export const eventsPrefix = declare('events/ID', 'JSON', ['kv'], latest(256), {
  content: 'one of the latest [events](kv.md#events)',
})();
export const aclPrefix = declare(
  'acl/LIST/ID',
  'JSON',
  ['acl', 'operator'],
  { ...operator, text: 'when you delete the key; an expired token is deleted when a new token is created' },
  {
    secrets: ['digest'],
    restore: 'named',
    content:
      'a policy, role, token, auth method or binding rule of the [ACLs](acls.md); change these keys only with `rollcall acl` or `consul acl`',
  },
)();
export const aclModeKey = declare('acl/mode', 'text', ['acl', 'operator'], operator, {
  restore: 'never',
  content: '`off`, `log-only` or `enforce`',
})();
export const aclVersionKey = declare('acl/version', 'text', ['acl', 'operator'], replaced, {
  content: 'every change of the ACLs puts it, and compares it; it repeats the mode, so that a loss of that is noticed',
})();
export const queriesPrefix = declare('routing/queries/ID', 'JSON', ['queries', 'operator'], operator, {
  restore: 'always',
  secrets: ['Token'],
  content: 'a [prepared query](queries.md)',
});
export const servicesPrefix = declare('services/SERVICE/NODE~ID~MARK', 'JSON', ['agent', 'sync'], lease, {
  restore: 'registration',
  content: 'an instance of a service; other programs may use any slot instead of `NODE~ID~MARK`',
});
export const allDrainedPrefix = declare(
  'registry/drained/SERVICE/NODE~ID~MARK',
  'JSON',
  ['agent', 'sync', 'operator'],
  { ...lease, text: 'when you undo the drain or the instance is deregistered, and after 30 days at most' },
  {
    content:
      'the mark of a drained instance, with its `process`; with more than 100 readers, `spreadMs` is the time over which they spread their confirmations',
  },
);
export const drainedNodesPrefix = declare('registry/drained-nodes/NODE', 'JSON', ['operator'], operator, {
  content: 'the mark of a drained node, which stays until the drain is taken back',
});
export const denialsPrefix = declare(
  'acl-use/denied/NODE~ROLE',
  'JSON',
  ['agent', 'dns'],
  orWithHost(aged(usageAgeMaxMs, 'the key was last written, once its host no longer runs', running)),
  {
    content: 'what the ACLs of one process have denied lately',
  },
)();
export const lastUsesPrefix = declare(
  'acl-use/tokens/ACCESSOR',
  'text',
  ['agent', 'dns'],
  ownedBy('the ACL token whose last use the key records', { owners: ['acl/tokens/ACCESSOR'] }),
  {
    content: 'the day on which a token was last used, in UTC',
  },
)();
export const callersPrefix = declare(
  'usage/callers/NODE~ROLE',
  'JSON',
  ['agent', 'keeper'],
  aged(usageAgeMaxMs, 'the key was last written, once its host no longer runs', { ...running, countMax: 10_000 }),
  {
    content: '[which services](usage.md) the clients of one process use',
  },
);
export const trafficPrefix = declare(
  'usage/traffic/NODE~ROLE',
  'JSON',
  ['agent', 'keeper'],
  orWithHost(aged(hourMs, 'the key was written')),
  {
    content: 'the latest traffic of a proxy, while somebody looks at it',
  },
);
export const looksPrefix = declare('usage/looks/LEASE', 'JSON', ['agent', 'keeper', 'operator'], lease, {
  content: 'the service whose traffic somebody looks at',
});
export const vacantPrefix = declare(
  'usage/vacant/LABEL',
  'JSON',
  ['keeper'],
  aged(
    usageAgeMaxMs,
    'the service lost its last instance, but not while the [alarm](usage.md#services-without-instances) for the service is on',
  ),
  {
    content:
      'the service has [lost all its instances](usage.md#services-without-instances); with `alarmMs`, it has callers',
  },
);
export const retiredPrefix = declare(
  'usage/retired/LABEL',
  'JSON',
  ['keeper', 'operator'],
  aged(
    usageAgeMaxMs,
    'the service was retired, once the service has no instances and no key in `/rollcall/usage/vacant/`',
    {
      owners: ['usage/vacant/LABEL', 'registry/labels/LABEL'],
    },
  ),
  {
    content: 'the service is retired, until a new instance registers',
  },
);
export const calendarKey = declare('usage/calendar', 'JSON', ['keeper', 'core'], replaced, {
  content: 'which revision the store had at which time, from which the age of each key follows',
});
export const wellKnownKey = declare('usage/well-known', 'JSON', ['keeper'], replaced, {
  content: 'in a large fleet, the instances whose [errors](usage.md) enough hosts have reported',
});
export const membersKey = declare('registry/members', 'text', ['keeper'], lease, {
  content: 'the member list as the keeper last read it; hosts read the list when this changes',
});
export const progressKey = declare('registry/progress', 'text', ['keeper'], replaced, {
  content: 'the revision up to which the keeper has decided about [holds](holds.md)',
});
export const leaseCountKey = declare('registry/progress-leases', 'text', ['keeper'], replaced, {
  content: 'that revision, and how many records of leases there were at it',
});
export const backlogKey = declare('registry/backlog', 'text', ['keeper'], replaced, {
  content: 'the revision up to which its other duties are done, while they lag',
});
export const allHeldPrefix = declare('registry/held/SERVICE/SLOT', 'JSON', ['keeper'], lease, {
  content: 'a held instance, with the revision of its expiry and its agent',
});
export const allFailedPrefix = declare('registry/failed/SERVICE/SLOT', 'JSON', ['keeper'], lease, {
  content: 'the last value of an instance of a [failed host](holds.md#failed-hosts)',
});
export const failedNodesPrefix = declare('registry/failed-nodes/NODE', 'JSON', ['keeper'], lease, {
  content: 'the last value of a failed host, under the same lease as its instances',
});
export const forgottenNodesPrefix = declare('registry/forgotten-nodes/NODE', 'empty', ['operator'], lease, {
  content: 'for a day after `node forget`, so that commands leave out what the history has about this node',
});
export const namesPrefix = declare('registry/names/SERVICE', 'empty', ['keeper'], withService, {
  content: 'the service has an instance or a hold, or is undecided; the bare prefix marks the list as whole',
});
export const labelsPrefix = declare('registry/labels/LABEL', 'JSON', ['keeper'], withService, {
  content:
    'the `names` of the services with this DNS label, and the revision up to which the keeper has `decided` about their deleted instances',
});
export const labelHashesPrefix = declare('registry/label-hashes/NN', 'text', ['keeper'], replaced, {
  content: 'four characters for each label',
});
export const addressesPrefix = declare('registry/addresses/HEX/KEY', 'empty', ['keeper'], withService, {
  content: 'the record at `KEY` has this address; instances at the address of their node have no such key',
});
export const indexedPrefix = declare('registry/indexed/INDEX', 'empty', ['keeper'], replaced, {
  content: 'a keeper has written all `labels`, or all `addresses`',
});
export const jitterKey = declare('registry/jitter', 'text', ['keeper'], replaced, {
  content: 'in a large fleet, the milliseconds over which hosts spread their [reports](usage.md)',
});
export const formatKey = declare('registry/format', 'text', ['keeper'], replaced, {
  content: 'the [format of the keys](upgrading.md), if it is not 1',
});
export const datacentersPrefix = declare('routing/datacenters/NAME', 'JSON', ['operator'], operator, {
  restore: 'always',
  secrets: ['link'],
  content: 'how to reach another [datacenter](datacenters.md)',
});
export const datacenterNamesKey = declare('registry/datacenters', 'text', ['operator'], operator, {
  restore: 'always',
  content: 'the names of the other datacenters, for users who may not read how to reach them',
});
export const policiesPrefix = declare('routing/policies/SERVICE', 'JSON', ['operator'], operator, {
  restore: 'always',
  content: 'the [policy](datacenters.md) of a service, which says when clients use another zone or datacenter',
});
export const rulesPrefix = declare('routing/rules/SERVICE', 'JSON', ['operator'], operator, {
  restore: 'always',
  content: 'the [traffic rules](traffic-rules.md) of a service, including how the traffic is split between tags',
});
export const intentionsPrefix = declare('routing/intentions/SERVICE', 'JSON', ['operator'], operator, {
  restore: 'named',
  content:
    'the [intention](intentions.md) of a service: the `mode`, the allowed `callers` and `networks`, and the time of creation (`createdMs`)',
});
export const guardCallersPrefix = declare('guard/callers/SERVICE/NODE', 'JSON', ['guard'], withHost, {
  content: 'the `addresses` of a host that declares a caller of this name',
})();
export const guardPlacesPrefix = declare('guard/places/SERVICE/NODE~ADDRESS~PORT', 'empty', ['guard'], withHost, {
  content:
    'the host guards this port for the service; without `NODE`, the host is removed, and callers still filter it',
})();
export const guardReportsPrefix = declare('guard/reports/NODE', 'JSON', ['guard'], withHost, {
  content: 'the intentions that a host has `confirmed`, and the refused callers that it has `seen`',
})();
export const authorityKey = declare('/rollcall-join/authority', 'JSON', ['core'], replaced, {
  content: 'the CAs of the cluster, which joined hosts may read',
})();
export const rotationKey = declare('/rollcall-join/rotate', 'empty', ['operator'], replaced, {
  content: 'asks the leader to replace the CA',
})();
export const tokensPrefix = declare(
  '/rollcall-join/tokens/ID',
  'JSON',
  ['core', 'operator'],
  aged(
    7 * dayMs,
    'the join token expired, was used up or was revoked; the token of a sync or of a datacenter link stays until you revoke it',
  ),
  {
    secrets: ['digest'],
    restore: 'never',
    content: 'a join token, with the digest of its secret',
  },
)();
export const hostsPrefix = declare(
  '/rollcall-join/hosts/NODE',
  'JSON',
  ['core'],
  {
    ...operator,
    text: 'when you run `rollcall node forget`, or when the cluster removes an [ephemeral host](security.md#autoscaling-and-machine-images)',
  },
  {
    restore: 'named',
    content: "the digest of the public key of a host that has joined, and the host's permissions",
  },
)();
export const claimsPrefix = declare(
  '/rollcall-join/claims/NAME',
  'JSON',
  ['core'],
  ownedBy('the removal of the host or core node from the cluster'),
  {
    content:
      'the joined host that has this DNS label, if its name differs from that; with `~`, the one that has this key',
  },
)();
export const removalsPrefix = declare(
  '/rollcall-join/removals/NODE',
  'JSON',
  ['core', 'operator'],
  { by: 'owner', text: 'at most a day after the host was removed' },
  {
    content: 'a host that has lost this name, until its keys are deleted; after `node forget`, for a day',
  },
)();
export const expulsionKey = declare('/rollcall-join/expulsion', 'JSON', ['operator'], replaced, {
  content: 'is put when an operator ends the access of a machine, so that links replace their keys',
})();
export const departureKey = declare('/rollcall-join/departure', 'JSON', ['core'], replaced, {
  content: 'the cluster has removed a host by itself, and links have yet to replace their keys',
})();
export const handMadeKey = declare('/rollcall-join/hand-made', 'JSON', ['core'], replaced, {
  content: 'the `certificates` in use that nothing renews, so that `cert rotate` can name them',
})();
export const passwordsKey = declare('/rollcall-join/passwords', 'JSON', ['core', 'operator'], replaced, {
  content: 'exists if clients with a password need no certificate',
})();
export const signInsPrefix = declare('/rollcall-join/sign-ins/DIGEST', 'JSON', ['core', 'operator'], lease, {
  secrets: ['user'],
  content:
    "a sign-in link or a session of the [dashboard](dashboard.md#signing-in); `DIGEST` is the hash of the link's or session's secret",
})();
export const linksPrefix = declare('/rollcall-join/links/NAME', 'JSON', ['operator'], operator, {
  restore: 'always',
  secrets: ['secret'],
  content:
    'the secret with which core nodes renew their access to a [linked datacenter](datacenters.md#link-two-secured-clusters)',
})();
export const coresPrefix = declare(
  '/rollcall-join/cores/NAME',
  'JSON',
  ['core'],
  ownedBy('the removal of the host or core node from the cluster'),
  {
    content: 'the key of a joined core node',
  },
)();

/** `/rollcall/`, `/rollcall-kv/` and so on. Later releases may add kinds below them. */
export const ownPrefixes: readonly string[] = [
  ...new Set(kinds.map(({ prefix }) => prefix.slice(0, prefix.indexOf('/', 1) + 1))),
];
