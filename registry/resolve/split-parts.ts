// The parts into which a split divides a service, and the instances that it leaves to clients. The
// remainder is the part whose tag is empty. Pure.

import { type Instance, isServing } from '../records/instances/instance.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { policyDefaults, type ServicePolicy, warningRuleOf } from '../records/routing/service-policy.ts';
import { isHiddenBy, remainderOf, type Split, type TagShare, tagShareOf } from '../records/routing/split.ts';
import { sharesOf } from './shares.ts';

/** Empty without a split. */
export function partsOf(split: Split): TagShare[] {
  return split.length === 0 ? [] : [...split, { tag: '', percent: remainderOf(split) }];
}

export function tagOf(instance: Pick<Instance, 'tags'>, split: Split): string {
  return tagShareOf(instance, split)?.tag ?? '';
}

export function partName(tag: string): string {
  return tag || '(others)';
}

/** Marks an instance that clients would get if a split hid the others. */
export function withFallbackMark(instance: Instance, policy: ServicePolicy = policyDefaults): Instance {
  const isFallback = instance.status === 'warning' && warningRuleOf(policy, instance) === 'last';
  return isFallback ? { ...instance, isFallback } : instance;
}

/** The labels of the services that have available instances, all of which the split hides. */
export function emptiedServices(split: Split, instances: readonly Instance[]): string[] {
  return [...byService(instances.filter((instance) => isServing(instance) || instance.isFallback))]
    .filter(([, members]) => members.every((instance) => isHiddenBy(split, instance)))
    .map(([label]) => label);
}

export function byService(instances: readonly Instance[]): ReadonlyMap<string, Instance[]> {
  return Map.groupBy(instances, ({ service }) => labelOfService(service));
}

/** Datacenters and priorities choose before the split does. */
export function firstChoice(split: Split, available: readonly Instance[]): Instance[] {
  const shown = available.filter((instance) => !isHiddenBy(split, instance));
  const nearest = shown.filter(({ datacenter }) => datacenter === shown[0]!.datacenter);
  const best = nearest.reduce((lowest, { priority }) => Math.min(lowest, priority), Infinity);
  return nearest.filter(({ priority }) => priority === best);
}

/** By tag, from 0 to 1: the shares of the parts that have available instances. */
export function wantedShares(split: Split, instances: readonly Instance[]): ReadonlyMap<string, number> {
  const candidates = firstChoice(split, instances.filter(isServing)).map((instance) => ({ instance }));
  return new Map(sharesOf(candidates, split).map(({ share, tag }) => [tag, share]));
}
