// A split gives percentages of a service's traffic to tags. This file says which splits are valid, and
// to which part an instance belongs; ../../resolve/shares.ts divides the traffic. Pure.

import type { Instance } from '../instances/instance.ts';
import { dnsLabel, quoted } from '../names/dns-label.ts';

export interface TagShare {
  /** As the operator wrote it. Tags are compared by their DNS labels. */
  readonly tag: string;
  /** From 0 to 100, in steps of 0.01. */
  readonly percent: number;
}

/** The order matters: an instance with several of the tags belongs to the first. */
export type Split = readonly TagShare[];

export const noSplit: Split = [];

const splitTagsMax = 16;
const tagBytesMax = 200;

/** Says why the split may not be stored; undefined if it may. */
export function splitProblem(split: Split): string | undefined {
  if (split.length > splitTagsMax) return `a split has at most ${splitTagsMax} tags`;
  const labels = split.map(({ tag }) => dnsLabel(tag));
  for (const [at, { percent, tag }] of split.entries()) {
    if (tag === '' || Buffer.byteLength(tag) > tagBytesMax || /\p{Cc}/u.test(tag)) {
      return `${quoted(tag)} is not a tag of 1 to ${tagBytesMax} bytes without control characters`;
    }
    if (labels.indexOf(labels[at]!) !== at) return `the tag ${quoted(tag)} is there twice`;
    if (!(percent >= 0 && percent <= 100) || toHundredth(percent) !== percent) {
      return `the share of ${quoted(tag)} is ${percent}; it must be from 0 to 100, with at most two decimals`;
    }
  }
  const left = remainderOf(split);
  return left < 0 ? `the shares add up to ${toHundredth(100 - left)}, which is more than 100` : undefined;
}

/** The percentage of the traffic for the instances that have none of the tags. */
export function remainderOf(split: Split): number {
  return toHundredth(split.reduce((left, { percent }) => left - percent, 100));
}

/** The part to which the instance belongs; undefined if it belongs to the remainder. */
export function tagShareOf({ tags }: Pick<Instance, 'tags'>, split: Split): TagShare | undefined {
  if (split.length === 0 || tags.length === 0) return undefined;
  const labels = tags.map((tag) => dnsLabel(tag));
  return split.find(({ tag }) => labels.includes(dnsLabel(tag)));
}

/** Whether the plain name of the service leaves the instance out. */
export function isHiddenBy(split: Split, instance: Pick<Instance, 'tags'>): boolean {
  return tagShareOf(instance, split)?.percent === 0;
}

/** `green=100 blue=0` */
export function splitText(split: Split): string {
  return split.map(({ tag, percent }) => `${tag}=${percent}`).join(' ');
}

/** Equal for splits that give the same instances a share of zero, and empty if there can be none. */
export function zeroSharesText(split: Split): string {
  const hasReserve = remainderOf(split) === 0;
  if (!hasReserve && split.every(({ percent }) => percent > 0)) return '';
  return JSON.stringify([hasReserve, split.map(({ percent, tag }) => [tag, percent === 0])]);
}

function toHundredth(percent: number): number {
  return Math.round(percent * 100) / 100 || 0;
}
