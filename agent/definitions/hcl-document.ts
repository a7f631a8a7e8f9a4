// Reads a file in HCL. The library gives the value, in which every block is a list of objects;
// hcl-outline.ts gives the lines, and has refused before what would take the library too long.

import Module from 'node:module';
import { type Document, plainValue } from '../../common/files/document-tree.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { readJson } from '../../common/files/json-document.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { hclOutline } from './hcl-outline.ts';

export interface ValuedDocument extends Document {
  readonly value: unknown;
}

export function withValue(document: Document): ValuedDocument {
  return { ...document, value: plainValue(document.tree) };
}

/** Throws a FileProblem. */
export function readHcl(text: string): readonly ValuedDocument[] {
  // As in Consul, such a file may have JSON.
  if (text.trimStart().startsWith('{')) return readJson(text).map(withValue);
  const outline = hclOutline(text);
  const answer = parsed(`${text}\n`);
  if (answer.startsWith('{')) return [{ ...outline, value: JSON.parse(answer) }];
  // The rest of the library's message may quote the text.
  const line = /^unable to parse JSON: At (\d+):/.exec(answer)?.[1];
  const reason = 'is not valid HCL: look for a missing quote, comma, bracket or "="';
  throw new FileProblem(reason, line === undefined ? undefined : Math.min(Number(line), text.split('\n').length));
}

/** The library changes two global things when it loads, and needs whole stack traces to run. */
function parsed(text: string): string {
  const { stackTraceLimit } = Error;
  const hadRequire = 'require' in globalThis;
  try {
    // `parse` returns JSON, or a message that begins with "unable to". It may throw.
    const library: { parse(text: string): string } = Module.createRequire(import.meta.url)('./hcl-library.cjs');
    Error.stackTraceLimit = Number.POSITIVE_INFINITY;
    return attempt(() => library.parse(text)) ?? '';
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    if (!hadRequire) Reflect.deleteProperty(globalThis, 'require');
  }
}
