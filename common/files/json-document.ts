// Reads a JSON file into a tree. JSON.parse would hide a repeated key, and knows no lines.

import type { ValueNode } from '@humanwhocodes/momoa';
import { lateLibraries } from '../runtime/late-libraries.ts';
import {
  type Budget,
  type Document,
  documentLimits,
  type RepeatedKey,
  type SizeLimits,
  type Tree,
  tooDeep,
  tooManyItems,
  tooManyKeys,
  tooManyParts,
} from './document-tree.ts';
import { FileProblem } from './file-problem.ts';
import { userFileBytesMax } from './user-file.ts';

/** Returns no document for `null`. Throws a FileProblem. */
export function readJson(
  text: string,
  limits: SizeLimits = documentLimits,
  budget: Pick<Budget, 'parts'> = { parts: limits.parts },
): readonly Document[] {
  // Before the parser spends memory: each name and each value but the first follows one of these.
  budget.parts -= text.replace(/"(?:[^"\\]|\\.?)*"?|[^",:[{]+/gs, '').length;
  if (budget.parts < 0) throw tooManyParts(undefined, limits);
  const repeated: RepeatedKey[] = [];
  const treeOf = (node: ValueNode, line: number, depth: number): Tree => {
    if (depth > documentLimits.depth) throw tooDeep(line);
    if (node.type === 'Array') {
      if (node.elements.length > documentLimits.itemsPerList) throw tooManyItems(line);
      return { line, items: node.elements.map(({ value }) => treeOf(value, value.loc.start.line, depth + 1)) };
    }
    if (node.type === 'Object') {
      if (node.members.length > limits.keysPerMapping) throw tooManyKeys(line, limits);
      const fields = new Map<string, Tree>();
      for (const { loc, name, value } of node.members) {
        const key = name.type === 'String' ? name.value : name.name;
        if (fields.has(key)) repeated.push({ key, line: loc.start.line });
        fields.set(key, treeOf(value, loc.start.line, depth + 1));
      }
      return { line, fields };
    }
    if (!('value' in node)) return { line, value: null, text: '' };
    const { end, start } = node.loc;
    return {
      line,
      value: node.value,
      text: node.type === 'String' ? node.value : text.slice(start.offset, end.offset),
    };
  };
  const body = parsed(text);
  return body.type === 'Null' ? [] : [{ tree: treeOf(body, body.loc.start.line, 0), repeated }];
}

/** The library's own message may quote the text. */
function parsed(text: string): ValueNode {
  try {
    return lateLibraries.momoa().parse(text).body;
  } catch (error) {
    throw error instanceof RangeError ? tooDeep() : notJson((error as { line?: number }).line);
  }
}

/** For a text that `JSON.parse` has refused. That of a large one has no line. */
export function whyNotJson(text: string): unknown {
  try {
    if (text.length <= userFileBytesMax) parsed(text);
  } catch (problem) {
    return problem;
  }
  return notJson();
}

function notJson(line?: number): FileProblem {
  return new FileProblem('is not valid JSON: look for a missing or extra comma, quote or bracket, or a comment', line);
}
