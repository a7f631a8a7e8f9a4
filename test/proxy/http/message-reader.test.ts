import test from 'ava';
import { fieldValue, splitLines } from '../../../proxy/http/field-lines.ts';
import { MessageError } from '../../../proxy/http/header-fields.ts';
import { MessageReader } from '../../../proxy/http/message-reader.ts';
import { type ResponseHead, readResponseHead } from '../../../proxy/http/response-head.ts';
import fc from '../../harness/fast-check.ts';

interface Read {
  heads: (ResponseHead & { headers: readonly string[] })[];
  body: string;
  trailers: readonly string[];
  isOver: boolean;
  hasExcess: boolean;
}

/** Reads `bytes` in pieces that end at these offsets. */
function read(bytes: string, { method = 'GET', cuts = [] as readonly number[], closes = false } = {}): Read {
  const result: Read = { heads: [], body: '', trailers: [], isOver: false, hasExcess: false };
  const reader = new MessageReader({
    head(raw) {
      const head = readResponseHead(raw, { method, upgrade: '' });
      result.heads.push({ ...head, headers: splitLines(head.lines) });
      return head.status < 200 ? 'interim' : head.framing;
    },
    data(chunk) {
      result.body += chunk.toString('latin1');
    },
  });
  let start = 0;
  for (const end of [...new Set(cuts)].sort((a, b) => a - b).concat(bytes.length)) {
    const chunk = Buffer.from(bytes.slice(start, end), 'latin1');
    if (reader.read(chunk) < chunk.length) result.hasExcess = true;
    // The next read uses the same memory.
    chunk.fill('?');
    start = Math.max(start, end);
  }
  return { ...result, trailers: reader.trailers, isOver: reader.isComplete || (closes && reader.isUntilClose) };
}

const chunked =
  'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX: 1\r\n\r\n' +
  '5\r\nhello\r\nA;ext=1\r\n, the rest\r\n0\r\nDigest: abc\r\n\r\n';

test('a response is the same however its bytes are split', async (t) => {
  const whole = read(chunked);
  t.is(whole.body, 'hello, the rest');
  t.deepEqual(whole.trailers, ['Digest', 'abc']);
  t.deepEqual(
    whole.heads.map(({ status, headers }) => [status, ...headers]),
    [[100], [200, 'X', '1']],
  );
  t.true(whole.isOver);
  await fc.assert(
    fc.property(fc.array(fc.nat(chunked.length), { maxLength: 12 }), (cuts) => {
      t.deepEqual(read(chunked, { cuts }), whole);
    }),
  );
});

test('the end of a body follows RFC 9112 section 6.3', (t) => {
  const head = 'HTTP/1.1 200 OK\r\n';
  t.like(read(`${head}Content-Length: 3\r\n\r\nabc`), { body: 'abc', isOver: true, hasExcess: false });
  t.like(read(`${head}Content-Length: 0\r\n\r\n`), { body: '', isOver: true });
  t.like(read(`${head}Content-Length: 5\r\n\r\n`, { method: 'HEAD' }), { isOver: true, hasExcess: false });
  t.like(read('HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n'), { isOver: true });
  t.like(read('HTTP/1.1 204 No Content\r\n\r\n'), { isOver: true });
  t.like(read(`${head}\r\nabc`), { body: 'abc', isOver: false });
  t.like(read(`${head}\r\nabc`, { closes: true }), { body: 'abc', isOver: true });
  t.like(read('HTTP/1.0 200 OK\n\nabc', { closes: true }), { body: 'abc', isOver: true });
});

test('bytes after a response make the connection unusable', (t) => {
  const next = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n';
  t.like(read(`HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc${next}`), { body: 'abc', hasExcess: true });
  t.like(read(`${next}${next}`), { hasExcess: true });
  t.like(read(`${chunked}x`), { body: 'hello, the rest', hasExcess: true });
});

test('fields of the connection are removed, and Transfer-Encoding overrides Content-Length', (t) => {
  const { heads } = read(
    'HTTP/1.1 200 OK\r\nContent-Length: 3\r\nConnection: keep-alive, X-Hop\r\nKeep-Alive: timeout=5\r\nX-Hop: 1\r\n' +
      'Transfer-Encoding: chunked\r\nSet-Cookie: a\r\nSet-Cookie: b\r\n\r\n0\r\n\r\n',
  );
  t.deepEqual(heads[0]!.headers, ['Set-Cookie', 'a', 'Set-Cookie', 'b']);
});

