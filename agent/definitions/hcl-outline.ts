// Finds the names and brackets of an HCL file, for the lines of problems and for limits. It does
// not judge the syntax and knows no values; parse-definitions.ts gets those from the library.

import {
  type Document,
  documentLimits,
  type RepeatedKey,
  type Tree,
  tooDeep,
  tooManyKeys,
} from '../../common/files/document-tree.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { hclTokens, type Token } from '../../common/files/hcl-tokens.ts';

/** The library is slow. These allow a thousand short services, which it reads in half a second. */
export const hclLimits = { characters: 128 * 1024, tokens: 20_000, labels: 200 } as const;

/** Throws a FileProblem beyond a limit. */
export function hclOutline(text: string): Document {
  if (text.length > hclLimits.characters) throw tooLarge(`${hclLimits.characters} characters`);
  const outline = new Outline(tokensOf(text));
  return { tree: outline.block(1, 0), repeated: outline.repeated };
}

function tooLarge(limit: string): FileProblem {
  return new FileProblem(`has more than ${limit}, the limit for HCL; split it, or use JSON`);
}

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  for (const token of hclTokens(text)) {
    if (tokens.push(token) > hclLimits.tokens) throw tooLarge(`${hclLimits.tokens} names, values and brackets`);
  }
  return tokens;
}

class Outline {
  readonly repeated: RepeatedKey[] = [];
  readonly #tokens: readonly Token[];
  #at = 0;
  #labels = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  /** Every field is a list: of its blocks, or of its items. */
  block(line: number, depth: number): Tree {
    const fields = new Map<string, { line: number; items: Tree[] }>();
    for (let name = this.#next(); name !== undefined && (depth === 0 || name.text !== '}'); name = this.#next()) {
      const key = name.text.replace(/^"|"$/g, '');
      let labels = 0;
      for (; !/^[={}[\]]$/.test(this.#peek() ?? '='); this.#at++) labels++;
      this.#labels += labels;
      if (this.#labels > hclLimits.labels)
        throw new FileProblem(`lacks an "=", or has more than ${hclLimits.labels} labels of blocks`, name.line);
      const isAssigned = this.#peek() === '=';
      if (isAssigned) this.#at++;
      if (isAssigned && this.#peek() === undefined)
        throw new FileProblem('is not valid HCL: it ends too early', name.line);
      const value = this.#value(name.line, depth + 1 + labels);
      const field = fields.get(key) ?? { line: name.line, items: [] };
      if (fields.has(key) && isAssigned && !('fields' in value)) this.repeated.push({ key, line: name.line });
      for (const item of 'items' in value ? value.items : [value]) field.items.push(item);
      fields.set(key, field);
      if (fields.size > documentLimits.keysPerMapping) throw tooManyKeys(name.line);
    }
    return { line, fields };
  }

  #value(parentLine: number, depth: number): Tree {
    const { text = '', line = parentLine } = this.#next() ?? {};
    if (depth > documentLimits.depth) throw tooDeep(line);
    if (text === '{') return this.block(line, depth);
    // The library drops a name whose value is missing before a brace.
    if (text === '}') throw new FileProblem('is not valid HCL: a value or a "]" is missing', line);
    if (text !== '[') return { line, value: null, text: '' };
    const items: Tree[] = [];
    while ((this.#peek() ?? ']') !== ']') items.push(this.#value(line, depth + 1));
    this.#at++;
    return { line, items };
  }

  #peek(): string | undefined {
    return this.#tokens[this.#at]?.text;
  }

  #next(): Token | undefined {
    return this.#tokens[this.#at++];
  }
}
