// The agent's one rule book: what an event does to a row, and which effects follow. Sources only
// submit events, and service-table.ts only carries out effects. Pure.

import { unreachable } from '../../common/runtime/assert.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { ChangeNote } from '../../registry/records/journal/change-note.ts';
import { holderText } from '../../registry/records/leases/lease-record.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { SourcedCheck, SourcedService } from '../definitions/definition-files.ts';
import { isGuess } from '../definitions/recovered-fields.ts';
import { definitionLimits, type ServiceDefinition } from '../definitions/service-definition.ts';
import { healthCheckId, healthReport } from '../docker/container-checks.ts';
import type { ContainerService } from '../docker/containers.ts';
import { Refusal, unknownCheck, unknownService } from '../refusal.ts';
import { checkName } from '../store/check-states.ts';
import { type EntryKind, entryKey } from '../store/registration-store.ts';
import { appliesTo, type CatalogTags } from './catalog-tags.ts';
import { beginMaintenance, nodeSubject } from './maintenance.ts';
import { apiSource, chosenChecks, chosenService, type Registered, type Row, type StoredPart } from './row.ts';

export type RowEvent =
  /** The definition directory was read. Undefined: no file has this id. */
  | { readonly kind: 'file'; readonly service: SourcedService | undefined }
  | { readonly kind: 'file checks'; readonly checks: ReadonlyMap<string, SourcedCheck> }
  /** Undefined: the container has ended. */
  | { readonly kind: 'container'; readonly service: ContainerService | undefined }
  /** The store has this, from the disk or from the registry. */
  | { readonly kind: 'stored'; readonly part: StoredPart }
  /** `renews`: the ids of the checks that the request names. */
  | { readonly kind: 'register'; readonly api: Registered<ServiceDefinition>; readonly renews: ReadonlySet<string> }
  | { readonly kind: 'deregister'; readonly note: ChangeNote }
  /** A client has set them through the catalog. Undefined: those of the definition count again. */
  | { readonly kind: 'tags'; readonly tags: CatalogTags | undefined }
  /** A check of the node. Undefined deregisters it. */
  | { readonly kind: 'check'; readonly id: string; readonly check: Registered<CheckDefinition> | undefined }
  /** Without a reason, it ends. */
  | { readonly kind: 'maintenance'; readonly reason: string | undefined }
  | { readonly kind: 'critical for too long'; readonly checkId: string };

export type Effect =
  /** Undefined removes the entry. A client gets its answer when the disk has all of these. */
  | { readonly kind: 'save'; readonly key: string; readonly value: unknown }
  /** Takes back a guess. Unlike a removal, this spares an entry in a file that cannot be read. */
  | { readonly kind: 'withdraw'; readonly key: string }
  /** Stops the checks and deletes the record. `note` is for the journal of the registry. */
  | { readonly kind: 'stop'; readonly note: ChangeNote | undefined }
  /** Makes checks and record follow the row. The checks in `renews` start a new TTL. */
  | { readonly kind: 'run'; readonly renews?: ReadonlySet<string> }
  | { readonly kind: 'report'; readonly checkId: string; readonly status: CheckStatus; readonly note: string };

/** What the rules need to know besides the row. */
export interface Circumstances {
  readonly node: string;
  readonly wallMs: number;
  /** Why the agent has no room for this service; undefined if it has. */
  refusalOf(definition: ServiceDefinition): string | undefined;
  /** Whether the disk has refused the last change of this entry. */
  isUnsaved(key: string): boolean;
}

export interface Outcome {
  readonly row: Row;
  readonly effects: readonly Effect[];
}

/** Throws a Refusal for a client's request that the row does not allow. */
export function transition(row: Row, event: RowEvent, now: Circumstances): Outcome {
  const outcome = outcomeOf(row, event, now);
  const { catalogTags } = outcome.row;
  // At the start, the stored part comes before the files.
  if (catalogTags === undefined || event.kind === 'stored') return outcome;
  const chosen = chosenService(outcome.row);
  const stays = chosen === undefined ? chosenService(row) === undefined : appliesTo(catalogTags, chosen.definition);
  if (stays) return outcome;
  const effects = [...outcome.effects, save('tags', row.id, undefined)];
  return { row: { ...outcome.row, catalogTags: undefined }, effects };
}

