// What a token of Consul's ACLs may see of each stored record. A kind of key without a rule is hidden.
// visible-registry.ts applies this to reads and watches. Pure.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { jsonIn } from '../../common/runtime/json-in.ts';
import { drainRecords, nodeDrainRecords, parseMark } from '../../registry/records/drains/drained-instances.ts';
import { formatRecord } from '../../registry/records/format-guard.ts';
import { givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { instanceRecords, parseInstanceValue } from '../../registry/records/instances/instance-value.ts';
import {
  callerRecords,
  guardEndpointRecords,
  guardReportRecords,
} from '../../registry/records/intentions/guard-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { unpackEntry } from '../../registry/records/journal/journal-entry.ts';
import {
  backlogRecord,
  indexRecords,
  jitterRecord,
  keeperRecord,
  leaseCountRecord,
  memberListRecord,
  progressRecord,
} from '../../registry/records/keeper/keeper-keys.ts';
import {
  addressRecords,
  labelHashRecords,
  labelRecords,
  serviceNameRecords,
} from '../../registry/records/keeper/service-labels.ts';
import { idOfSlot, nodeOfSlot } from '../../registry/records/layouts/instance-slot.ts';
import type { KeyLayout } from '../../registry/records/layouts/key-layout.ts';
import { failedInstanceRecords } from '../../registry/records/leases/failed-records.ts';
import { holdRecords } from '../../registry/records/leases/held-record.ts';
import { leaseRecords } from '../../registry/records/leases/lease-record.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import {
  failedNodeRecords,
  forgottenNodeRecords,
  nodeRecords,
  shownNodeOf,
} from '../../registry/records/nodes/node.ts';
import { kindOf, ownPrefixes } from '../../registry/records/record-kinds.ts';
import { emptyServiceRecords, retirementRecords } from '../../registry/records/reports/empty-services.ts';
import { subscriptionRecords, trafficRecords } from '../../registry/records/reports/proxy-reports.ts';
import { readerOfName, readerRecords } from '../../registry/records/reports/reader-record.ts';
import { usageRecords } from '../../registry/records/reports/usage-record.ts';
import { datacenterRecords } from '../../registry/records/routing/datacenter-record.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { aliasRecords } from '../../registry/records/routing/service-alias.ts';
import { policyRecords } from '../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { withoutSecrets } from '../../registry/records/secret-fields.ts';
import { copiedNodes, syncRecords } from '../../registry/records/sync/sync-records.ts';
import { type Need, toRead, toReadAll } from './rights.ts';

export type Sees = (need: Need) => boolean;

/** `rest` follows the prefix of the kind. Returns the visible part of the value; undefined hides the key. */
type Rule = (sees: Sees, rest: string, value: Buffer) => Buffer | undefined;

/** A stored object as it is. A view passes on the fields of later releases, so it does not use the schemas. */
type Fields = Partial<Record<string, unknown>>;

const fieldsOf = (value: unknown): Fields => (typeof value === 'object' && value !== null ? value : {});
const textOf = (value: unknown): string => v.parse(field.text, value);

/** Each of them doubles the spellings of a name. */
const dashesMax = 5;

// A record that does not say whom it is about may be about anybody.
const seesNode = (sees: Sees, name = ''): boolean => sees(name === '' ? toReadAll('node') : toRead('node', name));
const seesService = (sees: Sees, name = ''): boolean =>
  sees(name === '' ? toReadAll('service') : toRead('service', name));
const seesRouting = (sees: Sees, label: string): boolean => label === everyService || sees(toReadAnySpelling(label));
const seesAll = (sees: Sees): boolean => seesService(sees) && seesNode(sees);

const onlyIf =
  (isShown: (sees: Sees, rest: string, value: Buffer) => boolean): Rule =>
  (sees, rest, value) =>
    isShown(sees, rest, value) ? value : undefined;

const always = onlyIf(() => true);
const withEverything = onlyIf(seesAll);
const withAllNodes = onlyIf((sees) => seesNode(sees));
const ofNode = onlyIf((sees, rest) => seesNode(sees, rest.split('~')[0]));
const ofInstance = onlyIf(seesStoredInstance);

/** `change` returns the fields that it replaces; undefined hides the key. */
const rewritten =
  (change: (sees: Sees, fields: Fields, rest: string) => Fields | undefined): Rule =>
  (sees, rest, value) => {
    const fields = fieldsOf(jsonIn(value));
    const changes = change(sees, fields, rest);
    if (changes === undefined) return undefined;
    if (jsonIn(value) !== undefined) return textIfChanged(fields, { ...fields, ...changes }) ?? value;
    // Nobody knows which names a damaged value has.
    return seesAll(sees) ? value : undefined;
  };

