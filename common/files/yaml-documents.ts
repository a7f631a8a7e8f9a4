// Reads YAML into trees. The library parses; aliases and merge keys are resolved here, because that
// is where a small file can become a huge value. Time and memory are linear in the size of the
// text and of the result, which both have a limit. yaml-tags.ts has the meanings of tags.

import type { CST, ErrorCode, LineCounter, ParsedNode, YAMLMap } from 'yaml';
import { lateLibraries } from '../runtime/late-libraries.ts';
import {
  type Budget,
  type Document,
  documentLimits,
  type RepeatedKey,
  type SizeLimits,
  type Tree,
  tooDeep,
  tooManyKeys,
  tooManyParts,
} from './document-tree.ts';
import { FileProblem } from './file-problem.ts';
import { mergeTag, tagged, unknownTag } from './yaml-tags.ts';

const lexemesPerPart = 3;
const documentsMax = 10_000;
/** The parser gets only this much of a text that is too large. */
const sampleCharacters = 16_384;

/** The library's own messages may quote the text. */
const reasons: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash in double quotes begins no valid escape; use single quotes',
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  BAD_SCALAR_START: 'a value begins with a reserved character; put it in quotes',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or a value with ": " needs quotes',
  MISSING_CHAR: 'a quote, bracket, comma, colon or blank is missing',
  MULTILINE_IMPLICIT_KEY: 'a colon is missing, or the indentation is wrong',
  TAB_AS_INDENT: 'tabs are not allowed as indentation',
};

/** Leaves out documents without content. Throws a FileProblem. */
export function readYaml(text: string, limits: SizeLimits = documentLimits, budget?: Budget): readonly Document[] {
  // The library creates an Error for every mistake, and their stack traces would take seconds.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return documentsOf(
      text,
      limits,
      budget ?? { ...documentLimits, ...limits, lexemes: lexemesPerPart * limits.parts },
    );
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function documentsOf(text: string, limits: SizeLimits, budget: Budget): readonly Document[] {
  const yaml = lateLibraries.yaml();
  const lines = new yaml.LineCounter();
  const excess = weigh(text, limits, budget);
  if (excess !== undefined) {
    // A problem near the start, such as endless nesting, says more than the size.
    Array.from(tokensOf(text.slice(0, sampleCharacters), lines, limits));
    throw excess;
  }
  const lineAt = (offset: number): number => lines.linePos(offset).line;
  const documents: Document[] = [];
  let count = 0;
  // The library's test for repeated keys is quadratic. A `%YAML 1.1` line must not change types.
  const composer = new yaml.Composer({ uniqueKeys: false, schema: 'core', resolveKnownTags: false, merge: false });
  for (const { contents, errors } of composer.compose(tokensOf(text, lines, limits))) {
    const [error] = errors;
    if (error?.code === 'TAG_RESOLVE_FAILED') throw new FileProblem(unknownTag, lineAt(error.pos[0]));
    if (error !== undefined) {
      const reason = reasons[error.code] ?? 'unexpected text';
      throw new FileProblem(`is not valid YAML: ${reason}`, lineAt(Math.max(0, error.pos[0])));
    }
    if (++count > documentsMax) throw new FileProblem(`has more than ${documentsMax} documents`);
    const builder = new TreeBuilder(lineAt, budget, limits);
    const tree = builder.build(contents, 1, 0);
    if (!('value' in tree) || tree.value !== null) documents.push({ tree, repeated: builder.repeated });
  }
  return documents;
}

/** Charges the budget, and returns the problem of a text that is too large. Unlike the parser, the lexer keeps nothing. */
function weigh(text: string, limits: SizeLimits, budget: Budget): FileProblem | undefined {
  const yaml = lateLibraries.yaml();
  let [line, scalars] = [1, 0];
  for (const lexeme of new yaml.Lexer().lex(text)) {
    for (let at = lexeme.indexOf('\n'); at >= 0; at = lexeme.indexOf('\n', at + 1)) line++;
    if (lexeme === yaml.CST.SCALAR && ++scalars > limits.parts) return tooManyParts(line, limits);
    budget.lexemes -= weightOf(lexeme);
    if (budget.lexemes < 0) return new FileProblem('has too many names, values and brackets', line);
  }
  return undefined;
}

/** Stops at a limit before the parser has spent memory on the rest. */
function* tokensOf(text: string, lines: LineCounter, limits: SizeLimits): Generator<CST.Token> {
  const yaml = lateLibraries.yaml();
  const parser = new yaml.Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new yaml.Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === 'error') throw new FileProblem('is not valid YAML: unexpected text', lines.lineStarts.length);
      yield token;
    }
    const line = lines.lineStarts.length;
    const open = parser.stack.at(-1);
    if (parser.stack.length > documentLimits.depth + 2) throw tooDeep(line);
    const isMapping = open?.type === 'block-map' || (open?.type === 'flow-collection' && open.start.source === '{');
    if (isMapping && open.items.length > limits.keysPerMapping + 1) throw tooManyKeys(line, limits);
    if (open !== undefined && 'items' in open && open.items.length > documentLimits.itemsPerList + 1) {
      throw new FileProblem(`has a list with more than ${documentLimits.itemsPerList} entries`, line);
    }
  }
  yield* parser.end();
}

