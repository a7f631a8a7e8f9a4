// Every kind of key that Rollcall keeps in a cluster, declared once. The rights of users, the rules of
// a restore, what `node forget` deletes and the table in docs/registry-keys.md follow from these
// declarations. Each returns the function for its prefix; other files of this directory have the values.

import type { KeyRange } from '../../common/client/prefix-range.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';

export const defaultPrefix = '/rollcall/';
/** Not below the registry, which every host may read: people keep passwords in Consul's KV. */
export const kvPrefix = '/rollcall-kv/';
/** Not below the registry either. None of these keys holds a secret. */
export const joinPrefix = '/rollcall-join/';

/**
 * - `agent`, `sync`: its own keys.
 * - `keeper`: every process that may be the keeper, which includes DNS responders and proxies with the
 *   users of `auth setup`. `dns` is that user of DNS responders. Both may write the kind's whole area.
 * - `kv`, `acl`, `queries`: hosts that were given this right, for the clients of their API.
 * - `operator`, `core`: commands and core nodes, as root.
 */
export type Writer = 'agent' | 'sync' | 'keeper' | 'dns' | 'kv' | 'acl' | 'queries' | 'operator' | 'core';

export interface KeyKind {
  /** Default: the prefix of the registry. */
  readonly root?: string;
  /** After the root. Its first segment is the area. Without a slash at its end, it is one key. */
  readonly path: string;
  /** What follows the path, for readers of the manual. */
  readonly rest?: string;
  /** The part of `rest` that belongs to one host or sync; a star stands for any text. Default: all keys. */
  readonly own?: string;
  readonly encoding: 'JSON' | 'text' | 'bytes' | 'empty';
  readonly writers: readonly Writer[];
  /**
   * - `lease`: it is under a lease, unless a client has written it without one.
   * - `node`: it outlives the lease of its host, until `node forget`.
   * - `state`: it describes the running cluster, and its writer replaces or deletes it.
   * - `data`: it stays until somebody deletes it.
   */
  readonly lifetime: 'lease' | 'node' | 'state' | 'data';
  /**
   * What an online restore does with it. Default: `always` for data, and otherwise `never`.
   * - `named`: only if its prefix is named, because old records would let somebody in again.
   * - `registration`: it is restored, but never deleted.
   */
  readonly restore?: 'always' | 'named' | 'registration' | 'never';
  readonly content: string;
}

const kinds: KeyKind[] = [];
const byPrefix = new Map<string, KeyKind>();
export const keyKinds: readonly KeyKind[] = kinds;

export function prefixOf({ path, root }: KeyKind, prefix: string = defaultPrefix): string {
  return (root ?? prefix) + path;
}

/** `/rollcall/registry/`; for a kind with a root of its own, that root. */
export function areaOf({ path, root }: KeyKind): string {
  return root ?? defaultPrefix + path.slice(0, path.indexOf('/') + 1);
}

export function restoreRule({ lifetime, restore }: KeyKind): NonNullable<KeyKind['restore']> {
  return restore ?? (lifetime === 'data' ? 'always' : 'never');
}

/** Undefined for the keys of other programs, and of later releases. */
export function kindOf(key: string): KeyKind | undefined {
  let found: KeyKind | undefined;
  for (const [prefix, kind] of byPrefix) {
    const isOfKind = prefix.endsWith('/') ? key.startsWith(prefix) : key === prefix;
    if (isOfKind && kind.path.length > (found?.path.length ?? 0)) found = kind;
  }
  return found;
}

/** The keys of this kind that belong to a node. */
export function ownKeys(kind: KeyKind, node: string, service = ''): KeyRange {
  const { own = '*' } = kind;
  const rest = own.replace(/NODE|SERVICE|\*/g, (word) => ({ NODE: node, SERVICE: service })[word] ?? '');
  const key = Buffer.from(prefixOf(kind) + rest);
  return own.endsWith('*') ? prefixRange(key) : { key, rangeEnd: Buffer.alloc(0) };
}

function declare(kind: KeyKind): (prefix?: string) => string {
  kinds.push(kind);
  byPrefix.set(prefixOf(kind), kind);
  return (prefix) => prefixOf(kind, prefix);
}

const ofKeeper = { writers: ['keeper'], lifetime: 'state' } as const;
const ofKeeperLease = { writers: ['keeper'], lifetime: 'lease' } as const;
const ofOperator = { encoding: 'JSON', writers: ['operator'], lifetime: 'data' } as const;
const ofSession = { root: kvPrefix, writers: ['kv'], lifetime: 'lease' } as const;
const ofJoining = { root: joinPrefix, encoding: 'JSON', writers: ['core'], lifetime: 'state' } as const;