function outcomeOf(row: Row, event: RowEvent, now: Circumstances): Outcome {
  switch (event.kind) {
    case 'file': {
      // Reading the files again gives a service that stayed critical another chance.
      const abandoned = row.abandoned === row.file?.definition ? undefined : row.abandoned;
      const isGone = row.file !== undefined && event.service === undefined;
      const removal = isGone ? ownNote(now, `no longer defined in ${row.file?.source}`) : undefined;
      return redefined(row, { ...row, file: event.service, abandoned }, removal);
    }
    case 'file checks':
      return { row: { ...row, fileChecks: event.checks }, effects: [{ kind: 'run' }] };
    case 'container':
      return containerChanged(row, event.service, now);
    case 'stored':
      return followed(row, { ...row, ...event.part });
    case 'register': {
      if (row.file !== undefined) throw new Refusal(409, `ID: ${quote(row.id)} is defined in ${row.file.source}`);
      const refusal = now.refusalOf(event.api.definition);
      if (refusal !== undefined) throw new Refusal(429, refusal);
      return {
        row: { ...row, api: event.api },
        effects: [save('service', row.id, event.api.fields), { kind: 'run', renews: event.renews }],
      };
    }
    case 'deregister':
      return deregistered(row, event.note, now);
    case 'tags': {
      const { tags } = event;
      const definition = chosenService(row)?.definition;
      const isOutdated = tags !== undefined && (definition === undefined || !appliesTo(tags, definition));
      if (isOutdated || JSON.stringify(tags) === JSON.stringify(row.catalogTags)) return { row, effects: [] };
      return followed(row, { ...row, catalogTags: tags }, [save('tags', row.id, tags)]);
    }
    case 'check':
      return nodeCheckChanged(row, event, now);
    case 'maintenance': {
      if (row.id !== nodeSubject && chosenService(row) === undefined) throw unknownService(row.id);
      // Enabling it again keeps the first reason, as in Consul.
      const { reason } = event;
      const maintenance = reason === undefined ? undefined : (row.maintenance ?? beginMaintenance(reason, now.wallMs));
      return followed(row, { ...row, maintenance }, [save('maintenance', row.id, maintenance)]);
    }
    case 'critical for too long': {
      const note = absenceNote(now, `check ${event.checkId} was critical for too long`);
      const chosen = chosenService(row);
      if (chosen?.source !== apiSource) return followed(row, { ...row, abandoned: chosen?.definition }, [], note);
      const ended = deregistered(row, note, now);
      return hasGuess(row) ? { ...ended, effects: ended.effects.map(asWithdrawal) } : ended;
    }
    default:
      return unreachable(event);
  }
}

/** Adds the effects that make the running service that of the new row. */
function followed(before: Row, row: Row, saves: readonly Effect[] = [], note?: ChangeNote): Outcome {
  const [was, is] = [chosenService(before), chosenService(row)];
  if (was !== undefined && is === undefined) return { row, effects: [...saves, { kind: 'stop', note }] };
  const isSame =
    was?.definition === is?.definition &&
    was?.source === is?.source &&
    before.maintenance === row.maintenance &&
    before.catalogTags === row.catalogTags;
  return { row, effects: isSame && row.id !== nodeSubject ? saves : [...saves, { kind: 'run' }] };
}

/** A file or a container has changed. `removal`: why, if it is gone. */
function redefined(before: Row, changed: Row, removal: ChangeNote | undefined): Outcome {
  let row = changed;
  const saves: Effect[] = [];
  const isDefined = (row.file ?? row.container) !== undefined;
  if (hasGuess(row) && (isDefined || (before.file ?? before.container) !== undefined)) {
    row = { ...row, api: undefined };
    saves.push({ kind: 'withdraw', key: entryKey('service', row.id) });
  }
  if (removal && !isDefined && row.api === undefined && row.maintenance !== undefined) {
    row = { ...row, maintenance: undefined };
    saves.push(save('maintenance', row.id, undefined));
  }
  return followed(before, row, saves, removal);
}

