// Checks whether a header list is a well-formed request, response or trailer section (RFC 9113
// sections 8.1 to 8.3). Pure; single fields are already classified (header-field.ts). undefined
// means malformed: a stream error PROTOCOL_ERROR.

import { type HeaderField, HeaderKind } from './header-field.ts';

/** There was no content-length. */
export const unknownLength = -1;

export interface RequestHead {
  readonly method: string;
  readonly scheme: string;
  readonly authority: string;
  readonly path: string;
  readonly contentLength: number;
  readonly fields: readonly HeaderField[];
}

export interface ResponseHead {
  readonly status: number;
  readonly contentLength: number;
  readonly fields: readonly HeaderField[];
}

interface Sorted {
  readonly method: string | undefined;
  readonly scheme: string | undefined;
  readonly authority: string | undefined;
  readonly path: string | undefined;
  readonly status: string | undefined;
  readonly te: boolean;
  readonly contentLength: number;
}

/**
 * Pseudo-headers come first and only once; identical content-lengths may be repeated (RFC 9110
 * section 8.6).
 */
function sort(fields: readonly HeaderField[]): Sorted | undefined {
  const pseudo: (string | undefined)[] = [undefined, undefined, undefined, undefined, undefined, undefined];
  let regular = false;
  let te = false;
  let contentLength = unknownLength;
  for (const field of fields) {
    const kind = field.kind;
    if (kind === HeaderKind.MALFORMED) return undefined;
    if (kind === HeaderKind.REGULAR) {
      regular = true;
    } else if (kind === HeaderKind.TE) {
      regular = true;
      te = true;
    } else if (kind === HeaderKind.CONTENT_LENGTH) {
      regular = true;
      const length = Number(field.value);
      if (contentLength !== unknownLength && contentLength !== length) return undefined;
      contentLength = length;
    } else {
      if (regular || pseudo[kind] !== undefined) return undefined;
      pseudo[kind] = field.value;
    }
  }
  return {
    method: pseudo[HeaderKind.METHOD],
    scheme: pseudo[HeaderKind.SCHEME],
    authority: pseudo[HeaderKind.AUTHORITY],
    path: pseudo[HeaderKind.PATH],
    status: pseudo[HeaderKind.STATUS],
    te,
    contentLength,
  };
}

export function parseRequest(fields: readonly HeaderField[]): RequestHead | undefined {
  const sorted = sort(fields);
  if (sorted === undefined || sorted.method === undefined || sorted.status !== undefined) return undefined;
  const { method, scheme, authority, path, contentLength } = sorted;
  if (method === 'CONNECT') {
    // Section 8.5: CONNECT has only the authority.
    if (authority === undefined || scheme !== undefined || path !== undefined) return undefined;
    return { method, scheme: '', authority, path: '', contentLength, fields };
  }
  if (scheme === undefined || path === undefined || path === '') return undefined;
  return { method, scheme, authority: authority ?? host(fields), path, contentLength, fields };
}

function host(fields: readonly HeaderField[]): string {
  return fields.find((field) => field.name === 'host')?.value ?? '';
}

export function parseResponse(fields: readonly HeaderField[]): ResponseHead | undefined {
  const sorted = sort(fields);
  // Section 8.2.2: `te` is for requests only.
  if (sorted === undefined || sorted.status === undefined || sorted.te) return undefined;
  const { method, scheme, authority, path } = sorted;
  if (method !== undefined || scheme !== undefined || authority !== undefined || path !== undefined) return undefined;
  const status = Number(sorted.status);
  // Section 8.6: HTTP/2 has no upgrade.
  if (status === 101) return undefined;
  // Section 8.1.1: a 304 response may give the length of a body that it does not have.
  return { status, contentLength: status === 304 ? unknownLength : sorted.contentLength, fields };
}

/** Sections 8.1 and 8.2.2: trailers have no pseudo-headers and no `te`. */
export function validTrailers(fields: readonly HeaderField[]): boolean {
  return fields.every((field) => field.kind === HeaderKind.REGULAR || field.kind === HeaderKind.CONTENT_LENGTH);
}
