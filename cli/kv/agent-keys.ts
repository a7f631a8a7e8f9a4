// Consul's keys through the agent of this host, under its ACLs. key-store.ts has the same for the cluster.

import * as v from 'valibot';
import { parseJson } from '../../common/runtime/json-in.ts';
import { apiEntries, entryTarget, type ShownEntry } from '../../registry/kv/api-entries.ts';
import type { TreeOptions } from '../../registry/kv/kv-reads.ts';
import type { KvOperation } from '../../registry/kv/run-operations.ts';
import type { LocalAgent } from '../local-agent.ts';
import type { Session } from '../session.ts';

type Agent = { readonly agent: LocalAgent; readonly session: Session };

export async function agentEntries({ agent, session }: Agent, keys: readonly string[]): Promise<ShownEntry[]> {
  const entries: ShownEntry[] = [];
  for (const key of keys) {
    const { text } = await agent.request({ target: entryTarget(key), timeoutMs: session.call().timeoutMs });
    entries.push(...apiEntries(text).map((entry) => ({ ...entry, key })));
  }
  return entries;
}

/** Says on stderr if ACLs may have left keys out. */
export async function agentTree(
  { agent, session }: Agent,
  prefix: string,
  { keysOnly, separator = '' }: TreeOptions,
): Promise<ShownEntry[]> {
  const target = entryTarget(
    prefix,
    keysOnly ? { keys: '', separator: Buffer.from(separator, 'latin1').toString() } : { recurse: '' },
  );
  const { isFiltered, text } = await agent.request({ target, timeoutMs: session.call().timeoutMs });
  if (isFiltered) session.out.complain('Note: ACLs are enforced, so this has only the keys that your token may read');
  else if (!agent.hasToken && (await agent.facts(session.call())).hidesKeys) {
    session.out.complain(
      'Note: ACLs are enforced, so this has only the keys that may be read without CONSUL_HTTP_TOKEN',
    );
  }
  if (!keysOnly) return apiEntries(text);
  const bare = { value: Buffer.alloc(0), flags: 0n, holder: undefined, lockIndex: 0, createIndex: 0, modifyIndex: 0 };
  return parseJson(v.array(v.string()), text || '[]').map((key) => ({
    ...bare,
    key: Buffer.from(key).toString('latin1'),
  }));
}

/** One request for each operation, because a transaction of the API cannot have the largest value. */
export async function agentChanges({ agent, session }: Agent, operations: readonly KvOperation[]): Promise<boolean> {
  for (const { flags, index, key, value, verb } of operations) {
    const isPut = verb === 'set' || verb === 'cas';
    const query = {
      ...(isPut && { flags: String(flags) }),
      ...((verb === 'cas' || verb === 'delete-cas') && { cas: String(index) }),
      ...(verb === 'delete-tree' && { recurse: '' }),
    };
    const request = isPut ? ({ method: 'PUT', body: value } as const) : ({ method: 'DELETE' } as const);
    const { text } = await agent.request({
      ...request,
      target: entryTarget(key, query),
      timeoutMs: session.call().timeoutMs,
    });
    if (!parseJson(v.boolean(), text)) return false;
  }
  return true;
}
