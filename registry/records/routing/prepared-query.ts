// A prepared query: a stored question to the resolver. Requests, Consul's answers and stored values all have
// Consul's field names, so one function reads them. Pure.

import * as v from 'valibot';
import { FieldProblem, JsonFields } from '../../../common/consul/json-fields.ts';
import { checkedJson, type Parsed } from '../../../common/runtime/json-in.ts';
import { isMapping } from '../../../common/runtime/parsed-values.ts';
import { parseDuration } from '../../../common/runtime/units.ts';
import { declareRecord } from '../declaration.ts';
import { untilDeleted } from '../lifetimes.ts';
import { settingsBytesMax } from './routing-keys.ts';

/** Every host has all of them in memory. */
export const queriesMax = 5_000;
const queryBytesMax = 4_096;
export const queryNameCharsMax = 255;
/** RFC 2181 section 8. */
const ttlMsMax = (2 ** 31 - 1) * 1000;
/** What clients see in the place of a token. */
export const hiddenToken = '<hidden>';

export interface ServiceQuestion {
  readonly Service: string;
  readonly Failover: {
    readonly NearestN: number;
    readonly Datacenters: readonly string[];
    readonly Targets: readonly { readonly Peer: string; readonly Datacenter: string }[];
  };
  readonly OnlyPassing: boolean;
  readonly IgnoreCheckIDs: readonly string[];
  readonly Near: string;
  readonly Tags: readonly string[];
  readonly NodeMeta: Readonly<Record<string, string>>;
  readonly ServiceMeta: Readonly<Record<string, string>>;
  /** There is no mesh and no peer, so with either of these it finds nothing. */
  readonly Connect: boolean;
  readonly Peer: string;
}

export interface PreparedQuery {
  readonly Name: string;
  readonly Session: string;
  /** Finds the token whose rights count instead of the client's; empty for none. Never the secret. */
  readonly Token: string;
  readonly Template: { readonly Type: string; readonly Regexp: string; readonly RemoveEmptyTags: boolean };
  readonly Service: ServiceQuestion;
  readonly DNS: { readonly TTL: string };
}

export const isTemplate = ({ Template }: PreparedQuery): boolean => Template.Type !== '';

/** Only its id finds it, so ACLs have no name to protect. */
export const isUnnamed = (query: PreparedQuery): boolean => query.Name === '' && !isTemplate(query);

/** `Token` is left as it is. Throws a FieldProblem. */
export function readPreparedQuery(fields: JsonFields): PreparedQuery {
  fields.ignore('CreateIndex', 'ModifyIndex', 'RaftIndex');
  const query = {
    Name: fields.text('Name', queryNameCharsMax),
    Session: fields.text('Session'),
    Token: fields.text('Token'),
    Template: fields.object('Template', readTemplate),
    Service: fields.object('Service', readService),
    DNS: fields.object('DNS', readDns),
  };
  if (isUnnamed(query) && query.Session === '') throw fields.problem('Name', 'a query needs a name or a session');
  return query;
}

/** Leaves out the fields that have their defaults. Throws a FieldProblem. */
export function formatQuery(query: PreparedQuery): string {
  const { NodeMeta, ServiceMeta } = query.Service;
  const text = JSON.stringify(query, function (this: unknown, _, value: unknown) {
    const isField = !Array.isArray(this) && this !== NodeMeta && this !== ServiceMeta;
    return isField && (!value || isEmptyCollection(value)) ? undefined : value;
  });
  if (Buffer.byteLength(text) > queryBytesMax) throw new FieldProblem(`the query has more than ${queryBytesMax} bytes`);
  return text;
}

export function isEmptyCollection(value: unknown): boolean {
  return typeof value === 'object' && Object.keys(value ?? {}).length === 0;
}

/** A field of a newer version makes it unreadable, because that may narrow its answer. */
function parseQuery(value: Buffer | string): Parsed<PreparedQuery> {
  const parsed = checkedJson(
    v.custom<Record<string, unknown>>(isMapping, 'value is not a JSON object'),
    value,
    settingsBytesMax,
  );
  return 'problem' in parsed ? parsed : orProblem(() => JsonFields.read(parsed.value, readPreparedQuery));
}

export function orProblem<T>(read: () => T): Parsed<T> {
  try {
    return { value: read() };
  } catch (error) {
    if (error instanceof FieldProblem) return { problem: error.message };
    throw error;
  }
}

function readTemplate(fields: JsonFields): PreparedQuery['Template'] {
  const Type = fields.text('Type');
  if (Type !== '' && Type !== 'name_prefix_match') throw fields.problem('Type', 'expected "name_prefix_match"');
  return { Type, Regexp: fields.text('Regexp'), RemoveEmptyTags: fields.flag('RemoveEmptyTags') };
}

function readService(fields: JsonFields): ServiceQuestion {
  const Service = fields.text('Service');
  if (Service === '') throw fields.problem('Service', 'expected the name of a service');
  return {
    Service,
    Failover: fields.object('Failover', readFailover),
    OnlyPassing: fields.flag('OnlyPassing'),
    IgnoreCheckIDs: fields.texts('IgnoreCheckIDs'),
    Near: fields.text('Near'),
    Tags: fields.texts('Tags'),
    NodeMeta: fields.pairs('NodeMeta'),
    ServiceMeta: fields.pairs('ServiceMeta'),
    Connect: fields.flag('Connect'),
    Peer: fields.text('Peer'),
  };
}

function readFailover(fields: JsonFields): ServiceQuestion['Failover'] {
  const [NearestN, Datacenters] = [fields.count('NearestN'), fields.texts('Datacenters')];
  const Targets = fields.objects('Targets', (it) => ({ Peer: it.text('Peer'), Datacenter: it.text('Datacenter') }));
  if (Targets.length > 0 && NearestN + Datacenters.length > 0) {
    throw fields.problem('Targets', 'cannot be combined with NearestN or Datacenters');
  }
  return { NearestN, Datacenters, Targets };
}

function readDns(fields: JsonFields): PreparedQuery['DNS'] {
  const TTL = fields.text('TTL');
  const ms = TTL === '' ? 0 : (parseDuration(TTL) ?? -1);
  if (ms < 0 || ms > ttlMsMax) throw fields.problem('TTL', 'expected a duration such as 10s');
  return { TTL };
}

/** A prepared query. Its parser is that of Consul's requests, whose messages clients see. */
export const queryRecords = declareRecord({
  key: 'routing/queries/ID',
  description: 'a [prepared query](queries.md)',
  writers: ['queries', 'operator'],
  lifetime: untilDeleted,
  restore: 'always',
  secrets: ['Token'],
  read: parseQuery,
  format: formatQuery,
  unreadable: 'absent',
});

/** The prefix of the queries of a bridge, which are under its lease. */
export function copiedQueriesPrefix(node: string): string {
  return queryRecords.key(`${node}~`);
}
