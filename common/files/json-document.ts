// Reads a JSON file into a tree. The engine decides what is valid. The lines and the repeated keys come from the
// YAML parser, because JSON is YAML 1.2.

import { messageOf } from '../runtime/error-text.ts';
import type { Budget, Document, SizeLimits } from './document-tree.ts';
import { FileProblem } from './file-problem.ts';
import { readYaml } from './yaml-documents.ts';

/** Returns no document for `null`. Throws a FileProblem. */
export function readJson(text: string, limits?: SizeLimits, budget?: Budget): readonly Document[] {
  // The engine has no limit, and the YAML parser refuses so many brackets anyway.
  const isHuge = budget !== undefined && 4 * text.replace(/[^[{]+/g, '').length > budget.lexemes;
  if (!isHuge) parseUserJson(text);
  // In valid JSON, a tab is always a blank, and YAML refuses some of them.
  return readYaml(text.replaceAll('\t', ' '), limits, budget);
}

/** Throws a FileProblem. The engine's own message may quote the text. */
export function parseUserJson(text: string, reviver?: Parameters<typeof JSON.parse>[1]): unknown {
  try {
    return JSON.parse(text, reviver);
  } catch (error) {
    const line = /\(line (\d+) column \d+\)$/.exec(messageOf(error))?.[1];
    const reason = 'is not valid JSON: look for a missing or extra comma, quote or bracket, or a comment';
    throw new FileProblem(reason, line === undefined ? undefined : Number(line));
  }
}