test('sloppy heads that clients accept are repaired, and their connection is not used again', (t) => {
  const head = 'HTTP/1.1 200 OK\r\n';
  const [twice, length] = ['Transfer-Encoding: chunked\r\n'.repeat(2), ['Content-Length', '2']];
  for (const [rest, headers] of [
    [`${twice}\r\n2\r\nok\r\n0\r\n\r\n`, []],
    ['Transfer-Encoding: identity\r\nContent-Length: 2\r\n\r\nok', length],
  ]) {
    const { body, heads, isOver } = read(head + rest);
    t.deepEqual([body, isOver, heads[0]!.headers, heads[0]!.isPersistent], ['ok', true, headers, false]);
  }
});

test('lines that are no fields are kept apart, and frame nothing', (t) => {
  const odd = 'Content Length: 9\r\nNo colon\r\n: 1\r\n';
  const { body, heads } = read(`HTTP/1.1 200 OK\r\n${odd}Content-Length: 2, 2\r\n\r\nok`);
  t.deepEqual([body, heads[0].headers, heads[0].oddLines], ['ok', ['Content-Length', '2'], odd]);
  t.is(read('HTTP/1.1 204 OK\r\nPHP Warning: in\r\n\ta.php\r\n\r\n').heads[0].oddLines, 'PHP Warning: in a.php\r\n');
  t.true(heads[0].isPersistent, 'a login may belong to the connection');
  const { trailers } = read('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nA b: 1\r\nC: 2\r\n\r\n');
  t.deepEqual(trailers, ['C', '2']);
});

test('an invalid response is an error', (t) => {
  const head = 'HTTP/1.1 200 OK\r\n';
  for (const bytes of [
    'SSH-2.0-OpenSSH_9.2\r\n\r\n',
    'HTTP/2 200\r\n\r\n',
    `${head}Content-Length: 3\r\nContent-Length: 4\r\n\r\n`,
    `${head}Content-Length: -1\r\n\r\n`,
    `${head}Transfer-Encoding: gzip, chunked\r\n\r\n`,
    `${head}Content-Length: 1, 2\r\n\r\n`,
    `${head}Transfer-Encoding\v: chunked\r\n\r\n`,
    `${head} Folded: first\r\n\r\n`,
    `${head}Transfer-Encoding\r\n : chunked\r\n\r\n`,
    `${head}X: a\0b\r\n\r\n`,
    `${head}X: a\rInjected: b\r\n\r\n`,
    `${head}Transfer-Encoding: chunked\r\n\r\nxyz\r\n`,
    `${head}Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n`,
    `${head}X: ${'a'.repeat(70_000)}`,
  ]) {
    t.throws(() => read(bytes), { instanceOf: MessageError }, JSON.stringify(bytes.slice(0, 80)));
  }
});

test('a head of any length is read whole, and its body begins right after it', (t) => {
  for (let length = 0; length < 1_100; length++) {
    const value = 'v'.repeat(length);
    const result = read(`HTTP/1.1 200 OK\r\nX: ${value}\r\nContent-Length: 4\r\n\r\na\r\nb`);
    const expected = { body: 'a\r\nb', isOver: true, hasExcess: false };
    t.like(result, { heads: [{ headers: ['X', value, 'Content-Length', '4'] }], ...expected });
  }
});

test('a line that needs repair means the same among lines that need none, wherever a packet ends', (t) => {
  for (const line of ['X: a b\r\n', 'X:a b\r\n', 'X : a b\r\n', 'X: a b \r\n', 'X: a b\n', 'X: a\r\n\tb\r\n']) {
    const bytes = `HTTP/1.1 200 OK\r\nA: 1\r\n${line}KEEP-ALIVE: 5\r\nKeep-Alives: 6\r\ncontent-length: 0, 0\r\n\r\n`;
    for (let cut = 0; cut < bytes.length; cut++) {
      const { heads } = read(bytes, { cuts: [cut] });
      t.is(heads[0]!.lines, 'A: 1\r\nX: a b\r\nKeep-Alives: 6\r\ncontent-length: 0\r\n', JSON.stringify([line, cut]));
    }
  }
});

test('a field is found by its whole name, and never within a value', (t) => {
  const { lines } = read('HTTP/1.1 204 OK\r\nA: via: 1\r\nVias: 2\r\nVIA: 3\r\nVia: 4\r\nB:\r\n\r\n').heads[0]!;
  t.deepEqual(
    ['via', 'vi', 'b', 'c'].map((name) => fieldValue(lines, name)),
    ['3', undefined, '', undefined],
  );
});
