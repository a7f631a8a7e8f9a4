// Turns Consul's list of prepared queries into stored values, for the bridge and for the final copy. Pure.

import * as v from 'valibot';
import { JsonFields } from '../../common/consul/json-fields.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { isUuid } from '../../common/runtime/uuid.ts';
import { quoted } from '../records/names/dns-label.ts';
import { digestOf, queryMark } from '../records/names/token-digest.ts';
import {
  formatQuery,
  hiddenToken,
  orProblem,
  type PreparedQuery,
  queriesMax,
  readPreparedQuery,
} from '../records/routing/prepared-query.ts';
import { filledIn } from './template.ts';

/** `readPreparedQuery` reads the other fields. */
const consulQuery = field.extensible({
  ID: field.string,
  Name: field.string,
  Session: field.string,
  Token: field.string,
  ModifyIndex: field.number,
});
export type ConsulQuery = field.Value<typeof consulQuery>;

/** Throws unless this is Consul's list of prepared queries. */
export function listedQueries(value: unknown): readonly ConsulQuery[] {
  return expected(v.array(consulQuery), value, 'a list of prepared queries');
}

export interface CopiedQueries {
  /** By id. */
  readonly queries: ReadonlyMap<string, { readonly query: PreparedQuery; readonly value: string }>;
  /** What is left out, or gives other results here. */
  readonly problems: readonly string[];
}

/** Throws unless `answer` is a list. */
export function copiedQueries(answer: unknown): CopiedQueries {
  if (!Array.isArray(answer)) throw new Error('the answer is not a list of queries');
  const queries = new Map<string, { query: PreparedQuery; value: string }>();
  const problems =
    answer.length > queriesMax ? [`only ${queriesMax} of ${answer.length} prepared queries are copied`] : [];
  for (const listed of listedQueries(answer.slice(0, queriesMax))) {
    const subject = `prepared query ${quoted(listed.Name || listed.ID)}`;
    const copy = orProblem(() => copyOf(listed));
    if ('problem' in copy) problems.push(`${subject} is not copied: ${copy.problem}`);
    else queries.set(listed.ID, copy.value);
    if ('value' in copy && needsMesh(copy.value.query))
      problems.push(`${subject} finds nothing in a mesh or at a peer`);
  }
  return { queries, problems };
}

function copyOf(listed: ConsulQuery): { query: PreparedQuery; value: string } {
  const read = JsonFields.read(listed, (fields) => {
    if (!isUuid(fields.text('ID'))) throw fields.problem('ID', 'expected a UUID');
    return readPreparedQuery(fields);
  });
  filledIn(read, read.Name);
  const Token =
    read.Token === hiddenToken ? queryMark(listed.ID, listed.ModifyIndex) : read.Token && digestOf(read.Token);
  const query = { ...read, Token };
  return { query, value: formatQuery(query) };
}

function needsMesh({ Service: { Connect, Failover, Peer } }: PreparedQuery): boolean {
  return Connect || Peer !== '' || Failover.Targets.some((target) => target.Peer !== '');
}
