// What the subject of a journal entry was like before it. The registry has only the present, so an entry
// that removes an instance or a node, or replaces tags or a split, keeps what the past shows of them.

import type { Split } from '../routing/split.ts';

export interface Former {
  /** Of a node; for an instance, with its port. */
  readonly address?: string | undefined;
  readonly zone?: string | undefined;
  /** The tags of an instance, or the labels of a node: `rack=r1`. */
  readonly tags?: readonly string[] | undefined;
  /** Absent if the rules had none. */
  readonly split?: Split | undefined;
}

/** An entry has about 1 KiB at most, and a single tag may have more. */
const tagsCharsMax = 300;

/** Leaves out the tags that do not fit. */
export function formerFacts({ address, tags = [], zone }: Omit<Former, 'split'>): Former {
  const kept: string[] = [];
  let room = tagsCharsMax;
  for (const tag of tags) {
    if (tag.length >= room) continue;
    kept.push(tag);
    room -= tag.length + 1;
  }
  return { ...(address && { address }), ...(zone && { zone }), ...(kept.length > 0 && { tags: kept }) };
}

/** Leaves out the fields that cannot be read. */
export function unpackFormer(packed: unknown): Former | undefined {
  if (typeof packed !== 'object' || packed === null) return undefined;
  const { address, split, tags, zone }: { readonly [Field in keyof Former]?: unknown } = packed;
  return {
    ...(typeof address === 'string' && { address }),
    ...(typeof zone === 'string' && { zone }),
    ...(Array.isArray(tags) && { tags: tags.filter((tag) => typeof tag === 'string') }),
    ...(Array.isArray(split) && {
      split: split.filter((share) => typeof share?.tag === 'string' && typeof share.percent === 'number'),
    }),
  };
}
