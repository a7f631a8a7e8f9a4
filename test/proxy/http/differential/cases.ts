// The exchanges of the differential test: each kind of request with a plain response, and each kind
// of response for clients of HTTP/1.0, HTTP/1.1 and HTTP/2.

import { web } from '../port.ts';
import type { Case } from './wire.ts';

const utf8 = (text: string): string => Buffer.from(text).toString('latin1');
const bytes = (count: number): string => Buffer.alloc(count, 'x\0\r\n\xff0', 'latin1').toString('latin1');
const linesOf = (fields: readonly string[]): string => fields.map((field) => `${field}\r\n`).join('');
const many = (count: number): string[] => Array.from({ length: count }, (_, index) => `X-${index}: ${index}`);
const chunks = (...parts: string[]): string =>
  parts.map((part) => `${part.length.toString(16)}\r\n${part}\r\n`).join('');
const chunked = 'Transfer-Encoding: chunked';

/** `line`: `GET /`, with or without a version. */
function ask(line: string, ...fields: string[]): string {
  return `${/HTTP\/\S+$/.test(line) ? line : `${line} HTTP/1.1`}\r\nHost: ${web}\r\n${linesOf(fields)}\r\n`;
}

function say(status: string, ...fields: string[]): string {
  return `HTTP/1.1 ${status}\r\nX-Instance: 1\r\n${linesOf(fields)}\r\n`;
}

const ok = (...fields: string[]): string[] => [`${say('200 OK', 'Content-Length: 2', ...fields)}ok`];
const post = (body: string, line = 'POST /'): string => ask(line, `Content-Length: ${body.length}`) + body;

const fieldKinds: Record<string, string[]> = {
  'UTF-8': [utf8('X-A: счёт 报告')],
  'a last byte A0': [utf8('X-A: città')],
  'Latin-1': ['X-A: Ren\xe9e\x85'],
  'a file name': [utf8('Content-Disposition: attachment; filename="报告.pdf"')],
  'an empty value': ['X-A:'],
  'space around a value': ['X-A: \t a \t b  '],
  'control characters': ['X-A: a\x01\x7fb'],
  NUL: ['X-A: a\0b'],
  'a lone CR': ['X-A: a\rb'],
  'a repeated field': ['X-A: 1', 'X-B: 2', 'x-a: 3'],
  cookies: ['Cookie: a=1', 'Set-Cookie: a=1', 'Set-Cookie: b=2'],
  'an underscore': ['X_A: 1'],
  'odd name characters': ["X!#$%&'*+.^`|~: 1"],
  'space before the colon': ['X-A : b'],
  'a space in a name': ['X A: b'],
  'no colon': ['X-A'],
  'a folded value': ['X-A: a', '\tb'],
  'a field named in Connection': ['Connection: X-A', 'X-A: 1'],
  'proxy credentials': ['Proxy-Authorization: Basic eA==', 'Proxy-Authenticate: Basic'],
  '90 fields': many(90),
  '2000 fields': many(2_000),
  '7 KB in a field': [`X-A: ${'a'.repeat(7_000)}`],
  '40 KB in a field': [`X-A: ${'a'.repeat(40_000)}`],
  '70 KB in a field': [`X-A: ${'a'.repeat(70_000)}`],
};

const methods = 'GET POST PUT DELETE PATCH OPTIONS TRACE PROPFIND REPORT PURGE BAN QUERY M-SEARCH get'.split(' ');
const targets = [
  ...'//a//b /a/../b /%2e%2e/%2F /a;b=c /a%zz /? /?a=1&a=2 /?q=[]"<>\\^` /a#b'.split(' '),
  utf8('/?q=é|{}'),
  utf8('/città'),
  `/${'a'.repeat(7_000)}`,
  '/a b',
  '/a\x01b',
  'a',
];

