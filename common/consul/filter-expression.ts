// Consul's filter expressions: `Service.Port == 80 and "v1" in Service.Tags`. They are evaluated on
// the rows of an answer, so every field that clients see can be used, and on the claims of a login.

import { FilterProblem, LinearPatterns } from './linear-pattern.ts';
import { parseSwitch } from './switch-text.ts';

export type Filter = (row: unknown) => boolean;

const charsMax = 4096;
const depthMax = 50;

type Operator = '==' | 'in' | 'is empty' | ((text: string) => boolean);

interface Token {
  /**
   * `quoted`: a value. `word`: a value, a selector or a keyword. `key`: `["name"]` in a selector.
   */
  readonly kind: 'mark' | 'quoted' | 'word' | 'key';
  readonly text: string;
}

const tokenPattern =
  /\s*(?:(?<mark>[()]|==|!=)|(?<quoted>"(?:[^"\\]|\\.)*"|`[^`]*`)|\[\s*(?<key>"(?:[^"\\]|\\.)*")\s*\]|(?<word>[^\s()=!"`[\]]+))/y;

/** Throws a FilterProblem that says what is wrong. */
export function parseFilter(text: string): Filter {
  if (text.length > charsMax) throw invalid(`has more than ${charsMax} characters`);
  return new FilterParser(tokensOf(text)).parse();
}

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  tokenPattern.lastIndex = 0;
  const end = text.trimEnd().length;
  while (tokenPattern.lastIndex < end) {
    const start = tokenPattern.lastIndex;
    const groups = tokenPattern.exec(text)?.groups;
    if (groups === undefined) throw invalid(`cannot read ${JSON.stringify(text.slice(start, start + 20).trim())}`);
    const { mark, quoted, key, word } = groups;
    if (mark !== undefined) tokens.push({ kind: 'mark', text: mark });
    else if (quoted !== undefined) tokens.push({ kind: 'quoted', text: unquoted(quoted) });
    else if (key !== undefined) tokens.push({ kind: 'key', text: unquoted(key) });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word });
  }
  return tokens;
}

function unquoted(text: string): string {
  if (text.startsWith('`')) return text.slice(1, -1);
  try {
    return String(JSON.parse(text));
  } catch {
    throw invalid(`${text} is not a valid string`);
  }
}

function invalid(problem: string): FilterProblem {
  return new FilterProblem(problem);
}

/**
 * From weak to strong: `or`, `and`, `not`. Every comparison is made with every row, so that a wrong
 * field is noticed whatever the other fields are.
 */
