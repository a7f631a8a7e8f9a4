// Tags that follow checks, such as `primary`. The agent adds them to the `tags` of an instance, so readers of every
// release obey them. The checks themselves are stored apart from `checks`, because they say nothing about health.
//
// Worked example: `tags: [v16]`, and a passing check with `tag: primary` -> the record has the tags `v16` and
// `primary`. `checkedTags` gives `primary`, and `fixedTags` gives `v16`.

import type { Instance, TagCheck } from './instance.ts';

type Tagged = Pick<Instance, 'tags' | 'tagChecks'>;

/** The tags whose checks all pass. */
export function passedTags(checks: readonly Pick<TagCheck, 'status' | 'tag'>[]): string[] {
  const failed = new Set(checks.flatMap(({ status, tag }) => (status === 'passing' ? [] : tag)));
  return [...new Set(checks.map(({ tag }) => tag))].filter((tag) => !failed.has(tag));
}

/** The tags that the instance has because of checks. */
export function checkedTags({ tagChecks = [], tags }: Tagged): string[] {
  return tags.filter((tag) => tagChecks.some((check) => check.tag === tag));
}

/** The tags of its definition. */
export function fixedTags({ tagChecks = [], tags }: Tagged): string[] {
  return tags.filter((tag) => !tagChecks.some((check) => check.tag === tag));
}

/** `has the tag primary`, or `lacks the tag primary: http: 503 Service Unavailable`. */
export function tagText({ tagChecks = [], tags }: Tagged, tag: string): string {
  if (tags.includes(tag)) return `has the tag ${tag}`;
  const checks = tagChecks.filter((check) => check.tag === tag);
  const failing = checks.find(({ status }) => status !== 'passing');
  if (failing !== undefined) return `lacks the tag ${tag}: ${failing.id}: ${failing.output || 'no result yet'}`;
  // Only the keeper takes a tag away whose checks have passed.
  return `lacks the tag ${tag}: ${checks.length > 0 ? 'it is held, and another instance has the tag' : 'no check sets it'}`;
}

/** One text for each tag that a check decides. */
export function tagTexts(instance: Tagged): string[] {
  return Array.from(new Set(instance.tagChecks?.map(({ tag }) => tag)), (tag) => tagText(instance, tag));
}
