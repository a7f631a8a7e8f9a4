// Reads a JSON file into a tree. The engine decides what is valid; the lines come from the YAML
// parser, because JSON is YAML 1.2.

import { messageOf } from '../runtime/error-text.ts';
import type { Budget, Document, SizeLimits } from './document-tree.ts';
import { FileProblem } from './file-problem.ts';
import { lineAt } from './user-text.ts';
import { readYaml } from './yaml-documents.ts';

/** Returns no document for `null`. Throws a FileProblem. */
export function readJson(text: string, limits?: SizeLimits, budget?: Budget): readonly Document[] {
  // The engine has no limit, and the YAML parser refuses so many brackets anyway.
  const isHuge = budget !== undefined && 4 * text.replace(/[^[{]+/g, '').length > budget.lexemes;
  const problem = isHuge ? undefined : jsonProblem(text);
  if (problem !== undefined) throw problem;
  // In valid JSON, a tab is always a blank, and YAML refuses some of them.
  return readYaml(text.replaceAll('\t', ' '), limits, budget);
}

/** Undefined for valid JSON. */
export function jsonProblem(text: string): FileProblem | undefined {
  const state = stateOf(text);
  if (state === 'valid') return undefined;
  if (state === 'incomplete')
    return new FileProblem('is not valid JSON: it ends too early', lineAt(text, text.trimEnd().length));
  const reason = 'is not valid JSON: look for a missing or extra comma, quote or bracket, or a comment';
  return new FileProblem(reason, lineAt(text, firstWrongOffset(text)));
}

function stateOf(text: string): 'valid' | 'incomplete' | 'wrong' {
  try {
    JSON.parse(text);
    return 'valid';
  } catch (error) {
    const message = messageOf(error);
    const position = / JSON at position (\d+)/.exec(message)?.[1];
    return message.startsWith('Unexpected end') || Number(position) >= text.length ? 'incomplete' : 'wrong';
  }
}

/** V8 quotes the text instead of giving a position for some errors, so it is found by bisection. */
function firstWrongOffset(text: string): number {
  let [good, wrong] = [0, text.length];
  while (wrong - good > 1) {
    const middle = (good + wrong) >> 1;
    if (stateOf(text.slice(0, middle)) === 'wrong') wrong = middle;
    else good = middle;
  }
  return good;
}
