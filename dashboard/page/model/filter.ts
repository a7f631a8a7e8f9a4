// What a user types to find services: `tag:v1 node:host-3 is:failing cart`. All words must match; a
// word without a colon is part of the name of the service, or of the id of an instance.

import { type Condition, conditions, deliberateNote } from '../../../registry/overview/condition.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { rowCondition } from './row-condition.ts';

export interface Filter {
  readonly matches: (row: ServiceRow) => boolean;
  /** Words that cannot be understood, in the form of an error; empty if there are none. */
  readonly problem: string;
}

type Test = (row: ServiceRow) => boolean;

const available: readonly Condition[] = ['errors', 'failing', 'flapping', 'warning', 'missing', 'held', 'paused', 'ok'];

/** What `is:` accepts besides the names of the conditions. */
const groups: Readonly<Record<string, readonly Condition[]>> = {
  failing: ['down', 'errors', 'failing', 'flapping', 'warning', 'missing'],
  available,
  answered: available,
};

export function parseFilter(text: string): Filter {
  const problems: string[] = [];
  const tests = text
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '')
    .map((word): Test => {
      const colon = word.indexOf(':');
      const value = word.slice(colon + 1);
      const key = word.slice(0, Math.max(0, colon));
      if (colon <= 0) return ({ name, ids }) => [name, ...ids].some((each) => each.toLowerCase().includes(word));
      // While a value is being typed, nothing disappears.
      if (value === '') return () => true;
      if (key === 'tag') return ({ tags }) => tags.some((tag) => tag.toLowerCase().includes(value));
      if (key === 'node') return ({ nodes }) => nodes.some((node) => node.toLowerCase().includes(value));
      if (key === 'is' && 'paused'.startsWith(value)) return ({ states }) => deliberateNote(states) !== '';
      const wanted = groups[value] ?? conditions.filter((condition) => condition.startsWith(value));
      if (key === 'is' && wanted.length > 0) return (row) => wanted.includes(rowCondition(row));
      problems.push(
        key === 'is' ? `is: ${conditions.join(', ')}` : `"${key}:" is not a filter; use tag:, node: or is:`,
      );
      return () => true;
    });
  return { matches: (row) => tests.every((test) => test(row)), problem: problems[0] ?? '' };
}
