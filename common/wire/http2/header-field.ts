// One header field and its classification according to HTTP/2. The classification depends only on
// name and value (RFC 9113 sections 8.2 and 8.3), so it is computed once, when the field is
// created, and stays with a field in a compression table.

/** The kinds of fields that the rules of RFC 9113 section 8 distinguish. */
export const HeaderKind = {
  REGULAR: 0,
  METHOD: 1,
  SCHEME: 2,
  AUTHORITY: 3,
  PATH: 4,
  STATUS: 5,
  CONTENT_LENGTH: 6,
  /** `te: trailers`: allowed in requests. */
  TE: 7,
  /**
   * Never allowed: invalid characters, unknown pseudo-header, connection-specific, `te` with
   * another value.
   */
  MALFORMED: 8,
} as const;
export type HeaderKind = (typeof HeaderKind)[keyof typeof HeaderKind];

export interface HeaderField {
  readonly name: string;
  /** Bytes as latin1 characters: HTTP does not define the character set of values. */
  readonly value: string;
  /** Size of the field in tables and list limits (RFC 7541 section 4.1): name + value + 32. */
  readonly size: number;
  readonly kind: HeaderKind;
  /** Marked as "never indexed" (RFC 7541 section 7.1.3): proxies must not compress it either. */
  readonly sensitive: boolean;
}

const pseudoKinds = new Map<string, HeaderKind>([
  [':method', HeaderKind.METHOD],
  [':scheme', HeaderKind.SCHEME],
  [':authority', HeaderKind.AUTHORITY],
  [':path', HeaderKind.PATH],
  [':status', HeaderKind.STATUS],
]);

/** RFC 9113 section 8.2.2: fields that describe an HTTP/1.1 connection make a message malformed. */
const connectionSpecific = new Set(['connection', 'proxy-connection', 'keep-alive', 'transfer-encoding', 'upgrade']);

export function isConnectionSpecific(name: string): boolean {
  return connectionSpecific.has(name);
}

// RFC 9110 section 5.6.2: token characters, without the upper-case letters that RFC 9113 section
// 8.2.1 forbids.
const namePattern = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const digits = /^[0-9]{1,15}$/;

/** Valid values (RFC 9110 sections 9.1 and 15, RFC 3986 section 3.1). The router checks paths. */
const pseudoPatterns: ReadonlyMap<HeaderKind, RegExp> = new Map([
  [HeaderKind.METHOD, /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/],
  [HeaderKind.SCHEME, /^[A-Za-z][A-Za-z0-9+\-.]*$/],
  [HeaderKind.STATUS, /^[1-9][0-9][0-9]$/],
]);

export function makeField(name: string, value: string, sensitive = false): HeaderField {
  return { name, value, size: name.length + value.length + 32, kind: classify(name, value), sensitive };
}

function classify(name: string, value: string): HeaderKind {
  if (!validValue(value)) return HeaderKind.MALFORMED;
  if (name.charCodeAt(0) === 0x3a) {
    const kind = pseudoKinds.get(name) ?? HeaderKind.MALFORMED;
    return pseudoPatterns.get(kind)?.test(value) === false ? HeaderKind.MALFORMED : kind;
  }
  if (!namePattern.test(name) || connectionSpecific.has(name)) return HeaderKind.MALFORMED;
  if (name === 'te') return value === 'trailers' ? HeaderKind.TE : HeaderKind.MALFORMED;
  if (name === 'content-length') return digits.test(value) ? HeaderKind.CONTENT_LENGTH : HeaderKind.MALFORMED;
  return HeaderKind.REGULAR;
}

/** RFC 9113 section 8.2.1: no NUL, CR or LF anywhere, and no space or tab at either end. */
function validValue(value: string): boolean {
  const length = value.length;
  if (length === 0) return true;
  if (isBlank(value.charCodeAt(0)) || isBlank(value.charCodeAt(length - 1))) return false;
  for (let index = 0; index < length; index++) {
    const code = value.charCodeAt(index);
    if (code === 0x00 || code === 0x0a || code === 0x0d) return false;
  }
  return true;
}

function isBlank(code: number): boolean {
  return code === 0x20 || code === 0x09;
}
