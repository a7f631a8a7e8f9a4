// What the HTTP port of the proxy reads: requests of clients and responses of instances.

import assert from 'node:assert';
import { splitLines } from '../../proxy/http/field-lines.ts';
import { MessageError } from '../../proxy/http/header-fields.ts';
import { MessageReader } from '../../proxy/http/message-reader.ts';
import { headText } from '../../proxy/http/request-fields.ts';
import { RequestParser } from '../../proxy/http/request-parser.ts';
import { parseTarget } from '../../proxy/http/request-target.ts';
import { readResponseHead } from '../../proxy/http/response-head.ts';
import { cases } from '../proxy/http/differential/cases.ts';
import { type FuzzTarget, target } from './target.ts';

/** The short messages of the differential test that `read` accepts. */
function httpTarget(name: string, texts: readonly unknown[], read: (input: Buffer) => void): FuzzTarget {
  const isValid = (input: Buffer): boolean => {
    try {
      read(input);
      return true;
    } catch {
      return false;
    }
  };
  const short = [...new Set(texts)].filter((text): text is string => typeof text === 'string' && text.length < 1_000);
  return target(name, () => short.map((text) => Buffer.from(text, 'latin1')).filter(isValid), read, MessageError);
}

function readRequest(input: Buffer): RequestParser {
  const parser = new RequestParser();
  parser.read(input);
  parser.close();
  if (parser.error !== undefined) throw parser.error;
  return parser;
}

/** The head that an instance gets is one head, and announces the body that the proxy has read. */
function forwardRequest(input: Buffer): void {
  const request = readRequest(input);
  const { head } = request;
  if (head === undefined || head.method === 'CONNECT') return;
  const url = parseTarget(head);
  if (typeof url !== 'object') return;
  const text = headText(head, { target: url, via: '1.1 proxy', origin: undefined });
  const forwarded = readRequest(Buffer.from(text, 'latin1')).head;
  assert.deepEqual([text.indexOf('\r\n\r\n') + 4, forwarded?.framing], [text.length, head.framing]);
  if (request.trailers === undefined || head.framing === 'chunked') return;
  assert.equal(Buffer.concat(request.takeBody()).length, head.framing ?? 0);
}

function forwardResponse(input: Buffer): void {
  const reader = new MessageReader({
    head(raw) {
      const { status, lines, framing } = readResponseHead(raw, { method: 'GET', upgrade: '' });
      assert.equal(lines.split(/\r\n|[\r\n\0]/).length - 1, splitLines(lines).length / 2);
      return status < 200 ? 'interim' : framing;
    },
    data() {},
  });
  reader.read(input);
}

const requests = cases.map(({ request }) => request);
const responses = cases.map(({ response }) => response.join(''));

export const proxyTargets: readonly FuzzTarget[] = [
  httpTarget('HTTP request to a service', requests, forwardRequest),
  httpTarget('HTTP response of an instance', responses, forwardResponse),
];