class FilterParser {
  readonly #tokens: readonly Token[];
  readonly #patterns = new LinearPatterns();
  #next = 0;
  #depth = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  parse(): Filter {
    const filter = this.#either();
    const rest = this.#tokens[this.#next];
    if (rest !== undefined) throw invalid(`expected "and", "or" or the end, got ${JSON.stringify(rest.text)}`);
    return filter;
  }

  #either(): Filter {
    const filters = [this.#all()];
    while (this.#takes('word', 'or')) filters.push(this.#all());
    return filters.length === 1 ? filters[0]! : (row) => filters.map((filter) => filter(row)).includes(true);
  }

  #all(): Filter {
    const filters = [this.#single()];
    while (this.#takes('word', 'and')) filters.push(this.#single());
    return filters.length === 1 ? filters[0]! : (row) => !filters.map((filter) => filter(row)).includes(false);
  }

  #single(): Filter {
    if (this.#depth >= depthMax) throw invalid(`is nested more than ${depthMax} levels deep`);
    this.#depth++;
    let filter: Filter;
    if (this.#takes('word', 'not')) {
      const inner = this.#single();
      filter = (row) => !inner(row);
    } else if (this.#takes('mark', '(')) {
      filter = this.#either();
      if (!this.#takes('mark', ')')) throw invalid('a closing parenthesis is missing');
    } else {
      filter = this.#comparison();
    }
    this.#depth--;
    return filter;
  }

  #comparison(): Filter {
    const left = this.#operand();
    if (this.#takes('mark', '==')) return matching(left, '==', this.#value(), false);
    if (this.#takes('mark', '!=')) return matching(left, '==', this.#value(), true);
    if (this.#takes('word', 'is')) {
      const isNegated = this.#takes('word', 'not');
      if (!this.#takes('word', 'empty')) throw invalid('expected "empty" after "is"');
      return matching(left, 'is empty', '', isNegated);
    }
    const isNegated = this.#takes('word', 'not');
    if (this.#takes('word', 'in')) return matching(this.#operand(), 'in', left.join('.'), isNegated);
    if (this.#takes('word', 'contains')) return matching(left, 'in', this.#value(), isNegated);
    if (this.#takes('word', 'matches')) {
      const pattern = this.#value();
      return matching(left, this.#patterns.compile(pattern), pattern, isNegated);
    }
    throw invalid(
      `expected an operator (==, !=, in, contains, matches, is empty) after ${JSON.stringify(left.join('.'))}`,
    );
  }

  #value(): string {
    return this.#operand().join('.');
  }

  /** A quoted value, or a selector such as `Service.Meta["a b"]`, as the names in it. */
  #operand(): readonly string[] {
    const token = this.#tokens[this.#next];
    if (token === undefined || token.kind === 'mark' || token.kind === 'key') {
      throw invalid(`expected a field or a value, got ${token === undefined ? 'the end' : JSON.stringify(token.text)}`);
    }
    this.#next++;
    if (token.kind === 'quoted') return [token.text];
    const names = token.text.split('.');
    for (;;) {
      const next = this.#tokens[this.#next];
      // `TaggedAddresses["lan"].Port`
      if (next?.kind === 'key') names.push(next.text);
      else if (next?.kind === 'word' && next.text.startsWith('.')) names.push(...next.text.slice(1).split('.'));
      else return names;
      this.#next++;
    }
  }

  #takes(kind: Token['kind'], text: string): boolean {
    const token = this.#tokens[this.#next];
    if (token?.kind !== kind || token.text !== text) return false;
    this.#next++;
    return true;
  }
}

/**
 * Fields that Consul omits from its answers when they say nothing, as those of the service mesh do
 * here always. Filters may name them: `Service.Kind == ""`.
 */
const absentFields: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['Port', 0],
  ['Ports', []],
  ['ServicePorts', []],
  ['TaggedAddresses', {}],
  ...['Kind', 'ServiceKind', 'PeerName', 'SocketPath', 'ServiceSocketPath'].map((name) => [name, ''] as const),
  ...['Connect', 'ServiceConnect'].map((name) => [name, { Native: false }] as const),
]);

/** Their keys are chosen by users. `value` and `list` have the claims of a login. */
const mapFields = /(?:Meta|TaggedAddresses|^Tags|^value|^list)$/;

function matching(selector: readonly string[], operator: Operator, value: string, isNegated: boolean): Filter {
  const find = (field: unknown, depth: number, isMap: boolean): boolean => {
    const name = selector[depth];
    if (name === undefined) return holds(field, operator, value) !== isNegated;
    // Of a list of objects, such as Checks, one has to match.
    if (Array.isArray(field)) return field.some((each) => find(each, depth, false));
    const fields = typeof field === 'object' && field !== null ? (field as Record<string, unknown>) : undefined;
    const own = fields !== undefined && Object.hasOwn(fields, name) ? fields[name] : undefined;
    const inner = own === undefined && !isMap && fields !== undefined ? absentFields.get(name) : own;
    if (inner !== undefined) return find(inner, depth + 1, mapFields.test(name));
    // A key that is missing equals nothing, and is empty.
    if (isMap) return (operator === 'is empty') !== isNegated;
    throw invalid(`Selector ${JSON.stringify(selector.join('.'))} is not valid`);
  };
  return (row) => find(row, 0, false);
}

function holds(field: unknown, operator: Operator, value: string): boolean {
  if (typeof operator === 'function') {
    if (typeof field === 'string') return operator(field);
    throw invalid('"matches" works only for fields with text');
  }
  const isObject = typeof field === 'object' && field !== null;
  if (operator === '==') {
    if (typeof field === 'number') return value.trim() !== '' && field === Number(value);
    if (typeof field === 'boolean') return field === parseSwitch(value);
    if (isObject) throw invalid('"==" and "!=" do not work for fields with several values; use "in"');
    return String(field) === value;
  }
  const content = isObject && !Array.isArray(field) ? Object.keys(field) : field;
  if (operator === 'in') {
    return (typeof content === 'string' || Array.isArray(content)) && content.includes(value);
  }
  return content === null || content === '' || (Array.isArray(content) && content.length === 0);
}
