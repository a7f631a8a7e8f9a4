// The content of a structured file with the line of every part, whatever its syntax, and the limits
// that all syntaxes share. The line of a field is that of its name.

import { FileProblem } from './file-problem.ts';

export interface ScalarTree {
  readonly line: number;
  readonly value: string | number | boolean | null;
  /** As it was written: `0x10`, `1.10`. */
  readonly text: string;
}

export interface ListTree {
  readonly line: number;
  readonly items: readonly Tree[];
}

export interface MappingTree {
  readonly line: number;
  readonly fields: ReadonlyMap<string, Tree>;
}

export type Tree = ScalarTree | ListTree | MappingTree;

export interface RepeatedKey {
  readonly key: string;
  readonly line: number;
}

export interface Document {
  readonly tree: Tree;
  /** Keys that a mapping has more than once. The tree has the last value. */
  readonly repeated: readonly RepeatedKey[];
}

export const documentLimits = {
  depth: 64,
  keysPerMapping: 1000,
  itemsPerList: 20_000,
  /** Names and values, with every alias expanded. */
  parts: 300_000,
  /** Their characters. */
  characters: 8 * 1024 * 1024,
} as const;

/** The limits that a kind of file may raise. */
export type SizeLimits = Readonly<Record<'keysPerMapping' | 'parts', number>>;

/** What is left of the limits. Files that are read together share one. */
export interface Budget {
  parts: number;
  characters: number;
  /** Before aliases are expanded: values, punctuation, blanks and comments, which the parser keeps in memory. */
  lexemes: number;
}

export function tooDeep(line?: number): FileProblem {
  return new FileProblem(`is nested more than ${documentLimits.depth} levels deep`, line);
}

export function tooManyKeys(line?: number, limits: SizeLimits = documentLimits): FileProblem {
  return new FileProblem(`has a mapping with more than ${limits.keysPerMapping} keys`, line);
}

export function tooManyItems(line: number): FileProblem {
  return new FileProblem(`has a list with more than ${documentLimits.itemsPerList} entries`, line);
}

export function tooManyParts(line?: number, limits: SizeLimits = documentLimits): FileProblem {
  return new FileProblem(`has more than ${limits.parts} names and values`, line);
}

export function plainValue(tree: Tree): unknown {
  if ('items' in tree) return tree.items.map(plainValue);
  if ('fields' in tree) return Object.fromEntries([...tree.fields].map(([key, each]) => [key, plainValue(each)]));
  return tree.value;
}

/**
 * The line of a field, or of the closest parent that exists. A list of one mapping and that mapping
 * count as the same, as they do in HCL.
 */
export function lineOf(tree: Tree, path: readonly (string | number)[]): number {
  let at = tree;
  for (const step of path) {
    const holder = typeof step === 'string' && 'items' in at ? (at.items[0] ?? at) : at;
    if (step === 0 && 'fields' in holder) continue;
    const next =
      'items' in holder ? holder.items[Number(step)] : 'fields' in holder ? holder.fields.get(String(step)) : undefined;
    if (next === undefined) break;
    at = next;
  }
  return at.line;
}

/** The words of YAML 1.1, which are text in 1.2. They count where true or false is expected. */
export function yamlBoolean(text: string): boolean | undefined {
  if (/^(?:y|yes|on)$/i.test(text)) return true;
  return /^(?:n|no|off)$/i.test(text) ? false : undefined;
}
