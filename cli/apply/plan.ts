// Compares the files with the stored settings, and says which records get which values (DESIGN.md). Pure.

import { objectIn } from '../../common/runtime/json-in.ts';
import { intentionChangeText } from '../../registry/records/intentions/intention-change.ts';
import { everyService } from '../../registry/records/routing/routing-keys.ts';
import { aliasChangeText } from '../../registry/records/routing/service-alias.ts';
import { chosenWarningRules, policyDefaults } from '../../registry/records/routing/service-policy.ts';
import { rulesChangeText } from '../../registry/records/routing/service-rules.ts';
import { settingFields } from '../../registry/records/routing/traffic-settings.ts';
import {
  type FilePosition,
  policyFields,
  type SectionName,
  type ServiceRecords,
  type SettingKind,
  sectionOf,
  type WantedService,
} from './settings.ts';
import { kindNames, type StoredService, settingKinds } from './stored-settings.ts';

export interface RecordChange {
  readonly kind: SettingKind;
  readonly key: string;
  /** Undefined deletes the record. */
  readonly value: string | undefined;
  /** `idle-timeout 5m (was 1m)` */
  readonly text: string;
  /** The revision that the write compares; 0 if the record is absent. */
  modRevision: number;
}

export interface ServicePlan {
  readonly service: string;
  readonly stored: StoredService;
  readonly wanted: WantedService;
  readonly after: ServiceRecords;
  readonly changes: readonly RecordChange[];
}

export interface PlanInput {
  readonly wanted: ReadonlyMap<string, WantedService>;
  readonly stored: ReadonlyMap<string, StoredService>;
  readonly prunes: boolean;
  readonly nowMs: number;
}

const noneStored: StoredService = { records: {}, rows: {}, problems: {} };
const noneWanted: WantedService = { places: {} };

/** All services that are wanted or stored, in the order of the writes. */
export function planOf({ nowMs, prunes, ...all }: PlanInput): ServicePlan[] {
  const plans = [...new Set([...all.wanted.keys(), ...all.stored.keys()])].sort().map((service): ServicePlan => {
    const [stored, wanted] = [all.stored.get(service) ?? noneStored, all.wanted.get(service) ?? noneWanted];
    const after = recordsAfter(prunes ? {} : stored.records, { ...wanted, ...orderedSplit(wanted, stored) });
    const changes = kindNames.flatMap((kind): RecordChange[] => {
      const isReplaced =
        prunes || wanted[sectionOf(kind)] !== undefined || (kind === 'rules' && wanted.split !== undefined);
      const repair = isReplaced && stored.problems[kind] ? 'the unreadable record is dropped' : '';
      const text = [repair, changeText(kind, stored.records, after)].filter(Boolean).join(', ');
      if (text === '') return [];
      const row = stored.rows[kind];
      const isNew = kind === 'intention' && stored.records.intention === undefined;
      const kept = isNew ? { createdMs: nowMs } : objectIn(repair ? undefined : row?.value);
      const value = after[kind] && JSON.stringify({ ...kept, ...(kind === 'rules' && noRuleFields), ...after[kind] });
      const key = settingKinds[kind].prefix + service;
      return [{ kind, key, value: value === '{}' ? undefined : value, text, modRevision: row?.modRevision ?? 0 }];
    });
    return { service, stored, wanted, after, changes };
  });
  const turnOf = (plan: ServicePlan): number => (plan.service === everyService ? 1 : losesSplit(plan) ? 2 : 0);
  return plans.sort((a, b) => turnOf(a) - turnOf(b));
}

export function losesSplit({ after, stored }: ServicePlan): boolean {
  return stored.records.rules?.split !== undefined && after.rules?.split === undefined;
}

export function changeOf({ changes }: ServicePlan, kind: SettingKind): RecordChange | undefined {
  return changes.find((change) => change.kind === kind);
}

/** A section that no file has is one that is pruned. */
export function placeIn({ service, wanted }: ServicePlan, ...sections: readonly SectionName[]): FilePosition {
  const place = sections.map((section) => wanted.places[section]).find(Boolean);
  return place ?? { file: '--prune', line: null, field: `services.${service}.${sections[0]}` };
}

const noRuleFields = Object.fromEntries([...settingFields, 'split'].map((field) => [field, undefined]));

/** A mapping with the stored tags keeps their order, so that no instance changes its part. */
function orderedSplit({ isSplitOrdered, split }: WantedService, stored: StoredService): Pick<WantedService, 'split'> {
  const kept = (stored.records.rules?.split ?? []).map(({ tag }) => split?.find((share) => share.tag === tag));
  return !isSplitOrdered && kept.length === split?.length && kept.every((it) => it !== undefined)
    ? { split: kept }
    : {};
}

function recordsAfter(kept: ServiceRecords, wanted: WantedService): ServiceRecords {
  const { intention, policy, rules, split } = wanted;
  const { split: keptSplit, ...keptRules } = kept.rules ?? {};
  const shares = split ?? keptSplit;
  return {
    rules: { ...(rules ?? keptRules), ...(shares?.length ? { split: shares } : {}) },
    policy: policy ?? kept.policy,
    alias: wanted['alias-of'] ?? kept.alias,
    intention:
      intention === undefined
        ? kept.intention
        : { mode: intention.mode ?? 'log', callers: intention.callers, networks: intention.networks },
  };
}

/** Empty if both mean the same. */
function changeText(kind: SettingKind, before: ServiceRecords, after: ServiceRecords): string {
  if (kind === 'rules') return rulesChangeText({ before: before.rules ?? {}, after: after.rules ?? {} });
  if (kind === 'intention') return intentionChangeText({ before: before.intention, after: after.intention });
  if (kind === 'alias') return aliasChangeText(before.alias, after.alias);
  if (after.policy === undefined) return before.policy === undefined ? '' : 'removed';
  const was = policyFields(before.policy ?? policyDefaults);
  const texts = [...policyFields(after.policy)].flatMap(([name, value]) => {
    const [is, old] = [`${value}` || 'none', `${was.get(name)}` || 'none'];
    const isImplied =
      name === 'node-warning' &&
      after.policy!.warning !== (before.policy ?? policyDefaults).warning &&
      chosenWarningRules(after.policy!).nodeWarning === undefined;
    return is === old || isImplied ? [] : `${name} ${is}${before.policy === undefined ? '' : ` (was ${old})`}`;
  });
  return texts.join(', ') || (before.policy === undefined ? 'the defaults' : '');
}
