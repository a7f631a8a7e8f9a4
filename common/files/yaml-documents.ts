// Reads YAML into trees. The library parses and applies the standard tags. Aliases and merge keys are resolved here,
// because the library takes exponential time for nested merges, and forgets the lines.

import { isUtf8 } from 'node:buffer';
import type { CST, ErrorCode, LineCounter, ParsedNode, Tags, YAMLMap } from 'yaml';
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

const lexemesPerPart = 3;
const standard = 'tag:yaml.org,2002:';
const documentsMax = 10_000;
/** The parser's stack also has the document and a value. `TreeBuilder` applies the exact limit. */
const parserDepthMax = documentLimits.depth + 3;

/** What Python and Ruby write for plain text, lists and bytes. */
const customTags: Tags = [
  ...['unicode', 'str'].map((type) => ({ tag: `${standard}python/${type}`, resolve: (text: string) => text })),
  { tag: `${standard}python/tuple`, collection: 'seq' },
  { tag: '!binary', resolve: (text: string) => Buffer.from(text, 'base64') },
];

/** The library's own messages may quote the text. */
const reasons: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash in double quotes begins no valid escape; use single quotes',
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  BAD_SCALAR_START: 'a value begins with a reserved character; put it in quotes',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or a value with ": " needs quotes',
  MISSING_CHAR: 'a quote, bracket, comma, colon or blank is missing',
  MULTILINE_IMPLICIT_KEY: 'a colon is missing, or the indentation is wrong',
  TAG_RESOLVE_FAILED:
    'a tag is not standard, or does not fit its value; remove it, or use quotes if the "!" is part of the value',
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
  weigh(text, limits, budget);
  const lineAt = (offset: number): number => lines.linePos(Math.max(0, offset)).line;
  // The library's test for repeated keys is quadratic. A `%YAML 1.1` line must not change types.
  const options = { uniqueKeys: false, schema: 'core', resolveKnownTags: true, merge: false, prettyErrors: false };
  const composer = new yaml.Composer({ ...options, customTags });
  const parsed = Array.from(composer.compose(tokensOf(text, lines)));
  if (parsed.length > documentsMax) throw new FileProblem(`has more than ${documentsMax} documents`);
  const documents: Document[] = [];
  // A stream without a document has its errors itself.
  for (const { contents, errors, warnings } of parsed.length > 0
    ? parsed
    : [{ ...composer.streamInfo(), contents: null }]) {
    const error =
      errors[0] ?? warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED' || code === 'BAD_COLLECTION_TYPE');
    if (error)
      throw new FileProblem(`is not valid YAML: ${reasons[error.code] ?? 'unexpected text'}`, lineAt(error.pos[0]));
    const builder = new TreeBuilder(lineAt, budget, limits);
    const tree = builder.build(contents, 1, 0);
    if (!('value' in tree) || tree.value !== null) documents.push({ tree, repeated: builder.repeated });
  }
  return documents;
}

/** The parser calls itself for each level that ends, so a deep text must be refused on the way down. */
function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const yaml = lateLibraries.yaml();
  const parser = new yaml.Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new yaml.Lexer().lex(text)) {
    yield* parser.next(lexeme);
    if (parser.stack.length > parserDepthMax) throw tooDeep(lines.linePos(parser.offset - 1).line);
  }
  yield* parser.end();
}

/** Refuses a text before the parser spends memory on it: a dense megabyte would take 550. The lexer keeps nothing. */
function weigh(text: string, limits: SizeLimits, budget: Budget): void {
  const yaml = lateLibraries.yaml();
  let [line, scalars] = [1, 0];
  for (const lexeme of new yaml.Lexer().lex(text)) {
    for (let at = lexeme.indexOf('\n'); at >= 0; at = lexeme.indexOf('\n', at + 1)) line++;
    if (lexeme === yaml.CST.SCALAR && ++scalars > limits.parts) throw tooManyParts(line, limits);
    budget.lexemes -= weightOf(lexeme);
    if (budget.lexemes < 0) throw new FileProblem('has too many names, values and brackets', line);
  }
}

/** By measured memory. Lists and mappings are large, and so are the lines and escapes of a long text. */
function weightOf(lexeme: string): number {
  const start = /^(?:[[{!&%*]|[?-]$)/.test(lexeme) ? 4 : /^["']/.test(lexeme) ? 2 : /^\s/.test(lexeme) ? 0.5 : 1;
  return lexeme.length < 8 ? start : start + lexeme.length / 16 + lexeme.replace(/[^\\\n]+/g, '').length;
}

type Pair = YAMLMap.Parsed['items'][number];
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
    const tree = this.#content(node, line, depth);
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
    const { isMap, isPair, isScalar, isSeq } = this.#yaml;
    const list = (items: readonly unknown[]): Tree => {
      if (items.length > documentLimits.itemsPerList) throw tooManyItems(line);
      const itemOf = (item: unknown): Tree =>
        isPair(item)
          ? { line, fields: this.#fields([item as Pair], line, depth + 2) }
          : this.build(item as ParsedNode, line, depth + 1);
      return { line, items: items.map(itemOf) };
    };
    if (isMap(node) && node.tag === `${standard}set`) return list(node.items.map(({ key }) => key));
    if (isSeq(node) && node.tag !== `${standard}omap`) return list(node.items);
    if (isMap(node) || isSeq(node)) return { line, fields: this.#fields(node.items as Pair[], line, depth + 1) };
    const { value = null, source = '' } = isScalar(node) ? node : {};
    if (typeof value === 'number' || typeof value === 'boolean') return { line, value, text: source };
    if (value instanceof Buffer && !isUtf8(value))
      throw new FileProblem('has a !!binary value that is not text in UTF-8', line);
    // A !!timestamp stays as it was written.
    const text = value instanceof Buffer ? value.toString() : value === null ? '' : source;
    return { line, value: value === null ? null : text, text };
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
  #fields(items: readonly Pair[], mappingLine: number, depth: number): ReadonlyMap<string, Tree> {
    const fields = new Map<string, Tree>();
    const own = new Set<string>();
    for (const pair of items) {
      const key = this.build(pair.key, mappingLine, depth);
      const { line } = key;
      if (!('text' in key))
        throw new FileProblem('has a key that is not text; is a {{ template }} not filled in?', line);
      const value = this.build(pair.value, line, depth);
      const { tag, type } = this.#yaml.isScalar(pair.key) ? pair.key : {};
      if (tag === undefined ? key.text === '<<' && type === 'PLAIN' : tag === `${standard}merge`) {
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
