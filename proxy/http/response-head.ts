// What the head of an HTTP/1.1 response means to the proxy: which fields go on to the client, and
// how the body ends (RFC 9112 section 6.3). Pure.

import { type FieldLines, KnownFields, linesWhere } from './field-lines.ts';
import { isConnectionField, itemsOf, joined, MessageError, parseLength } from './header-fields.ts';
import type { Framing, RawResponseHead } from './message-reader.ts';
import type { RequestHead } from './request-head.ts';

export interface ResponseHead {
  readonly status: number;
  readonly reason: string;
  /** Without the fields that describe the connection. */
  readonly lines: FieldLines;
  /** The lines that are no fields, with their ends. Some clients read nothing after one, so they must come last. */
  readonly oddLines?: string;
  readonly framing: Framing;
  /** The connection can carry another request afterwards. */
  readonly isPersistent: boolean;
  /** The protocols that the instance offers, or has changed to; mostly empty. */
  readonly upgrade: string;
  /** After this head, both sides speak another protocol. */
  readonly isSwitch?: boolean;
}

/** `isTransparent`: see `ConnectionUser`. Throws a MessageError. */
export function readResponseHead(
  { startLine, lines, oddLines }: RawResponseHead,
  request: Pick<RequestHead, 'method' | 'upgrade'>,
  isTransparent = false,
): ResponseHead {
  const status = Number(startLine[2]);
  const fields = new KnownFields(lines);
  let connection = '';
  let coding = '';
  let upgrade = '';
  let length: number | undefined;
  while (fields.next()) {
    const { name, value } = fields;
    if (isConnectionField(name)) fields.drop();
    if (name === 'connection') connection = joined(connection, value);
    else if (name === 'transfer-encoding') coding = joined(coding, value);
    else if (name === 'upgrade') upgrade = joined(upgrade, value);
    else if (name === 'content-length') {
      // A gateway may have joined equal fields (RFC 9110 section 8.6).
      const items = value.includes(',') ? itemsOf(value) : [value];
      if (length !== undefined) fields.drop();
      else if (items.length > 1) fields.replace(items[0]!);
      for (const item of items) length = parseLength(item, length);
    }
  }
  const hasBody = request.method !== 'HEAD' && status >= 200 && status !== 204 && status !== 304;
  // Gateways repeat `chunked` without applying it twice, and `identity` is RFC 2616's name for no coding.
  const codings = itemsOf(coding);
  const isChunked = codings.includes('chunked');
  if (hasBody && codings.some((item) => item !== 'chunked' && item !== 'identity')) {
    throw new MessageError(`unsupported Transfer-Encoding: ${coding.slice(0, 80)}`);
  }
  const isRegular = codings.length === Number(isChunked);
  const framing = hasBody ? (isChunked ? 'chunked' : (length ?? 'close')) : 0;
  const options = itemsOf(connection);
  const isKeptAlive = startLine[1] === '0' ? options.includes('keep-alive') : !options.includes('close');
  const keepsLength = !isChunked && status >= 200 && status !== 204;
  const isPlain = (length === undefined || keepsLength) && options.every((item) => item === 'keep-alive');
  // Docker's API and similar servers accept an upgrade with 200, and then read the client's bytes. Only one without a length
  // is certain. Apache's HttpClient offers TLS with every request, and would lose its balancing.
  const mayHaveSwitched = framing === 'close' || (isTransparent && !/^tls\b/i.test(request.upgrade));
  const named = isPlain ? undefined : new Set(options);
  return {
    status,
    reason: startLine[3] ?? '',
    lines: named
      ? linesWhere(fields.kept, (name) => (name === 'content-length' ? keepsLength : !named.has(name)))
      : fields.kept,
    oddLines,
    framing,
    isPersistent: isKeptAlive && isRegular && framing !== 'close',
    upgrade,
    isSwitch: status === 101 || (request.upgrade !== '' && status >= 200 && status < 300 && mayHaveSwitched),
  };
}