const nodeRecord: Rule = (sees, name, value) => {
  if (!seesNode(sees, name)) return undefined;
  const fields = fieldsOf(jsonIn(value));
  return textIfChanged(fields, { ...fields, ...problemsOf(sees, fields) }) ?? value;
};

/** By the prefix of each kind. */
export const recordRules: ReadonlyMap<string, Rule> = new Map([
  [instanceRecords.prefix, ofInstance],
  [failedInstanceRecords.prefix, ofInstance],
  [holdRecords.prefix, onlyIf((sees, rest, value) => seesStoredInstance(sees, rest, holdRecords.parse(value)?.value))],
  [drainRecords.prefix, onlyIf(seesMark)],
  [nodeRecords.prefix, nodeRecord],
  [failedNodeRecords.prefix, nodeRecord],
  [nodeDrainRecords.prefix, ofNode],
  [forgottenNodeRecords.prefix, ofNode],
  [leaseRecords.prefix, ofNode],
  [syncRecords.prefix, onlyIf(seesSyncRecord)],
  [journalRecords.prefix, rewritten(journalBatch)],
  [readerRecords.prefix, rewritten(readerRecord)],
  [usageRecords.prefix, rewritten(usageRecord)],
  [trafficRecords.prefix, rewritten(trafficReport)],
  [
    subscriptionRecords.prefix,
    onlyIf((sees, _, value) => seesService(sees, subscriptionRecords.parse(value)?.service)),
  ],
  [
    emptyServiceRecords.prefix,
    onlyIf((sees, label, value) => seesService(sees, emptyServiceRecords.parse(value, label).name)),
  ],
  [retirementRecords.prefix, onlyIf(seesService)],
  [policyRecords.prefix, onlyIf(seesRouting)],
  [rulesRecords.prefix, onlyIf(seesRouting)],
  [aliasRecords.prefix, onlyIf((sees, _, value) => seesService(sees, aliasRecords.parse(value)?.service))],
  [intentionRecords.prefix, rewritten(intentionRecord)],
  [callerRecords.prefix, rewritten(guardCaller)],
  [guardEndpointRecords.prefix, onlyIf(seesGuardKey)],
  [guardReportRecords.prefix, rewritten(guardReport)],
  [datacenterRecords.prefix, rewritten(() => ({}))],
  [keeperRecord.key(), rewritten((sees, { name }) => ({ name: seesNode(sees) ? name : 'a host' }))],
  [progressRecord.key(), always],
  [backlogRecord.key(), always],
  [jitterRecord.key(), always],
  [formatRecord.key(), always],
  [memberListRecord.key(), withAllNodes],
  [leaseCountRecord.key(), withAllNodes],
  // A reader waits for the instances of a listed name, so they must not be on hidden nodes.
  [serviceNameRecords.prefix, onlyIf((sees, name) => seesNode(sees) && (name === '' || seesService(sees, name)))],
  [labelRecords.prefix, rewritten(labelRecord)],
  [labelHashRecords.prefix, withEverything],
  [addressRecords.prefix, withEverything],
  [indexRecords.prefix, withEverything],
]);

/** The part of the value that may be seen, which is the same buffer if that is all. Undefined if the key is hidden. */
export function visibleValue(
  sees: Sees,
  { key, value }: { readonly key: Buffer; readonly value: Buffer },
  foreignLayouts: readonly KeyLayout[] = [],
): Buffer | undefined {
  const text = key.toString();
  const kind = kindOf(text);
  if (kind !== undefined)
    return recordRules.get(kind.prefix)?.(sees, text.slice(kind.prefix.length), withoutSecrets(key, value));
  if (ownPrefixes.some((ours) => text.startsWith(ours))) return undefined;
  const reading = foreignLayouts.find(({ prefix }) => text.startsWith(prefix))?.read(text, value);
  return reading?.kind === 'instance' && seesInstance(sees, reading.instance) ? value : undefined;
}

function seesInstance(sees: Sees, instance: Instance): boolean {
  return seesService(sees, givenNameOf(instance)) && seesNode(sees, shownNodeOf(instance));
}

