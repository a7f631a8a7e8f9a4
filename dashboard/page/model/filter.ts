// What a user types to find services: `tag:v1 node:host-3 is:failing cart`. All words must match. Any other
// word is a part of the name of the service, of an alias, or of the id or address of an instance.

import { type Condition, conditions, deliberateNote } from '../../../registry/overview/condition.ts';
import { instanceStates, letterOf } from '../../../registry/overview/instance-state.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
import { markWord } from './mark-shapes.ts';
import { rowCondition } from './row-condition.ts';

export interface Filter {
  readonly matches: (row: ServiceRow) => boolean;
  /** Words that cannot be understood, in the form of an error; empty if there are none. */
  readonly problem: string;
}

type Test = (row: ServiceRow) => boolean;

const among =
  (...wanted: readonly Condition[]): Test =>
  (row) =>
    wanted.includes(rowCondition(row));
const isAvailable: Test = (row) => row.answered > 0;

/** What `is:` accepts: the conditions of services, and the states that any instance may have. */
const stateTests: ReadonlyMap<string, Test> = new Map([
  ...conditions.map((name): [string, Test] => [name, among(name)]),
  ...instanceStates
    .filter((state) => !conditions.some((name) => name === state))
    .map((state): [string, Test] => [markWord(state), ({ states }) => states.includes(letterOf(state))]),
  ['failing', among('down', 'errors', 'failing', 'flapping', 'warning', 'missing')],
  ['paused', ({ states }) => deliberateNote(states) !== ''],
  ['available', isAvailable],
  ['answered', isAvailable],
]);

export function parseFilter(text: string): Filter {
  const problems: string[] = [];
  const tests = wordsOf(text).map((word): Test => {
    // An address has a dot, a digit or a second colon.
    const [, key, value = ''] = /^([a-z]+):(?!:)(.*)/.exec(word) ?? [];
    if (key === undefined)
      return ({ addresses, aliases = [], ids, name }) => hasWord([name, ...aliases, ...ids, ...addresses], word);
    // While a value is being typed, nothing disappears.
    if (value === '') return () => true;
    if (key === 'tag') return ({ tags }) => tags.some((tag) => tag.toLowerCase() === value);
    if (key === 'node') return ({ nodes }) => nodes.some((node) => node.toLowerCase() === value);
    const wanted = [...stateTests].filter(([name]) => name.startsWith(value));
    if (key === 'is' && wanted.length > 0) return (row) => wanted.some(([, test]) => test(row));
    const names = [...stateTests.keys()].slice(0, -1).join(', ');
    problems.push(key === 'is' ? `is: ${names}` : `"${key}:" is not a filter; use tag:, node: or is:`);
    return () => true;
  });
  return { matches: (row) => tests.every((test) => test(row)), problem: problems[0] ?? '' };
}

/** In lower case. */
export function wordsOf(text: string): readonly string[] {
  return text.toLowerCase().split(/\s+/).filter(Boolean);
}

/** A whole label or address finds only itself: `rack=r1` is not `rack=r10`, and `10.0.0.1` not `10.0.0.12`. */
export function hasWord(texts: readonly string[], word: string): boolean {
  const isWhole = /=.|^\d{1,3}\.\d{1,3}\.\d{1,3}\.\d/.test(word);
  return texts.some((each) => {
    const text = each.toLowerCase();
    return isWhole ? text === word || text.startsWith(`${word}:`) : text.includes(word);
  });
}
