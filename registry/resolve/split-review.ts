// Compares a split with the instances that it would divide, and says what is probably a mistake. Pure.

import { firstNames } from '../../common/printable-text.ts';
import { type Instance, isServing } from '../records/instances/instance.ts';
import { dnsLabel, quoted } from '../records/names/dns-label.ts';
import { remainderOf, type Split, type TagShare, tagShareOf } from '../records/routing/split.ts';
import { byService, emptiedServices, firstChoice } from './split-parts.ts';

const listed = (names: readonly string[]): string => firstNames(names.toSorted(), 10);

/** The causes for which a command refuses the split without --force. A tag may keep the share that it has in `before`. */
export function splitRefusals(split: Split, instances: readonly Instance[], before: Split = []): string[] {
  const isRaised = ({ percent, tag }: TagShare): boolean =>
    percent > (before.find((it) => it.tag === tag)?.percent ?? 0);
  const served = new Set(instances.filter(isServing).map((instance) => tagShareOf(instance, split)));
  const emptied = emptiedServices(split, instances);
  return [
    ...split.filter((share) => isRaised(share) && !served.has(share)).map((it) => whyEmpty(it, split, instances)),
    ...(emptied.length === 0 ? [] : [`this split hides every available instance of ${listed(emptied)}`]),
  ];
}

/** `instances`: those of nearer datacenters come first. */
export function splitWarnings(split: Split, instances: readonly Instance[]): string[] {
  const available = instances.filter(isServing);
  const preferred = [...byService(available).values()].flatMap((members) => firstChoice(split, members));
  const warnings = split.flatMap((share) => {
    const belongs = (instance: Instance): boolean => tagShareOf(instance, split) === share;
    if (share.percent === 0) {
      return instances.some(belongs) ? [] : `${share.tag}=0 hides nothing yet: ${whyEmpty(share, split, instances)}`;
    }
    if (preferred.some(belongs) || !available.some(belongs)) return [];
    return `${share.tag} gets no traffic while instances with a better priority or in a nearer datacenter are enough`;
  });
  if (remainderOf(split) > 0 && preferred.length > 0 && available.every((it) => tagShareOf(it, split) !== undefined)) {
    warnings.push(
      `no available instance is left for the other ${remainderOf(split)} %, so the listed tags get that too`,
    );
  }
  const away = available[0]?.datacenter === undefined ? preferred[0]?.datacenter : undefined;
  if (away === undefined) return warnings;
  return [...warnings, `this split hides every available instance of this datacenter, so clients go to ${away}`];
}

function whyEmpty(share: TagShare, split: Split, instances: readonly Instance[]): string {
  const tag = quoted(share.tag);
  const tagged = instances.filter(({ tags }) => tags.some((each) => dnsLabel(each) === dnsLabel(share.tag)));
  const taken = tagged.find((instance) => share.percent === 0 || isServing(instance));
  if (taken !== undefined) {
    return `instances with the tag ${tag} belong to ${quoted(tagShareOf(taken, split)!.tag)}, which is listed first`;
  }
  if (instances.length === 0) return `no instance is registered, so none has the tag ${tag}`;
  const tags = [...new Set(instances.filter(isServing).flatMap((instance) => instance.tags))];
  const known = tags.length === 0 ? 'no available instance has a tag' : `available tags: ${listed(tags)}`;
  return `no instance ${tagged.length === 0 ? `has the tag ${tag}` : `with the tag ${tag} is available`} (${known})`;
}