/** By measured memory. Lists and mappings are large, and so are the lines and escapes of a long text. */
function weightOf(lexeme: string): number {
  const start = /^(?:[[{!&%*]|[?-]$)/.test(lexeme) ? 4 : /^["']/.test(lexeme) ? 2 : /^\s/.test(lexeme) ? 0.5 : 1;
  return lexeme.length < 8 ? start : start + lexeme.length / 16 + lexeme.replace(/[^\\\n]+/g, '').length;
}

type Cost = Readonly<Omit<Budget, 'lexemes'>>;

/** A tree, and what one more use of it costs. */
interface Anchored extends Cost {
  readonly tree: Tree;
  readonly height: number;
}

class TreeBuilder {
  readonly #yaml = lateLibraries.yaml();
  readonly repeated: RepeatedKey[] = [];
  readonly #lineAt: (offset: number) => number;
  readonly #budget: Budget;
  readonly #limits: SizeLimits;
  /** `open`: its content is being read. */
  readonly #anchors = new Map<string, Anchored | 'open'>();
  /** The greatest depth within the node that is being read. */
  #deepest = 0;

  constructor(lineAt: (offset: number) => number, budget: Budget, limits: SizeLimits) {
    this.#lineAt = lineAt;
    this.#budget = budget;
    this.#limits = limits;
  }

  /** `parentLine` is used for a node that is absent. */
  build(node: ParsedNode | null, parentLine: number, depth: number): Tree {
    if (node === null) return { line: parentLine, value: null, text: '' };
    const line = this.#lineAt(node.range[0]);
    if (this.#yaml.isAlias(node)) return this.#alias(node.source, line, depth);
    const { parts, characters } = this.#budget;
    const deepestBefore = this.#deepest;
    this.#deepest = depth;
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, 'open');
    const tree = tagged(this.#content(node, line, depth), node.tag);
    if ('fields' in tree && tree.fields.size > this.#limits.keysPerMapping) throw tooManyKeys(line, this.#limits);
    this.#spend({ parts: 1, characters: 'text' in tree ? tree.text.length : 0 }, line);
    if (node.anchor !== undefined) {
      const cost = { parts: parts - this.#budget.parts, characters: characters - this.#budget.characters };
      this.#anchors.set(node.anchor, { tree, height: this.#deepest - depth, ...cost });
    }
    this.#deepest = Math.max(this.#deepest, deepestBefore);
    return tree;
  }

  #content(node: ParsedNode, line: number, depth: number): Tree {
    if (depth > documentLimits.depth) throw tooDeep(line);
    if (this.#yaml.isMap(node)) return { line, fields: this.#fields(node as YAMLMap.Parsed, line, depth + 1) };
    if (this.#yaml.isSeq(node)) {
      return {
        line,
        items: node.items.map((item) => this.build(this.#yaml.isPair(item) ? null : item, line, depth + 1)),
      };
    }
    const { value = null, source = '' } = this.#yaml.isScalar(node) ? node : {};
    if (typeof value === 'number' || typeof value === 'boolean') return { line, value, text: source };
    return value === null ? { line, value, text: '' } : { line, value: String(value), text: String(value) };
  }

  #alias(name: string, line: number, depth: number): Tree {
    const anchored = this.#anchors.get(name);
    if (anchored === undefined) {
      throw new FileProblem('has an alias without an anchor; put a value that begins with "*" in quotes', line);
    }
    if (anchored === 'open') throw new FileProblem('has an alias inside its own anchor', line);
    this.#deepest = Math.max(this.#deepest, depth + anchored.height);
    if (this.#deepest > documentLimits.depth) throw tooDeep(line);
    this.#spend(anchored, line);
    return { ...anchored.tree, line };
  }

  /** Own keys win over merged ones, and earlier mappings of a merge over later ones. */
  #fields({ items }: YAMLMap.Parsed, mappingLine: number, depth: number): ReadonlyMap<string, Tree> {
    const fields = new Map<string, Tree>();
    const own = new Set<string>();
    for (const pair of items) {
      const key = this.build(pair.key, mappingLine, depth);
      const { line } = key;
      if (!('text' in key))
        throw new FileProblem('has a key that is not text; is a {{ template }} not filled in?', line);
      const value = this.build(pair.value, line, depth);
      const { tag, type } = this.#yaml.isScalar(pair.key) ? pair.key : {};
      if (tag === undefined ? key.text === '<<' && type === 'PLAIN' : tag === mergeTag) {
        for (const merged of 'items' in value ? value.items : [value]) {
          if (!('fields' in merged)) throw new FileProblem('"<<" needs a mapping, or a list of mappings', line);
          for (const [name, field] of merged.fields) if (!fields.has(name)) fields.set(name, field);
        }
      } else {
        if (own.has(key.text)) this.repeated.push({ key: key.text, line });
        own.add(key.text);
        fields.set(key.text, { ...value, line });
      }
      if (fields.size > this.#limits.keysPerMapping) throw tooManyKeys(line, this.#limits);
    }
    return fields;
  }

  #spend({ parts, characters }: Cost, line: number): void {
    this.#budget.parts -= parts;
    this.#budget.characters -= characters;
    if (this.#budget.parts < 0) throw tooManyParts(line, this.#limits);
    if (this.#budget.characters < 0) {
      throw new FileProblem(`has aliases that expand to more than ${documentLimits.characters} characters`, line);
    }
  }
}
