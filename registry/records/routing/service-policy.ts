// The policy of a service: which of its instances a client gets, if they have warnings or are in
// several zones or datacenters. This file has its stored form; the resolver applies it. Pure.

import { isWholeIn } from '../../../common/runtime/json-in.ts';
import { scriptWords, type Wording } from '../names/wording.ts';
import { isTextList, type Parsed, parseFields } from '../routing-value.ts';

/** Instances with a warning are left out, returned if no other passes anywhere, or always returned. */
export const warningRules = ['skip', 'last', 'use'] as const;
export type WarningRule = (typeof warningRules)[number];

export interface ServicePolicy {
  readonly preferZone: boolean;
  /** How many passing instances are enough for a zone or a datacenter; at least 1. */
  readonly minInstances: number;
  /** Other datacenters, the nearest first. */
  readonly failover: readonly string[];
  /** How long a nearer place must have had enough before clients go back to it. */
  readonly failbackMs: number;
  readonly warning: WarningRule;
}

export const policyDefaults: ServicePolicy = {
  preferZone: false,
  minInstances: 1,
  failover: [],
  failbackMs: 10_000,
  warning: 'skip',
};

export const policyLimits = { minInstances: 100_000, failover: 8, failbackMs: 3_600_000 } as const;

export function formatPolicy({ preferZone, minInstances, failover, failbackMs, warning }: ServicePolicy): string {
  return JSON.stringify({ preferZone, minInstances, failover, failbackMs, warning });
}

/** Missing fields have their defaults. */
export function parsePolicy(value: Buffer | string): Parsed<ServicePolicy> {
  const parsed = parseFields(value);
  if ('problem' in parsed) return parsed;
  const { preferZone, minInstances, failover, failbackMs, warning }: Record<string, unknown> = {
    ...policyDefaults,
    ...parsed.value,
  };
  if (typeof preferZone !== 'boolean') return { problem: 'field preferZone must be true or false' };
  if (!isWholeIn(minInstances, 1, policyLimits.minInstances)) {
    return { problem: `field minInstances must be a whole number from 1 to ${policyLimits.minInstances}` };
  }
  if (!isTextList(failover, policyLimits.failover)) {
    return { problem: `field failover must be a list of at most ${policyLimits.failover} names` };
  }
  if (!isWholeIn(failbackMs, 0, policyLimits.failbackMs)) {
    return { problem: `field failbackMs must be a whole number from 0 to ${policyLimits.failbackMs}` };
  }
  const rule = warningRules.find((each) => each === warning);
  if (rule === undefined) return { problem: `field warning must be one of ${warningRules.join(', ')}` };
  const names = [...new Set(failover.map((name) => name.toLowerCase()))];
  return { value: { preferZone, minInstances, failover: names, failbackMs, warning: rule } };
}

/** `own zone, then this datacenter, then dc2; enough is 2 passing` */
export function policyText(
  { failover, minInstances, preferZone, warning }: ServicePolicy,
  words: Wording = scriptWords,
): string {
  const places = [...(preferZone ? ['own zone'] : []), 'this datacenter', ...failover];
  const where =
    places.length === 1
      ? 'all of this datacenter'
      : `${places.join(', then ')}; ${words('enough is N passing').replace('N', String(minInstances))}`;
  return where + warningTexts[warning];
}

const warningTexts: Readonly<Record<WarningRule, string>> = {
  skip: '',
  last: '; instances with a warning if no other passes',
  use: '; a warning counts as passing',
};