const requests: Record<string, Case['request'] | Partial<Case>> = {
  ...Object.fromEntries(methods.map((method) => [method, ask(`${method} /`)])),
  ...Object.fromEntries(methods.map((method) => [`${method} with a body`, post('body', `${method} /`)])),
  ...Object.fromEntries(
    methods.map((method) => [`${method} in HTTP/2`, { headers: { ':method': method }, body: 'b' }]),
  ),
  ...Object.fromEntries(targets.map((target) => [`the target ${target.slice(0, 20)}`, ask(`GET ${target}`)])),
  ...Object.fromEntries(Object.entries(fieldKinds).map(([name, fields]) => [name, ask('GET /', ...fields)])),
  ...Object.fromEntries(['1.0', '1.2', '2.0', '1', '1.1x'].map((each) => [`HTTP/${each}`, ask(`GET / HTTP/${each}`)])),
  ...Object.fromEntries([0, 1, 65_536, 65_537, 2e6].map((size) => [`${size} bytes`, post(bytes(size))])),
  ...Object.fromEntries(
    [1, 70_000, 2e6].flatMap((size) => [
      [`chunks of ${size} bytes`, `${ask('PUT /', chunked)}${chunks(bytes(size), 'end')}0\r\n\r\n`],
      [`${size} bytes in HTTP/2`, { headers: { ':method': 'POST', 'content-length': size }, body: bytes(size) }],
    ]),
  ),
  'OPTIONS *': ask('OPTIONS *'),
  'Max-Forwards: 0': ask('OPTIONS /', 'Max-Forwards: 0'),
  'Max-Forwards: 5': ask('OPTIONS /', 'Max-Forwards: 5'),
  'an absolute URL': ask(`GET http://${web}/a?b`),
  'an empty line first': `\r\n${ask('GET /')}`,
  'lines that end in LF': ask('GET /', 'X-A: 1').replaceAll('\r', ''),
  'two spaces in the first line': ask('GET  /'),
  'no Host': 'GET / HTTP/1.1\r\n\r\n',
  'two Hosts': ask('GET /', 'Host: other'),
  'a body in HTTP/1.0': post('body', 'POST / HTTP/1.0'),
  'two equal lengths': `${ask('POST /', 'Content-Length: 1', 'Content-Length: 1')}x`,
  'two different lengths': `${ask('POST /', 'Content-Length: 1', 'Content-Length: 2')}xx`,
  'a length with zeros': `${ask('POST /', 'Content-Length: 001')}x`,
  'a negative length': ask('POST /', 'Content-Length: -1'),
  'a length and chunks': `${ask('POST /', 'Content-Length: 3', chunked)}${chunks('x')}0\r\n\r\n`,
  'another coding': `${ask('POST /', 'Transfer-Encoding: gzip, chunked')}0\r\n\r\n`,
  'no chunks': `${ask('POST /', chunked)}0\r\n\r\n`,
  'a thousand chunks': `${ask('POST /', chunked)}${chunks(...'x'.repeat(1_000))}0\r\n\r\n`,
  'chunk extensions': `${ask('POST /', chunked)}0A;a="b"\r\n0123456789\r\n0;c\r\n\r\n`,
  'an invalid chunk size': `${ask('POST /', chunked)}x\r\n`,
  trailers: `${ask('POST /', chunked, 'Trailer: X-Sum')}${chunks('x')}0\r\nX-Sum: 1\r\n\r\n`,
  'cookies in HTTP/2': { headers: { cookie: ['a=1', 'b=2'] } },
  'UTF-8 in HTTP/2': { headers: { 'x-a': utf8('città') } },
  'byte by byte': { request: `${ask('POST /', chunked)}${chunks('abc')}0\r\n\r\n`, client: 'trickles' },
  'a half-close': { request: post('body'), client: 'half-closes' },
  'a half-close within the body': { request: post('body').slice(0, -1), client: 'half-closes' },
  Expect: { request: ask('PUT /', 'Expect: 100-continue', 'Content-Length: 1'), later: 'x', instance: 'continues' },
  'an offer of h2c': ask('GET /', 'Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: AA'),
};

const statuses = [201, 206, 299, 301, 400, 401, 404, 418, 429, 500, 502, 503, 599, 999];
const closes = (...response: string[]): Partial<Case> => ({ response, instance: 'closes' });

