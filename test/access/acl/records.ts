// Records of ACLs in short form, and their way into a cluster.

import { randomUUID } from 'node:crypto';
import { noLinks } from '../../../access/acl/acl-records.ts';
import { aclKey, aclModeRecord, type Rule, type Token } from '../../../registry/records/access/acl-records.ts';
import { digestOf } from '../../../registry/records/names/token-digest.ts';

export type Row = readonly [key: string, value: string];

/** `write key app/*` is a rule for a prefix. */
export function rule(text: string): Rule {
  const [level, kind, label = ''] = text.split(' ');
  return { level, kind, label: label.replace(/\*$/, ''), isPrefix: label.endsWith('*') } as Rule;
}

export const modeRow = (mode: string): Row => [aclModeRecord.key(), mode];

export function policyRow(id: string, ...rules: string[]): Row {
  const policy = { id, name: id, description: '', text: '', rules: rules.map(rule), datacenters: [] };
  return [aclKey('policies', id), JSON.stringify(policy)];
}

export function tokenRow(secret: string, more: Partial<Token> = {}): Row {
  const base = { id: randomUUID(), description: '', digest: digestOf(secret), roles: [], isLocal: false, createdMs: 0 };
  const token = { ...base, ...noLinks, ...more };
  return [aclKey('tokens', token.id), JSON.stringify(token)];
}

/** A token whose secret, accessor and policy have this name. */
export const holderRows = (name: string, ...rules: string[]): Row[] => [
  policyRow(name, ...rules),
  tokenRow(name, { id: name, policies: [name] }),
];

export async function putRows(endpoint: string, rows: readonly Row[]): Promise<void> {
  for (let start = 0; start < rows.length; start += 100) {
    const success = rows.slice(start, start + 100).map(([key, value]) => ({
      requestPut: { key: btoa(key), value: Buffer.from(value).toString('base64') },
    }));
    const response = await fetch(`${endpoint}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }) });
    if (!response.ok) throw new Error(await response.text());
  }
}
