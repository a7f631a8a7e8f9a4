// Reads fields from an unchecked value (parsed YAML or JSON) and collects all problems of a file at
// once, each with its position. It knows types of values; read-service.ts knows which fields exist.

import { nearestName } from '../../common/config/nearest.ts';
import { excerpt } from '../../common/config/rejected-values.ts';
import { yamlBoolean } from '../../common/files/document-tree.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { formatDuration, parseDuration } from '../../common/runtime/units.ts';

/** Keys and list indexes, starting at the top of the document. */
export type FieldPath = readonly (string | number)[];

export interface Problem {
  /** A file name, or another source of the definition (`request body`). */
  readonly source: string;
  /** Counts from 1; undefined if the source has no lines. */
  readonly line: number | undefined;
  /** `services[0].checks[1].interval`; empty for the whole document. */
  readonly field: string;
  readonly message: string;
  /** Something has no effect, and everything else works. */
  readonly isWarning?: true;
}

export function noEffect({ source, line, field }: Omit<Problem, 'message'>, why: string): Problem {
  return { source, line, field, message: `has no effect: ${why}`, isWarning: true };
}

/** `web.yaml:7: checks[0].interval: expected …`. */
export function formatProblem({ source, line, field, message }: Problem): string {
  const where = line === undefined ? source : `${source}:${line}`;
  return field === '' ? `${where}: ${message}` : `${where}: ${field}: ${message}`;
}

export function formatPath(path: FieldPath): string {
  const steps = path.map((step, index) =>
    typeof step === 'number' ? `[${step}]` : `${index === 0 ? '' : '.'}${step.slice(0, pathStepLengthMax)}`,
  );
  return steps.join('');
}

export interface TextRule {
  readonly lengthMax: number;
  readonly pattern?: RegExp;
  /** Completes the message "expected …". */
  readonly expected: string;
}

export interface NumberRule {
  readonly min: number;
  readonly max: number;
}

const shownLengthMax = 60;
/** After this many problems, nobody reads a hint, and finding one takes time. */
const hintsMax = 100;
const pathStepLengthMax = 200;
/** A greater maximum says nothing to somebody whose duration is too short. */
const yearMs = 31_536_000_000;

/** Fields of a check that may have secrets, in our format and in Consul's. */
const secretField = /^(?:headers?|body|script|(?:script_?)?args|token)$/i;

/**
 * Formats a wrong value for a message: short, on one line, and without the secrets of checks,
 * because problems are logged and published.
 */
export function shown(value: unknown): string {
  const masked = (name: string, content: unknown): unknown =>
    secretField.test(name) ? '***' : typeof content === 'string' ? excerpt(content) : content;
  const text = JSON.stringify(value, masked) ?? String(value);
  return text.length <= shownLengthMax ? text : `${text.slice(0, shownLengthMax)}…`;
}

function isSecret(path: FieldPath): boolean {
  return !path.includes('meta') && path.some((step) => secretField.test(String(step)));
}

export interface FieldReaderOptions {
  readonly lineOf?: (path: FieldPath) => number | undefined;
  /**
   * The value was accepted before, perhaps by a newer version: what this one does not know has no
   * effect.
   */
  readonly wasAccepted?: boolean;
  /** In YAML, a text that was cut after a key is valid, and the key is null. */
  readonly isYaml?: boolean;
  /** Only for files: collects the fields that have no effect. */
  readonly warnings?: Problem[];
  /** The same for requests. */
  readonly ignored?: Problem[];
}

export class FieldReader {
  readonly problems: Problem[];
  readonly #source: string;
  readonly #options: FieldReaderOptions;
  #originOf: (path: FieldPath) => FieldPath = (path) => path;

  constructor(source: string, options: FieldReaderOptions = {}, problems: Problem[] = []) {
    this.#source = source;
    this.#options = options;
    this.problems = problems;
  }

