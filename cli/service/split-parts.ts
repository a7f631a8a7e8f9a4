// The parts into which a split divides a service, as commands list them: its tags, and the remainder,
// whose tag is empty. Pure.

import type { Instance } from '../../registry/model/instance.ts';
import { remainderOf, type Split, type TagShare, tagShareOf } from '../../registry/model/split.ts';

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
