// The settings of a service, as a file has them and as the cluster stores them, and the names and values
// with which a file writes them. Pure.

import type { FileFinding } from '../../common/files/file-finding.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import { entriesOf } from '../../registry/records/intentions/intention-change.ts';
import type { ServiceAlias } from '../../registry/records/routing/service-alias.ts';
import {
  chosenWarningRules,
  policyDefaults,
  type ServicePolicy,
} from '../../registry/records/routing/service-policy.ts';
import type { ServiceRules } from '../../registry/records/routing/service-rules.ts';
import { type Split, splitText, tagShareOf } from '../../registry/records/routing/split.ts';
import {
  settingFields,
  type TrafficSettings,
  trafficSettings,
} from '../../registry/records/routing/traffic-settings.ts';
import type { policyOptions } from '../sites/policy-options.ts';

export const sectionNames = ['rules', 'split', 'policy', 'intention', 'alias-of'] as const;
export type SectionName = (typeof sectionNames)[number];

/** For all files of a run together, so that it fits into 768 MiB of memory. */
export const settingsLimits = { services: 10_000, files: 10_000, bytes: 8 * 2 ** 20, parts: 1e6, lexemes: 1.5e6 };

export type FilePosition = Pick<FileFinding, 'field' | 'file' | 'line'>;

/** What the files say about one service. */
export interface WantedService {
  rules?: TrafficSettings;
  split?: Split;
  /** The split was a list. The order of a mapping has no meaning, because tools sort its keys. */
  isSplitOrdered?: boolean;
  policy?: ServicePolicy;
  'alias-of'?: ServiceAlias;
  intention?: Omit<Intention, 'mode'> & { readonly mode: Intention['mode'] | undefined; readonly lacksAllow?: true };
  readonly places: Partial<Record<SectionName, FilePosition>>;
}

/** The records of one service. */
export interface ServiceRecords {
  readonly rules?: ServiceRules | undefined;
  readonly policy?: ServicePolicy | undefined;
  readonly intention?: Intention | undefined;
  readonly alias?: ServiceAlias | undefined;
}

export type SettingKind = keyof ServiceRecords;

/** The section that has a record. The record of the rules has the split too. */
export function sectionOf(kind: SettingKind): SectionName {
  return kind === 'alias' ? 'alias-of' : kind;
}

/** Mappings are maps, because an object would reorder the tags of a split that are numbers. */
export type Written = string | number | boolean | readonly Written[] | ReadonlyMap<string, Written>;

/** All fields, with the names of the flags. */
export function policyFields(policy: ServicePolicy): ReadonlyMap<string, Written> {
  const fields: Record<keyof typeof policyOptions, Written> = {
    'prefer-zone': policy.preferZone,
    'min-instances': policy.minInstances,
    failover: policy.failover,
    'failback-after': formatDuration(policy.failbackMs),
    warning: policy.warning,
    'node-warning': policy.nodeWarning,
  };
  return new Map(Object.entries(fields));
}

/** The order of a split that was a mapping. The smallest share comes first, so that a broad tag does not take a canary. */
export function inUsualOrder(split: Split): Split {
  return split.toSorted((a, b) => a.percent - b.percent || (a.tag < b.tag ? -1 : 1));
}

/** The tags of the split that some instance has together, so that their order matters. */
export function rivalTags(split: Split, instances: readonly Instance[]): string[] {
  const ofEach = instances.map((instance) => split.filter((share) => tagShareOf(instance, [share])));
  return ofEach.find(({ length }) => length > 1)?.map(({ tag }) => tag) ?? [];
}

/** The sections that are not empty. A policy with only defaults counts, because it replaces that of `*`. */
export function sectionsOf(
  { alias, intention, policy, rules = {} }: ServiceRecords,
  instances: readonly Instance[],
): ReadonlyMap<SectionName, Written> {
  const sections = new Map<SectionName, Written>();
  const settings = settingFields.flatMap((field): [string, Written][] => {
    const [{ format, name }, value] = [trafficSettings[field], rules[field]];
    return value === undefined ? [] : [[name, format(value) === String(value) ? value : format(value)]];
  });
  if (settings.length > 0) sections.set('rules', new Map(settings));
  const { split = [] } = rules;
  const mapOf = (shares: Split): Written => new Map(shares.map(({ percent, tag }) => [tag, percent]));
  const needsList = splitText(split) !== splitText(inUsualOrder(split)) && rivalTags(split, instances).length > 0;
  if (split.length > 0) sections.set('split', needsList ? split.map((it) => mapOf([it])) : mapOf(inUsualOrder(split)));
  if (policy !== undefined) {
    const [defaults, chosen] = [policyFields(policyDefaults), chosenWarningRules(policy)];
    const isWritten = ([name, it]: readonly [string, Written]): boolean => {
      if (name === 'warning') return chosen.warning !== undefined;
      return name === 'node-warning' ? chosen.nodeWarning !== undefined : `${it}` !== `${defaults.get(name)}`;
    };
    sections.set('policy', new Map([...policyFields(policy)].filter(isWritten)));
  }
  if (intention !== undefined)
    sections.set('intention', new Map(Object.entries({ mode: intention.mode, allow: entriesOf(intention) })));
  if (alias !== undefined) sections.set('alias-of', alias.service);
  return sections;
}
