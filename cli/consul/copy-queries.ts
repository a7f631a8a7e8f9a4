// The part of `sync consul --copy-keys` that makes Consul's prepared queries our own, so that they outlast the bridge.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { ConsulAnswer } from '../../common/consul/consul-api.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isOlder, put } from '../../common/wire/api/txn.ts';
import { quoted } from '../../registry/model/dns-label.ts';
import { copiedQueries } from '../../registry/queries/consul-queries.ts';
import { askCluster } from '../cluster-call.ts';
import { readRouting } from '../sites/routing-read.ts';
import type { Bridge } from './mode.ts';
import { refusal } from './refusal.ts';

/** etcd's default --max-txn-ops is 128. */
const queriesPerCall = 100;

/** Those that are bound to a session stay behind, as sessions do. */
export async function copyQueries({ session }: Bridge, answer: ConsulAnswer, overwrites: boolean): Promise<void> {
  const { problems: unfit, queries } = copiedQueries(answer.value);
  const problems = [...(answer.isFiltered ? ['the token may not read all of them'] : []), ...unfit];
  const table = (await readRouting(session)).table.queries;
  const puts = [...queries].flatMap(([id, { query, value }]) => {
    if (query.Session !== '') return [];
    const [same, namesake] = [table.withId(id), table.named(query.Name)].map((it) => (it?.copiedBy ? undefined : it));
    const subject = `prepared query ${quoted(query.Name)}`;
    if (same?.value === value) return [];
    if (namesake !== undefined && namesake !== same) problems.push(`${subject}: Rollcall has another with this name`);
    else if (same !== undefined && !overwrites) problems.push(`${subject} differs; --overwrite replaces ours`);
    else return put(table.prefix + id, Buffer.from(value));
    return [];
  });
  let revision = table.newestRevision;
  for (let start = 0; start < puts.length; start += queriesPerCall) {
    const compare = [isOlder(prefixRange(table.prefix), revision + 1)];
    const request = TxnRequest.create({ compare, success: puts.slice(start, start + queriesPerCall) });
    const { header, succeeded } = await askCluster(session, 'txn', request);
    if (!succeeded) throw refusal(session, 'a prepared query has changed during the copy; run this again');
    revision = header!.revision;
  }
  if (puts.length > 0) session.out.write(`prepared queries that are now Rollcall's own: ${puts.length}\n`);
  if (problems.length > 0)
    throw refusal(session, "the keys are copied, but not all of Consul's prepared queries", problems);
}
