// What the HTTP port of the proxy reads: requests of clients and responses of instances.

import assert from 'node:assert';
import { linesOf, MessageError } from '../../proxy/http/header-fields.ts';
import { MessageReader } from '../../proxy/http/message-reader.ts';
import { headText, type RequestHead, readRequestHead } from '../../proxy/http/request-fields.ts';
import { parseTarget } from '../../proxy/http/request-target.ts';
import { readResponseHead } from '../../proxy/http/response-head.ts';
import { cases } from '../proxy/http/differential/cases.ts';
import { type FuzzTarget, target } from './target.ts';

function seedsOf(texts: readonly unknown[]): Buffer[] {
  const short = [...new Set(texts)].filter((text): text is string => typeof text === 'string' && text.length < 1_000);
  return short.map((text) => Buffer.from(text, 'latin1'));
}

function readRequest(input: Buffer): { head: RequestHead | undefined; used: number } {
  let head: RequestHead | undefined;
  const reader = new MessageReader('request', {
    head([, method, url, , minor], fields) {
      head = readRequestHead({ method: method!, url: url!, version: minor === '0' ? '1.0' : '1.1' }, fields);
      return head.framing ?? 0;
    },
    data() {},
  });
  const used = reader.read(input);
  return { head, used };
}

/** The head that an instance gets is one head, and announces the body that the proxy has read. */
function forwardRequest(input: Buffer): void {
  const { head } = readRequest(input);
  const url = head && parseTarget(head);
  if (head === undefined || typeof url !== 'object' || head.method === 'CONNECT') return;
  const text = headText(head, { target: url, via: '1.1 proxy', origin: undefined });
  const again = readRequest(Buffer.from(text, 'latin1'));
  assert.deepEqual([again.used, again.head?.framing], [text.length, head.framing]);
}

function forwardResponse(input: Buffer): void {
  const reader = new MessageReader('response', {
    head(startLine, fields) {
      const { status, headers, framing } = readResponseHead(startLine, fields, 'GET');
      assert.equal(linesOf(headers).split(/\r\n|[\r\n\0]/).length - 1, headers.length / 2);
      return status < 200 ? 'interim' : framing;
    },
    data() {},
  });
  reader.read(input);
}

export const proxyTargets: readonly FuzzTarget[] = [
  target('HTTP request to a service', () => seedsOf(cases.map(({ request }) => request)), forwardRequest, MessageError),
  target(
    'HTTP response of an instance',
    () => seedsOf(cases.map(({ response }) => response.join(''))),
    forwardResponse,
    MessageError,
  ),
];