/** `rest` is `SERVICE/SLOT`. If the value cannot be read, the key decides. */
function seesStoredInstance(sees: Sees, rest: string, value: Buffer | string = ''): boolean {
  const [service = '', id = ''] = rest.split('/');
  const parsed = parseInstanceValue(value, { service, id });
  return 'instance' in parsed ? seesInstance(sees, parsed.instance) : seesPlace(sees, { service, slot: id });
}

/** A row of a report may be about another datacenter. */
function inPlaceOf(sees: Sees, { datacenter }: Fields): Sees {
  return typeof datacenter === 'string' ? (need) => sees({ ...need, datacenter }) : sees;
}

function seesPlace(here: Sees, row: Fields): boolean {
  const [{ node, service, slot }, sees] = [row, inPlaceOf(here, row)];
  return seesService(sees, textOf(service)) && seesNode(sees, shownNodeOfSlot(textOf(slot)) ?? textOf(node));
}

/** The id of a copy from Consul begins with the node that it has there. */
function shownNodeOfSlot(slot: string): string | undefined {
  const [node, id] = [nodeOfSlot(slot), idOfSlot(slot)];
  return isSyncNode(node ?? '') && id.includes(':') ? id.split(':')[0] : node;
}

function seesMark(sees: Sees, rest: string, value: Buffer): boolean {
  const mark = parseMark({ key: Buffer.from(drainRecords.key(rest)), value, modRevision: 0 });
  if (mark === undefined) return false;
  const node = shownNodeOfSlot(mark.slot) ?? mark.process?.split('/')[0];
  return sees(toReadAnySpelling(mark.service)) && seesNode(sees, node);
}

/**
 * Keys have `team/db` as `team-db`. Drain marks and policies decide which instances are available, so a token
 * that sees those of `team/db` must get them.
 */
function toReadAnySpelling(service: string): Need {
  let spellings = [service];
  for (const { index } of [...service.matchAll(/-/g)].slice(0, dashesMax)) {
    spellings = spellings.flatMap((name) => [name, `${name.slice(0, index)}/${name.slice(index + 1)}`]);
  }
  return spellings.map((name) => toRead('service', name)).reduceRight((orElse, need) => ({ ...need, orElse }));
}

function seesSyncRecord(sees: Sees, rest: string): boolean {
  const [node, name, copied] = rest.split('/');
  if (name === copiedNodes) return seesNode(sees, copied);
  return name === 'leader' ? seesNode(sees, node) : seesAll(sees);
}

/** Their texts may name any service. */
function problemsOf(sees: Sees, { problems }: Fields): Fields {
  return problems === undefined || seesService(sees) ? {} : { problems: undefined };
}

function journalBatch(sees: Sees, { entries, members }: Fields): Fields | undefined {
  const kept = rowsOf(entries, (entry) => journalEntry(sees, entry));
  // The key would tell when something happened.
  if (kept?.length === 0 && (entries as unknown[]).length > 0) return undefined;
  return { entries: kept, members: members !== undefined && seesNode(sees) ? members : undefined };
}

function journalEntry(sees: Sees, packed: Fields): Fields | undefined {
  const entry = unpackEntry(packed);
  if (entry === undefined) return undefined;
  const { actor, kind, name } = entry;
  const host = / on (\S+)$/.exec(actor)?.[1];
  const shown = (): Fields => (host === undefined || seesNode(sees, host) ? packed : { ...packed, actor: undefined });
  // The keeper concludes these from reports, and names their hosts and callers in the cause.
  const concluded = (): Fields => (seesAll(sees) ? packed : { ...shown(), cause: undefined });
  if (kind === 'instance' || kind === 'tags') return seesPlace(sees, { ...entry }) ? shown() : undefined;
  if (kind === 'traffic' && entry.slot.includes('/')) {
    const [datacenter, slot] = entry.slot.split('/');
    return seesPlace(sees, { ...entry, datacenter, slot }) ? concluded() : undefined;
  }
  if (kind === 'traffic') return seesPlace(sees, { ...entry }) ? concluded() : undefined;
  if (kind === 'service') return seesService(sees, name) ? concluded() : undefined;
  // Their causes name other services.
  if (entry.event === 'intention-changed' || entry.event === 'alias-changed')
    return seesRouting(sees, name) ? concluded() : undefined;
  if (kind === 'rules') return seesRouting(sees, name) ? shown() : undefined;
  return ['node', 'member', 'drain'].includes(kind) && seesNode(sees, name) ? shown() : undefined;
}