const responses: Record<string, string[] | Partial<Case>> = {
  ...Object.fromEntries(
    statuses.map((status) => [`status ${status}`, [`${say(`${status} So`, 'Content-Length: 1')}x`]]),
  ),
  ...Object.fromEntries(Object.entries(fieldKinds).map(([name, fields]) => [name, closes(...ok(...fields))])),
  ...Object.fromEntries(
    [1, 9_000, 2e6].flatMap((size) => [
      [`${size} bytes`, [say('200 OK', `Content-Length: ${size}`, utf8('X-A: é')), bytes(size)]],
      [`chunks of ${size} bytes`, [say('200 OK', chunked), chunks(bytes(size), 'end'), '0\r\n\r\n']],
      [`${size} bytes until the close`, closes(say('200 OK'), bytes(size))],
    ]),
  ),
  'status 204': [say('204 No Content')],
  'status 204 with a length': [say('204 No Content', 'Content-Length: 0')],
  'status 304 with a length': [say('304 Not Modified', 'Content-Length: 9')],
  'status 426': [say('426 Upgrade Required', 'Content-Length: 0', 'Connection: Upgrade', 'Upgrade: irc')],
  'no reason': [say('200', 'Content-Length: 0')],
  'a reason in UTF-8': [say(utf8('200 Très bien'), 'Content-Length: 0')],
  'HTTP/1.0': closes(ok()[0]!.replace('1.1', '1.0')),
  'lines that end in LF': [ok()[0]!.replaceAll('\r', '')],
  'byte by byte': [...`${say('200 OK', chunked)}${chunks('abc')}0\r\n\r\n`],
  'chunk extensions': [`${say('200 OK', chunked)}0A;a=b\r\n0123456789\r\n0\r\n\r\n`],
  trailers: [`${say('200 OK', chunked, 'Trailer: X-Sum')}${chunks('x')}0\r\nX-Sum: ${utf8('à')}\r\n\r\n`],
  'two equal lengths': closes(...ok('Content-Length: 2')),
  'two different lengths': closes(...ok('Content-Length: 1')),
  'a length and chunks': closes(`${say('200 OK', 'Content-Length: 2', chunked)}${chunks('abc')}0\r\n\r\n`),
  'bytes after the end': closes(`${ok()[0]}more`),
  'an end within the body': closes(`${say('200 OK', 'Content-Length: 9')}half`),
  'an end within a chunk': closes(`${say('200 OK', chunked)}9\r\nhalf`),
  'an end within the head': closes('HTTP/1.1 200 OK\r\nX-A'),
  'no response': closes(),
  'another protocol': closes('SSH-2.0-x\r\n'),
  'status 100': ['HTTP/1.1 100 Continue\r\n\r\n', ...ok()],
  'status 102': ['HTTP/1.1 102 Processing\r\n\r\n', ...ok()],
  'status 103': ['HTTP/1.1 103 Early Hints\r\nLink: </a,b>; rel=preload\r\nX-A: 1\r\n\r\n', ...ok()],
};

const clients: Record<string, Case['request']> = {
  'HTTP/1.0': ask('GET / HTTP/1.0'),
  'HTTP/1.1': ask('GET /'),
  'HTTP/2': { headers: {} },
};

const upgrade = (protocol: string): string[] => ['Connection: Upgrade', `Upgrade: ${protocol}`];
const tooLarge = [say('413 Too Large', 'Content-Length: 0', 'Connection: close')];

export const cases: readonly Case[] = [
  ...Object.entries(requests).map(([name, given]) => ({
    name: `request: ${name}`,
    response: ok(),
    request: '',
    ...(typeof given === 'string' || 'headers' in given ? { request: given } : given),
  })),
  ...Object.entries(responses).flatMap(([name, given]) =>
    Object.entries(clients).map(([version, request]) => ({
      name: `response: ${name}, to ${version}`,
      request,
      response: [],
      ...(Array.isArray(given) ? { response: given } : given),
    })),
  ),
  ...['websocket', 'tcp', 'SPDY/3.1'].flatMap((protocol): Case[] => [
    {
      name: `an upgrade to ${protocol}`,
      request: ask('GET /', ...upgrade(protocol)),
      response: [say('101 Switching Protocols', ...upgrade(protocol))],
      later: 'hello\xff\n',
      instance: 'echo',
    },
    { name: `a refused upgrade to ${protocol}`, request: ask('GET /', ...upgrade(protocol)), response: ok() },
  ]),
  {
    name: 'an upgrade with a body',
    request: `${ask('POST /', ...upgrade('tcp'), 'Content-Length: 2')}{}`,
    response: [say('101 Switching Protocols', ...upgrade('tcp'))],
    later: 'hello\n',
    instance: 'echo',
  },
  { name: 'HEAD with a length', request: ask('HEAD /'), response: [say('200 OK', 'Content-Length: 9')] },
  { name: 'HEAD with chunks', request: ask('HEAD /'), response: [say('200 OK', chunked)] },
  { name: 'an early answer', request: post(bytes(2e6)), response: tooLarge, instance: 'early' },
  { name: 'an early answer to a part', request: post('body').slice(0, -1), response: tooLarge, instance: 'early' },
  {
    name: 'an early answer to Expect',
    request: ask('PUT /', 'Expect: 100-continue', 'Content-Length: 1'),
    response: tooLarge,
    instance: 'early',
  },
  {
    name: 'a slow reader',
    request: ask('GET /'),
    response: [say('200 OK', 'Content-Length: 8000000'), bytes(8e6)],
    client: 'reads slowly',
  },
];