function containerChanged(before: Row, container: ContainerService | undefined, now: Circumstances): Outcome {
  const changed = { ...before, container };
  if (container === undefined) {
    return redefined(before, changed, before.container && absenceNote(now, `${before.container.source} has ended`));
  }
  // It is submitted again with the next change of any container.
  if (chosenService(before) === undefined && now.refusalOf(container.definition) !== undefined)
    return { row: before, effects: [] };
  const { row, effects } = redefined(before, changed, undefined);
  if (container.health === undefined || chosenService(row) !== container) return { row, effects };
  const checkId = healthCheckId(row.id);
  return { row, effects: [...effects, { kind: 'report', checkId, ...healthReport(container.health) }] };
}

function deregistered(before: Row, note: ChangeNote, now: Circumstances): Outcome {
  const { api, file, id } = before;
  if (api === undefined) {
    const source = chosenService(before)?.source;
    if (source !== undefined) throw new Refusal(409, `service ${quote(id)} is defined in ${source}: remove it there`);
    // A client that got a 500 for it may try again.
    if (!now.isUnsaved(entryKey('service', id))) throw unknownService(id);
  }
  const removal = save('service', id, undefined);
  // It was hidden, and the file's service goes on.
  if (file !== undefined) return { row: { ...before, api: undefined }, effects: [removal] };
  const reports = (api?.definition.checks ?? []).map((check) => save('report', checkName(id, check.id), undefined));
  return {
    row: { ...before, api: undefined, maintenance: undefined },
    // A container with the same id starts from scratch.
    effects: [removal, save('maintenance', id, undefined), ...reports, { kind: 'stop', note }, { kind: 'run' }],
  };
}

function nodeCheckChanged(row: Row, { id, check }: RowEvent & { kind: 'check' }, now: Circumstances): Outcome {
  const file = row.fileChecks?.get(id)?.source;
  const apiChecks = new Map(row.apiChecks);
  if (check === undefined) {
    if (file !== undefined) throw new Refusal(409, `check ${quote(id)} is defined in ${file}: remove it there`);
    if (!apiChecks.delete(id) && !now.isUnsaved(entryKey('check', id))) throw unknownCheck(id);
  } else {
    if (file !== undefined) throw new Refusal(409, `CheckID: ${quote(id)} is defined in ${file}`);
    if (!apiChecks.has(id) && chosenChecks(row).length >= definitionLimits.checksPerNode) {
      throw new Refusal(429, `this node has ${definitionLimits.checksPerNode} checks of its own, the maximum`);
    }
    apiChecks.set(id, check);
  }
  return followed(row, { ...row, apiChecks }, [save('check', id, check?.fields)]);
}

/** The registration whose checks a client may change. Throws a Refusal if there is none. */
export function editable({ api, file, id }: Row): Registered<ServiceDefinition> {
  if (file !== undefined) {
    throw new Refusal(409, `service ${quote(id)} is defined in ${file.source}: change its checks there`);
  }
  if (api === undefined) throw new Refusal(404, `ServiceID ${quote(id)} does not exist on this agent`);
  return api;
}

function hasGuess({ api }: Row): boolean {
  return api !== undefined && isGuess(api.fields);
}

function asWithdrawal(effect: Effect): Effect {
  return effect.kind === 'save' ? { kind: 'withdraw', key: effect.key } : effect;
}

function save(kind: EntryKind, id: string, value: unknown): Effect {
  return { kind: 'save', key: entryKey(kind, id), value };
}

function ownNote({ node }: Circumstances, why: string): ChangeNote {
  return { by: holderText({ node, holder: 'agent' }), why };
}

/** Nobody has removed the service, so it may return. */
function absenceNote(now: Circumstances, why: string): ChangeNote {
  return { ...ownNote(now, why), keepsDrain: true };
}

function quote(text: string): string {
  return JSON.stringify(text);
}