function readerRecord(sees: Sees, fields: Fields, rest: string): Fields | undefined {
  if (!seesNode(sees, readerOfName(rest).node)) return undefined;
  const position = ({ follows, open }: Fields): Fields => ({
    follows: follows && Object.fromEntries(Object.entries(fieldsOf(follows)).filter(([it]) => seesService(sees, it))),
    open: instanceRows(sees, open),
  });
  return {
    ...position(fields),
    ...problemsOf(sees, fields),
    remotes: rowsOf(fields.remotes, (remote) => ({ ...remote, ...position(remote) })),
    complaints: instanceRows(sees, fields.complaints),
  };
}

function usageRecord(sees: Sees, { missing, scanners, uses }: Fields, rest: string): Fields | undefined {
  if (!seesNode(sees, rest.split('~')[0])) return undefined;
  const withCaller = (use: Fields): Fields =>
    use.caller === undefined || seesService(sees, textOf(fieldsOf(use.caller).service))
      ? use
      : { ...use, caller: undefined };
  const ofService = (use: Fields): Fields | undefined =>
    [sees, inPlaceOf(sees, use)].every((each) => seesService(each, textOf(use.spelling ?? use.name)))
      ? withCaller(use)
      : undefined;
  return { uses: rowsOf(uses, ofService), missing: rowsOf(missing, ofService), scanners: rowsOf(scanners, withCaller) };
}

function trafficReport(sees: Sees, { instances, services }: Fields, rest: string): Fields | undefined {
  if (!seesNode(sees, rest.split('~')[0])) return undefined;
  return { services: serviceNames(sees, services), instances: instanceRows(sees, instances) };
}

/** The name of a caller counts as that of a service. */
function intentionRecord(sees: Sees, { callers }: Fields, label: string): Fields | undefined {
  if (!seesRouting(sees, label)) return undefined;
  return seesService(sees) ? {} : { callers: serviceNames(sees, callers) };
}

/** `rest` begins with `SERVICE/NODE`. */
function seesGuardKey(sees: Sees, rest: string): boolean {
  const [service, node] = rest.split(/[/~]/);
  return seesService(sees, service) && seesNode(sees, node);
}

function guardCaller(sees: Sees, { filters }: Fields, rest: string): Fields | undefined {
  return seesGuardKey(sees, rest) ? { filters: serviceRows(sees, filters) } : undefined;
}

function guardReport(sees: Sees, { callers, confirmed, owns, seen }: Fields, node: string): Fields | undefined {
  if (!seesNode(sees, node)) return undefined;
  // An address may be that of any node, and the id of a check or the text of a gap may name any service.
  const isShown = ({ kind }: Fields): boolean =>
    kind === 'check' ? seesService(sees) : kind === 'user' || kind === 'proxy' || seesNode(sees);
  return {
    callers: rowsOf(callers, (row) => (seesService(sees, textOf(row.name)) ? row : undefined)),
    confirmed: serviceRows(sees, confirmed)?.map((row) => (seesService(sees) ? row : { ...row, gaps: undefined })),
    seen: serviceRows(sees, seen)
      ?.filter(isShown)
      .map((row) => ({ ...row, callers: serviceNames(sees, row.callers) })),
    owns: seesService(sees) ? owns : undefined,
  };
}

function serviceRows(sees: Sees, list: unknown): Fields[] | undefined {
  return rowsOf(list, (row) => (seesService(sees, textOf(row.service)) ? row : undefined));
}

function labelRecord(sees: Sees, fields: Fields): Fields | undefined {
  const names = seesNode(sees) ? serviceNames(sees, fields.names) : undefined;
  return names?.length || seesAll(sees) ? { names } : undefined;
}

function serviceNames(sees: Sees, list: unknown): unknown[] | undefined {
  return Array.isArray(list) ? list.filter((name) => seesService(sees, textOf(name))) : undefined;
}

function instanceRows(sees: Sees, list: unknown): Fields[] | undefined {
  return rowsOf(list, (row) => (seesPlace(sees, row) ? row : undefined));
}

function rowsOf(list: unknown, keep: (row: Fields) => Fields | undefined): Fields[] | undefined {
  return Array.isArray(list) ? list.map((row) => keep(fieldsOf(row))).filter((row) => row !== undefined) : undefined;
}

function textIfChanged(before: Fields, after: Fields): Buffer | undefined {
  try {
    const text = JSON.stringify(after);
    return text === JSON.stringify(before) ? undefined : Buffer.from(text);
  } catch {
    // It is nested too deeply to be written again.
    return Buffer.from('{}');
  }
}