  /**
   * A reader for fields that were translated from another format. `originOf` returns where the
   * author wrote a field. Both readers have the same list of problems.
   */
  translated(originOf: (path: FieldPath) => FieldPath): FieldReader {
    const reader = new FieldReader(this.#source, this.#options, this.problems);
    reader.#originOf = originOf;
    return reader;
  }

  get wasAccepted(): boolean {
    return this.#options.wasAccepted === true;
  }

  get isYaml(): boolean {
    return this.#options.isYaml === true;
  }

  /** Files have more spellings than requests. */
  get isFile(): boolean {
    return this.#options.warnings !== undefined;
  }

  warn(path: FieldPath, why: string): void {
    this.warnOfChange(path, `has no effect: ${why}`);
  }

  /** The value is accepted, but not as it is. */
  warnOfChange(path: FieldPath, message: string): void {
    const { ignored, lineOf, warnings = ignored } = this.#options;
    const origin = this.#originOf(path);
    warnings?.push({
      source: this.#source,
      line: lineOf?.(origin),
      field: formatPath(origin),
      message,
      isWarning: true,
    });
  }

  /** For a description, which must not cost the service if it is too long. */
  cut(value: unknown, path: FieldPath, lengthMax: number): unknown {
    if (typeof value !== 'string' || value.length <= lengthMax) return value;
    this.warnOfChange(path, `only the first ${lengthMax} characters are kept`);
    return value.slice(0, lengthMax).replace(/[\ud800-\udbff]$/, '');
  }

  /** An equal reader whose problems and warnings do not count. */
  trial(): FieldReader {
    return new FieldReader(this.#source, { ...this.#options, ...(this.isFile ? { warnings: [] } : { ignored: [] }) });
  }

  fail(path: FieldPath, message: string): undefined {
    const origin = this.#originOf(path);
    const line = this.#options.lineOf?.(origin);
    this.problems.push({ source: this.#source, line, field: formatPath(origin), message });
    return undefined;
  }

  /** Returns undefined if `read` finds a problem, whatever it returns. */
  faultless<T>(read: () => T | undefined): T | undefined {
    const before = this.problems.length;
    const value = read();
    return this.problems.length > before ? undefined : value;
  }

  #expected(path: FieldPath, expected: string, value: unknown): undefined {
    return this.fail(path, isSecret(path) ? `expected ${expected}` : `expected ${expected}, got ${shown(value)}`);
  }

  /** Returns a mapping that has only keys from `keys`. */
  mapping(value: unknown, path: FieldPath, keys: readonly string[]): Readonly<Record<string, unknown>> | undefined {
    if (!isMapping(value)) return this.#expected(path, `a mapping with ${keys.slice(0, 3).join(', ')} …`, value);
    for (const key of Object.keys(value)) {
      if (!keys.includes(key)) this.unknownField([...path, key], keys);
    }
    return value;
  }

  unknownField(path: FieldPath, keys: readonly string[]): undefined {
    if (this.#options.wasAccepted) return undefined;
    const near = this.problems.length < hintsMax ? nearestName(String(path.at(-1)), keys) : undefined;
    return this.fail(path, near === undefined ? 'unknown field' : `unknown field; did you mean ${near}?`);
  }

  /** For a key whose missing value would leave an instance without a check. */
  noValue(path: FieldPath): undefined {
    if (this.#options.wasAccepted) return undefined;
    const isList = /^checks$/i.test(String(path.at(-1)));
    return this.fail(path, `has no value; ${isList ? 'write [] if there are none' : 'give it one, or remove it'}`);
  }

  list(value: unknown, path: FieldPath, countMax: number): readonly unknown[] | undefined {
    if (value === undefined) return [];
    if (!Array.isArray(value)) return this.#expected(path, 'a list', value);
    if (value.length > countMax) return this.fail(path, `at most ${countMax} entries are allowed, got ${value.length}`);
    return value;
  }

  text(value: unknown, path: FieldPath, rule: TextRule): string | undefined {
    if (typeof value === 'number' || typeof value === 'boolean') {
      const got = isSecret(path) ? `a ${typeof value}` : `the ${typeof value} ${value}`;
      return this.fail(path, `expected ${rule.expected}, got ${got}: put it in quotes`);
    }
    if (typeof value !== 'string') return this.#expected(path, rule.expected, value);
    if (value.length > rule.lengthMax) return this.fail(path, `longer than ${rule.lengthMax} characters`);
    if (rule.pattern !== undefined && !rule.pattern.test(value)) return this.#expected(path, rule.expected, value);
    return value;
  }

  integer(value: unknown, path: FieldPath, rule: NumberRule): number | undefined {
    const number = unquoted(value);
    if (typeof number === 'number' && Number.isInteger(number) && number >= rule.min && number <= rule.max)
      return number;
    return this.#expected(path, `a whole number from ${rule.min} to ${rule.max}`, value);
  }

  boolean(value: unknown, path: FieldPath): boolean | undefined {
    const flag = (this.isFile && typeof value === 'string' ? yamlBoolean(value) : undefined) ?? unquoted(value);
    return typeof flag === 'boolean' ? flag : this.#expected(path, 'true or false', value);
  }

  oneOf<T extends string>(value: unknown, path: FieldPath, allowed: readonly T[]): T | undefined {
    const found = allowed.find((each) => each === value);
    return found ?? this.#expected(path, `one of ${allowed.join(', ')}`, value);
  }

  /** Returns milliseconds from a text with a unit. */
  duration(value: unknown, path: FieldPath, rule: NumberRule): number | undefined {
    const ms = typeof value === 'string' ? parseDuration(value) : undefined;
    if (ms === undefined) {
      // Consul's words come first, because its clients look for them.
      return this.fail(path, `invalid duration ${shown(value)}: expected a unit, such as 500ms, 5s or 1m`);
    }
    if (ms >= rule.min && ms <= rule.max) return ms;
    const [min, max] = [formatDuration(rule.min), formatDuration(rule.max)];
    const range = ms < rule.min && rule.max > yearMs ? `of at least ${min}` : `from ${min} to ${max}`;
    return this.fail(path, `expected a duration ${range}, got ${shown(value)}`);
  }
}

/** For a field that has a number or a flag: templates put every value in quotes. */
export function unquoted(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  if (/^(?:true|false)$/i.test(value)) return value.toLowerCase() === 'true';
  return /^[+-]?\d{1,15}(?:\.\d{1,15})?$/.test(value) ? Number(value) : value;
}
