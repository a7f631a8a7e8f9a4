// Orders the writes of an import, so that after each batch an imported token has its old rights, its new
// ones, or none. A mix could allow more than both: think of a `deny` that moves to another policy. Pure.
//
// 1. Tokens and auth methods go. 2. New policies and roles come. 3. Policies and roles change.
// 4. Binding rules change, and then auth methods. 5. Tokens come or change. 6. Policies and roles go.
// 7. Each auth method gets the index of the tokens, so that hosts end the logins that Consul has ended.
//
// A token that depends on several changes is part of step 3, if that fits into one batch. Otherwise, it has
// no links from before step 3 until step 5.

import { isDeepStrictEqual } from 'node:util';
import type { AclTable } from '../../access/acl/acl-table.ts';
import type { AclChange } from '../../access/acl/acl-writes.ts';
import { type AclList, aclLists, type Token } from '../../registry/records/access/acl-records.ts';
import { callsOf } from '../../registry/records/call-limits.ts';
import type { Plan } from './cluster-acls.ts';
import { importBytesMax, type Wanted } from './import-records.ts';
import { linkedIds, withoutLinks } from './token-links.ts';

/** That of `writeAcls`. */
const changesMax = 60;

type Put = Extract<AclChange, { readonly put: unknown }>;
type Counts = Readonly<Record<'added' | 'changed' | 'removed' | 'unchanged', number>>;

export interface ImportPlan extends Plan {
  readonly counts: Readonly<Record<AclList, Counts>>;
}

interface Difference {
  readonly added: readonly Put[];
  readonly changed: readonly Put[];
  readonly removed: readonly AclChange[];
  readonly counts: Counts;
}

export function planImport(wanted: Wanted, table: AclTable, importedIndex = 0): ImportPlan {
  const differences = Object.fromEntries(aclLists.map((list) => [list, differenceIn(list, wanted, table)]));
  const { bindings, methods, policies, roles, tokens } = differences as Record<AclList, Difference>;
  const shared = [...policies.changed, ...roles.changed];
  const changedIds = new Set([...shared, ...tokens.changed].map(({ put }) => put.id));
  const entangled = [...wanted.tokens.values()].filter((token) => {
    const old = table.get('tokens', token.id);
    if (old === undefined) return false;
    const before = linkedIds(old, (id) => table.get('roles', id));
    const after = linkedIds(token, (id) => wanted.roles.get(id));
    return new Set([token.id, ...before, ...after].filter((id) => changedIds.has(id))).size > 1;
  });
  const entangledIds = new Set(entangled.map(({ id }) => id));
  const together = batchesOf([...shared, ...tokens.changed.filter(({ put }) => entangledIds.has(put.id))]);
  const switched =
    together.length <= 1
      ? together
      : [entangled.map(withoutLinks).map(putOf), shared, entangled.map(putOf)].flatMap(batchesOf);
  const others = [...tokens.changed.filter(({ put }) => !entangledIds.has(put.id)), ...tokens.added];
  const outdated = [...wanted.methods.values()].filter((method) => (method.importedIndex ?? 0) !== importedIndex);
  return {
    batches: [
      ...batchesOf([...tokens.removed, ...methods.removed, ...policies.added, ...roles.added]),
      ...switched,
      ...batchesOf([...bindings.added, ...bindings.changed, ...bindings.removed, ...methods.added, ...methods.changed]),
      ...batchesOf([...others, ...roles.removed, ...policies.removed]),
      ...batchesOf(outdated.map((method) => ({ list: 'methods', put: { ...method, importedIndex } }))),
    ],
    counts: {
      policies: policies.counts,
      roles: roles.counts,
      tokens: tokens.counts,
      methods: methods.counts,
      bindings: bindings.counts,
    },
  };
}

function putOf(token: Token): Put {
  return { list: 'tokens', put: token };
}

function differenceIn(list: AclList, wanted: Wanted, table: AclTable): Difference {
  const unreadable = new Set(table.unreadable(list));
  const added: Put[] = [];
  const changed: Put[] = [];
  for (const record of wanted[list].values()) {
    const stored = table.get(list, record.id);
    if (stored !== undefined && isDeepStrictEqual(contentOf(stored), contentOf(record))) continue;
    (stored !== undefined || unreadable.has(record.id) ? changed : added).push({ list, put: record } as Put);
  }
  const removed = table
    .all(list)
    .flatMap(({ id, isImported }) => (isImported && !wanted[list].has(id) ? { list, remove: id } : []));
  const unchanged = wanted[list].size - added.length - changed.length;
  return {
    added,
    changed,
    removed,
    counts: { added: added.length, changed: changed.length, removed: removed.length, unchanged },
  };
}

/** As it is stored. */
function contentOf(record: object): unknown {
  return JSON.parse(JSON.stringify({ ...record, createRevision: undefined, modRevision: undefined }));
}

function batchesOf(changes: readonly AclChange[]): readonly (readonly AclChange[])[] {
  const bytesOf = (change: AclChange): number => Buffer.byteLength(JSON.stringify(change));
  return [...callsOf(changes, bytesOf, { itemsMax: changesMax, bytesMax: importBytesMax })];
}
