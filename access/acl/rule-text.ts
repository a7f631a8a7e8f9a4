// Reads the rules of a policy, in HCL or JSON. Both are nested names that end in a string, so one grammar
// reads both. The library that reads definition files gives no lines, which `acl explain` shows, and
// would block a host for seconds with a large policy.
//
// Consul ignores a name that it does not know. Here it is an error, because it may be a mistyped `deny` rule.

import { FileProblem } from '../../common/files/file-problem.ts';
import { hclTokens, type Token } from '../../common/files/hcl-tokens.ts';
import {
  type Kind,
  type Level,
  labelledKinds,
  levels,
  type Rule,
  singleKinds,
} from '../../registry/records/access/acl-records.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';

export const rulesCharsMax = 256 * 1024;
const rulesMax = 5000;
const depthMax = 8;
/** They concern only Consul's service mesh. */
const idleKinds: readonly string[] = ['identity', 'identity_prefix'];

/** `key "a" { policy = "read" }` is the entry `key`, which has the entry `a`, which has the entry `policy`. */
interface Entry {
  readonly name: string;
  readonly line: number;
  readonly value: Value;
}
type Value = string | readonly Entry[];

/** Throws a FileProblem. */
export function parseRules(text: string): readonly Rule[] {
  const rules = new Entries([...hclTokens(text)]).all().flatMap(rulesOf);
  if (rules.length > rulesMax) throw new FileProblem(`a policy has at most ${rulesMax} rules`, rules[rulesMax]!.line);
  // As in Consul, a single value that is set again replaces the earlier one.
  const singles = new Map(rules.filter(({ kind }) => isAmong(singleKinds, kind)).map((rule) => [rule.kind, rule]));
  return rules.filter((rule) => (singles.get(rule.kind) ?? rule) === rule);
}

function isAmong<T extends string>(known: readonly T[], text: string): text is T {
  return known.includes(text as T);
}

function rulesOf(entry: Entry): readonly Rule[] {
  const { line, value } = entry;
  const name = entry.name.toLowerCase();
  if (isAmong(singleKinds, name))
    return [{ kind: name, label: '', isPrefix: false, level: levelOf(name, entry), line }];
  if (idleKinds.includes(name)) return [];
  const kind = name.replace(/_prefix$/, '');
  if (!isAmong(labelledKinds, kind)) {
    const known = `${labelledKinds.join(', ')}, each also with _prefix, or ${singleKinds.join(', ')}`;
    throw new FileProblem(`unknown kind of rule ${quoted(entry.name)}; expected ${known}`, line);
  }
  return (typeof value === 'string' ? [entry] : value).map((block) => {
    const fields = typeof block.value === 'string' ? [] : block.value;
    const [policy, other] = fields.filter((field) => kind !== 'service' || field.name.toLowerCase() !== 'intentions');
    if (policy?.name.toLowerCase() !== 'policy' || other !== undefined) {
      throw new FileProblem(`expected ${name} "NAME" { policy = "LEVEL" }`, (other ?? policy ?? block).line);
    }
    return { kind, label: block.name, isPrefix: name !== kind, level: levelOf(kind, policy), line: block.line };
  });
}

function levelOf(kind: Kind, { line, value }: Entry): Level {
  const known = levels.filter((level) => level !== 'list' || kind === 'key');
  const text = typeof value === 'string' ? value : '{…}';
  // Consul accepts `acl = "WRITE"`, and grants nothing for it.
  const level = isAmong(singleKinds, kind) ? text : text.toLowerCase();
  if (isAmong(known, level)) return level;
  throw new FileProblem(`invalid ${kind} policy ${quoted(text)}; expected ${known.join(', ')}`, line);
}

class Entries {
  readonly #tokens: readonly Token[];
  #at = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  all(): readonly Entry[] {
    const entries = this.#peek() === '{' ? this.#block(0) : this.#until(undefined, () => this.#entry(0));
    if (this.#peek() !== undefined) throw this.#expected('the end');
    return entries;
  }

  #entry(depth: number): Entry {
    const line = this.#tokens[this.#at]?.line ?? 1;
    if (depth > depthMax) throw this.#expected('"=" or "{"');
    const name = /^[\p{L}_]/u.test(this.#peek() ?? '') ? this.#tokens[this.#at++]!.text : this.#string('a name');
    if (this.#take('=') || this.#take(':')) {
      return { name, line, value: /^[[{]$/.test(this.#peek() ?? '') ? this.#block(depth) : this.#string('a string') };
    }
    return { name, line, value: this.#peek() === '{' ? this.#block(depth) : [this.#entry(depth + 1)] };
  }

  /** A list of blocks counts as one block. */
  #block(depth: number): readonly Entry[] {
    if (this.#take('{')) return this.#until('}', () => this.#entry(depth + 1));
    if (depth > depthMax || !this.#take('[')) throw this.#expected('"{"');
    return this.#until(']', () => this.#block(depth + 1)).flat();
  }

  #until<T>(end: string | undefined, read: () => T): T[] {
    const parts: T[] = [];
    while (!this.#take(end)) {
      if (this.#peek() === undefined) throw this.#expected(`"${end}"`);
      parts.push(read());
    }
    return parts;
  }

  #string(what: string): string {
    const text = this.#peek() ?? '';
    try {
      const value: unknown = JSON.parse(text.replaceAll('\t', '\\t'));
      if (typeof value === 'string' && this.#take(text)) return value;
    } catch {
      // The problem below names it.
    }
    throw this.#expected(what);
  }

  #peek(): string | undefined {
    return this.#tokens[this.#at]?.text;
  }

  #take(text: string | undefined): boolean {
    const isNext = this.#peek() === text;
    if (isNext) this.#at++;
    return isNext;
  }

  #expected(what: string): FileProblem {
    const token = this.#tokens[this.#at];
    const found = token === undefined ? 'the end' : quoted(token.text.trimEnd());
    return new FileProblem(`expected ${what}, found ${found}`, (token ?? this.#tokens.at(-1))?.line);
  }
}
