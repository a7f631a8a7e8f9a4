import test from 'ava';
import { splitLines } from '../../../proxy/http/field-lines.ts';
import { RequestParser } from '../../../proxy/http/request-parser.ts';
import fc from '../../harness/fast-check.ts';

/** The requests in these bytes, if packets end at the `cuts`. The last one may be an error. */
function read(text, cuts = []) {
  const bytes = Buffer.from(text, 'latin1');
  const ends = [...cuts.map((cut) => cut % bytes.length).sort((a, b) => a - b), bytes.length];
  const requests = [];
  let parser = new RequestParser();
  let at = 0;
  for (const end of ends) {
    while (at < end) {
      at += parser.read(bytes.subarray(at, end));
      const { head, trailers, error } = parser;
      if (error !== undefined) return [...requests, error.status];
      if (trailers === undefined) continue;
      const body = Buffer.concat(parser.takeBody()).toString('latin1');
      requests.push({ method: head.method, url: head.url, fields: splitLines(head.lines), body, trailers });
      parser = new RequestParser();
    }
  }
  parser.close();
  return requests;
}

const textOf = (characters, limits = {}) => fc.string({ unit: fc.constantFrom(...characters), ...limits });
const blanks = textOf(' \t', { maxLength: 2 });
const field = fc.record({
  name: textOf('aB-_1', { maxLength: 5 }).map((name) => `X${name}`),
  value: textOf('a:, \t\xa0\xe9', { maxLength: 8 }).map((value) => value.replace(/^[ \t]+|[ \t]+$/g, '')),
  before: blanks,
  after: blanks,
});
const message = fc.record({
  method: fc.constantFrom('GET', 'POST', 'M-SEARCH', 'QUERY'),
  url: textOf('a/?%').map((path) => `/${path}`),
  fields: fc.array(field, { maxLength: 4 }),
  offer: fc.constantFrom('', 'Connection: Upgrade\r\nUpgrade: h2c\r\n', 'Connection: Upgrade\r\nUpgrade: irc\r\n'),
  pieces: fc.array(textOf('G0\r\n\0\xff', { minLength: 1 }), { maxLength: 3 }),
  trailers: fc.option(fc.array(field, { maxLength: 2 })),
});

const linesOf = (fields) => fields.map(({ name, value, before, after }) => `${name}:${before}${value}${after}\r\n`);
const listOf = (fields) => fields.flatMap(({ name, value }) => [name, value]);

/** A message with trailers has its body in chunks. */
function bytesOf({ method, url, fields, offer, pieces, trailers }) {
  const head = `${method} ${url} HTTP/1.1\r\n${linesOf(fields).join('')}${offer}`;
  if (trailers === null) return `${head}Content-Length: ${pieces.join('').length}\r\n\r\n${pieces.join('')}`;
  const chunks = pieces.map((piece) => `${piece.length.toString(16)}\r\n${piece}\r\n`);
  return `${head}Transfer-Encoding: chunked\r\n\r\n${chunks.join('')}0\r\n${linesOf(trailers).join('')}\r\n`;
}

test('each request keeps its own fields and body, with or without Upgrade, wherever packets end', async (t) => {
  const property = fc.property(
    fc.array(message, { minLength: 1 }),
    fc.array(fc.nat(), { size: 'large' }),
    (sent, cuts) => {
      const expected = sent.map(({ method, url, fields, pieces, trailers }) => ({
        method,
        url,
        fields: listOf(fields),
        body: pieces.join(''),
        trailers: listOf(trailers ?? []),
      }));
      t.deepEqual(read(sent.map(bytesOf).join(''), cuts), expected);
    },
  );
  await fc.assert(property, { seed: 35, numRuns: 300 });
});

test('thousands of requests in one packet are read in order', (t) => {
  const urls = Array.from({ length: 5_000 }, (_, index) => `/${index}`);
  const requests = read(urls.map((url) => `GET ${url} HTTP/1.0\r\nConnection: keep-alive\r\n\r\n`).join(''));
  t.deepEqual(
    requests.map(({ url }) => url),
    urls,
  );
});