export const nodesPrefix = declare({
  path: 'nodes/',
  rest: 'NAME',
  own: 'NODE',
  encoding: 'JSON',
  writers: ['agent'],
  lifetime: 'lease',
  restore: 'registration',
  content: 'a host: its `address`, `meta`, checks and `problems`',
});
export const notesPrefix = declare({
  path: 'registry/notes/',
  rest: 'NODE',
  own: 'NODE',
  encoding: 'JSON',
  writers: ['agent', 'sync', 'operator'],
  lifetime: 'node',
  content: 'who made the change in the same revision, and why',
});
export const agentsPrefix = declare({
  path: 'registry/agents/',
  rest: 'NODE',
  own: 'NODE',
  encoding: 'JSON',
  writers: ['agent'],
  lifetime: 'node',
  content: 'what the agent could not save on its disk',
});
export const leasesPrefix = declare({
  path: 'registry/leases/',
  rest: 'NODE~LEASE',
  own: 'NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'sync'],
  lifetime: 'lease',
  content: 'who holds a lease; `"isComplete":true` once an agent has registered everything under it',
});
export const keeperKey = declare({
  ...ofKeeperLease,
  path: 'registry/keeper',
  encoding: 'JSON',
  content:
    '`name` and `since` of the keeper; `"isCatchingUp":true` until it has decided about all changes before its election; `"keepsIndexes":true` if it writes labels and addresses',
});
export const journalPrefix = declare({
  ...ofKeeper,
  path: 'journal/',
  rest: 'TIME',
  encoding: 'JSON',
  content: 'a batch of the [history](history.md)',
});
export const readersPrefix = declare({
  path: 'answering/',
  rest: 'ROLE-on-NODE~LEASE',
  own: 'host-on-NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'keeper'],
  lifetime: 'lease',
  content: 'which drains a DNS responder or proxy has seen, and what fails for it',
});
export const syncsPrefix = declare({
  path: 'registry/syncs/',
  rest: 'NODE/…',
  own: 'NODE/*',
  encoding: 'JSON',
  writers: ['sync', 'operator'],
  lifetime: 'state',
  content:
    '`leader` is the elected copy of a sync, and `status` has its source and problems; a bridge also has the `nodes/` that it has copied, and the steps of a move',
})();
export const dataPrefix = declare({
  root: kvPrefix,
  path: 'data/',
  rest: 'KEY',
  encoding: 'bytes',
  writers: ['kv'],
  lifetime: 'data',
  content: "an entry of [Consul's KV](kv.md)",
})();
export const sessionsPrefix = declare({
  ...ofSession,
  path: 'sessions/',
  rest: 'ID',
  encoding: 'JSON',
  content: 'a session',
})();
export const nodesOfSessionsPrefix = declare({
  ...ofSession,
  path: 'nodes/',
  rest: 'NODE/ID',
  encoding: 'JSON',
  content: 'a session, for the agent of its node',
})();
export const locksPrefix = declare({
  ...ofSession,
  path: 'locks/',
  rest: 'ID/KEY',
  encoding: 'empty',
  content: 'the session holds this key',
})();
export const delaysPrefix = declare({
  ...ofSession,
  path: 'delays/',
  rest: 'KEY',
  encoding: 'text',
  content: 'nobody may lock this key yet',
})();
export const aclPrefix = declare({
  path: 'acl/',
  rest: 'LIST/ID',
  encoding: 'JSON',
  writers: ['acl', 'operator'],
  lifetime: 'data',
  restore: 'named',
  content: 'a policy, role or token of the [ACLs](acls.md); change them only with `rollcall acl` or `consul acl`',
})();
export const aclModeKey = declare({
  path: 'acl/mode',
  encoding: 'text',
  writers: ['acl', 'operator'],
  lifetime: 'data',
  restore: 'never',
  content: '`off`, `log-only` or `enforce`',
})();
export const aclVersionKey = declare({
  path: 'acl/version',
  encoding: 'empty',
  writers: ['acl', 'operator'],
  lifetime: 'state',
  content: 'every change of the ACLs puts it, and compares it',
})();
export const queriesPrefix = declare({
  ...ofOperator,
  path: 'routing/queries/',
  rest: 'ID',
  writers: ['queries', 'operator'],
  content: 'a [prepared query](queries.md)',
});
export const servicesPrefix = declare({
  path: 'services/',
  rest: 'SERVICE/SLOT',
  own: 'SERVICE/NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'sync'],
  lifetime: 'lease',
  restore: 'registration',
  content: 'an instance',
});
export const allDrainedPrefix = declare({
  path: 'registry/drained/',
  rest: 'SERVICE/SLOT',
  own: 'SERVICE/NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'operator'],
  lifetime: 'state',
  content:
    'the mark of a drained instance; with more than 100 readers, `spreadMs` is the time over which they spread their confirmations',
});
export const drainedNodesPrefix = declare({
  ...ofOperator,
  path: 'registry/drained-nodes/',
  rest: 'NODE',
  lifetime: 'state',
  content: 'the mark of a drained node, which stays until the drain is taken back',
});
export const denialsPrefix = declare({
  path: 'acl-use/denied/',
  rest: 'NODE~ROLE',
  own: 'NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'dns'],
  lifetime: 'node',
  content: 'what the ACLs of one process have denied lately',
})();
export const lastUsesPrefix = declare({
  path: 'acl-use/tokens/',
  rest: 'ACCESSOR',
  encoding: 'text',
  writers: ['agent', 'dns'],
  lifetime: 'state',
  content: 'the day on which a token was last used, in UTC',
})();
export const callersPrefix = declare({
  path: 'usage/callers/',
  rest: 'NODE~ROLE',
  own: 'NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'keeper'],
  lifetime: 'node',
  content: '[which services](usage.md) the clients of one process use',
});
export const trafficPrefix = declare({
  path: 'usage/traffic/',
  rest: 'NODE~ROLE',
  own: 'NODE~*',
  encoding: 'JSON',
  writers: ['agent', 'keeper'],
  lifetime: 'node',
  content: 'the latest traffic of a proxy, while somebody looks at it',
});
export const looksPrefix = declare({
  path: 'usage/looks/',
  rest: 'LEASE',
  encoding: 'JSON',
  writers: ['agent', 'keeper', 'operator'],
  lifetime: 'lease',
  content: 'the service whose traffic somebody looks at',
});
export const membersKey = declare({
  ...ofKeeperLease,
  path: 'registry/members',
  encoding: 'text',
  content: 'the member list as the keeper last read it; hosts read the list when this changes',
});
export const progressKey = declare({
  ...ofKeeper,
  path: 'registry/progress',
  encoding: 'text',
  content: 'the revision up to which the keeper has decided about [holds](holds.md)',
});
export const backlogKey = declare({
  ...ofKeeper,
  path: 'registry/backlog',
  encoding: 'text',
  content: 'the revision up to which its other duties are done, while they lag',
});
export const allHeldPrefix = declare({
  ...ofKeeperLease,
  path: 'registry/held/',
  rest: 'SERVICE/SLOT',
  encoding: 'JSON',
  content: 'a held instance, with the revision of its expiry and its agent',
});
export const allFailedPrefix = declare({
  ...ofKeeperLease,
  path: 'registry/failed/',
  rest: 'SERVICE/SLOT',
  encoding: 'JSON',
  content: 'the last value of an instance of a [failed host](holds.md#failed-hosts)',
});
export const failedNodesPrefix = declare({
  ...ofKeeperLease,
  path: 'registry/failed-nodes/',
  rest: 'NODE',
  encoding: 'JSON',
  content: 'the last value of a failed host, under the same lease as its instances',
});
export const forgottenNodesPrefix = declare({
  path: 'registry/forgotten-nodes/',
  rest: 'NODE',
  encoding: 'empty',
  writers: ['operator'],
  lifetime: 'lease',
  content: 'for a day after `node forget`, so that commands leave out what the history has about this node',
});
export const namesPrefix = declare({
  ...ofKeeper,
  path: 'registry/names/',
  rest: 'SERVICE',
  encoding: 'empty',
  content: 'the service has an instance or a hold, or the keeper has yet to decide about one',
});
export const labelsPrefix = declare({
  ...ofKeeper,
  path: 'registry/labels/',
  rest: 'LABEL',
  encoding: 'JSON',
  content:
    'the `names` of the services with this DNS label, and the revision up to which the keeper has `decided` about their deleted instances',
});
export const labelHashesPrefix = declare({
  ...ofKeeper,
  path: 'registry/label-hashes/',
  rest: 'NN',
  encoding: 'text',
  content: 'four characters for each label',
});
export const addressesPrefix = declare({
  ...ofKeeper,
  path: 'registry/addresses/',
  rest: 'HEX/KEY',
  encoding: 'empty',
  content: 'the record at `KEY` has this address; instances at the address of their node have no such key',
});
export const indexedPrefix = declare({
  ...ofKeeper,
  path: 'registry/indexed/',
  rest: 'INDEX',
  encoding: 'empty',
  content: 'a keeper has written all `labels`, or all `addresses`',
});
export const formatKey = declare({
  ...ofKeeper,
  path: 'registry/format',
  encoding: 'text',
  content: 'the [format of the keys](upgrading.md), if it is not 1',
});
export const datacentersPrefix = declare({
  ...ofOperator,
  path: 'routing/datacenters/',
  rest: 'NAME',
  content: 'another [datacenter](datacenters.md)',
});
export const policiesPrefix = declare({
  ...ofOperator,
  path: 'routing/policies/',
  rest: 'SERVICE',
  content: 'where the clients of a service are sent',
});
export const authorityKey = declare({
  ...ofJoining,
  path: 'authority',
  content: 'the CAs of the cluster, which joined hosts may read',
})();
export const rotationKey = declare({
  ...ofJoining,
  path: 'rotate',
  encoding: 'empty',
  writers: ['operator'],
  content: 'asks the leader to replace the CA',
})();
export const tokensPrefix = declare({
  ...ofJoining,
  path: 'tokens/',
  rest: 'ID',
  writers: ['core', 'operator'],
  lifetime: 'data',
  restore: 'never',
  content: 'a join token, with the digest of its secret',
})();
export const hostsPrefix = declare({
  ...ofJoining,
  path: 'hosts/',
  rest: 'NODE',
  own: 'NODE',
  lifetime: 'node',
  restore: 'named',
  content: 'the key and the rights of a joined host',
})();
export const coresPrefix = declare({
  ...ofJoining,
  path: 'cores/',
  rest: 'NAME',
  content: 'the key of a joined core node',
})();