test('the bytes after CONNECT or an upgrade are left for the other protocol', (t) => {
  const upgrade = 'POST / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: irc\r\nContent-Length: 2\r\n\r\nab';
  for (const request of ['CONNECT web:443 HTTP/1.1\r\n\r\n', upgrade]) {
    const parser = new RequestParser();
    t.is(parser.read(Buffer.from(`${request}NICK a\r\n`)), request.length);
    t.deepEqual([parser.trailers, parser.read(Buffer.from('more'))], [[], 0]);
  }
});

test('a request whose end is uncertain is refused', (t) => {
  const chunked = 'Transfer-Encoding: chunked\r\n';
  const rests = [
    `${chunked}Content-Length: 1\r\n\r\n0\r\n\r\n`,
    `Content-Length: 1\r\n${chunked}\r\n0\r\n\r\n`,
    'Content-Length: 1\r\nContent-Length: 2\r\n\r\nab',
    'Content-Length: 1 1\r\n\r\na',
    'Content-Length: +1\r\n\r\na',
    'Content-Length : 1\r\n\r\na',
    'X: a\r\n Content-Length: 1\r\n\r\na',
    'X: a\nContent-Length: 1\r\n\r\na',
    'X: a\r\n\rX',
    `${chunked}\r\nx\r\n\r\n`,
    `${chunked}\r\n1\nx\r\n0\r\n\r\n`,
    `${chunked}\r\n1;a\nb\r\nx\r\n0\r\n\r\n`,
    `${chunked}\r\n1\r\nxyz0\r\n\r\n`,
    `${chunked}\r\n10000000000000001\r\nx\r\n0\r\n\r\n`,
  ];
  for (const rest of rests) t.deepEqual(read(`POST / HTTP/1.1\r\n${rest}`), [400], JSON.stringify(rest));
});

test('a head may have 64 KiB of text, and so may the trailers', (t) => {
  const fieldOf = (bytes) => `X: ${'a'.repeat(bytes - 'X'.length)}\r\n`;
  const request = ({ head, trailers }) =>
    `PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n${fieldOf(head - '/Transfer-Encodingchunked'.length)}\r\n` +
    `0\r\n${fieldOf(trailers)}\r\n`;
  t.is(read(request({ head: 65_536, trailers: 65_536 }))[0].url, '/');
  t.deepEqual(read(request({ head: 65_537, trailers: 1 })), [431]);
  t.deepEqual(read(request({ head: 100, trailers: 65_537 })), [431]);
});

test('requests of many connections may be incomplete at the same time', (t) => {
  // Enough that the memory of the library has to grow.
  const parsers = Array.from({ length: 20_000 }, () => new RequestParser());
  for (const [index, parser] of parsers.entries()) parser.read(Buffer.from(`GET /${index}`));
  for (const parser of parsers) parser.read(Buffer.from('? HTTP/1.1\r\n\r\n'));
  t.true(parsers.every(({ head }, index) => head.url === `/${index}?`));
});

test('fields get one form, whether they arrive in it or not, in a head of any length', (t) => {
  const spellings = ['X: a b', 'X:a b', 'X:  a b', 'X:\ta b', 'X: \ta b', 'X: a b ', 'X: a b\t'];
  for (const padding of [1, 4_000, 4_100, 20_000].map((length) => 'p'.repeat(length))) {
    for (const line of spellings) {
      const request = `GET /a HTTP/1.1\r\nP: ${padding}\r\n${line}\r\nhOST: web\r\nHosts: 1\r\n${line}\r\n\r\n`;
      const fields = ['P', padding, 'X', 'a b', 'Hosts', '1', 'X', 'a b'];
      t.like(read(request)[0], { url: '/a', fields }, JSON.stringify(line));
    }
  }
});

test('a head keeps all its fields wherever one packet ends', (t) => {
  const request = 'GET /a HTTP/1.1\r\nA: 1\r\nTE: gzip\r\nB: 2\r\n\r\n';
  const expected = [{ method: 'GET', url: '/a', fields: ['A', '1', 'B', '2'], body: '', trailers: [] }];
  for (let cut = 0; cut < request.length; cut++) t.deepEqual(read(request, [cut]), expected);
});
