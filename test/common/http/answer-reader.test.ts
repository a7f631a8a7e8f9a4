import test from 'ava';
import { AnswerError, AnswerReader } from '../../../common/http/answer-reader.ts';
import fc from '../../harness/fast-check.ts';

const ok = 'HTTP/1.1 200 OK\r\n';
/** A response, what is read of it, and whether that needs the end of the connection. */
const responses: readonly (readonly [string, string, 'at close'?])[] = [
  [`${ok}Content-Length: 2\r\n\r\nupmore`, '200 OK up'],
  ['HTTP/1.1 200 OK\n\nup\n', '200 OK up\n', 'at close'],
  ['HTTP/1.0 200\n', '200  ', 'at close'],
  ['HTTP/1.1 204 No Content\r\n\r\n', '204 No Content '],
  [`${ok}Link: ${'</a.js>, '.repeat(9_000)}\r\nContent-Length: 0\r\n\r\n`, '200 OK '],
  [`${ok}X-A: b\r\n content-length: 9\r\nX-B : \x01\xff\r\nno colon\r\nContent-Length: 2\r\n\r\nup`, '200 OK up'],
  [`${ok}Content-Length: 2\r\nContent-Length: 2\r\n\r\nup`, '200 OK up'],
  [`${ok}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n1;a=b\r\nu\r\n1\np\n0\r\n\r\n`, '200 OK up'],
  [`${ok}Transfer-Encoding: chunked\r\n\r\n2\r\nup\r\nzz\r\n`, '200 OK up'],
  [`HTTP/1.1 103 Early\r\nContent-Length: 7\r\n\r\nHTTP/1.1 503 Down\r\nContent-Length: 2\r\n\r\nno`, '503 Down no'],
  [`${ok}\r\n${'x'.repeat(20)}`, `200 OK ${'x'.repeat(10)}`, 'at close'],
];

test('responses that curl accepts are read, however they arrive in parts', async (t) => {
  const property = fc.property(fc.constantFrom(...responses), fc.integer({ min: 1, max: 60 }), (response, step) => {
    const [text, expected, end] = response;
    const bytes = Buffer.from(text, 'latin1');
    const reader = new AnswerReader('GET', 10);
    for (let at = 0; at < bytes.length; at += step) reader.receive(bytes.subarray(at, at + step));
    t.is(reader.isOver, end === undefined);
    reader.end();
    const { code, reason, body } = reader.answer!;
    t.is(`${code} ${reason} ${body}`, expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('another protocol is refused at once, and a head without an end at its limit', (t) => {
  for (const text of ['SSH-', '\x15\x03\x01', 'HTTP/1.1 OK\n', 'HTTP/1.1 2000\n', ok + 'X-A: b\r\n'.repeat(140_000)]) {
    t.throws(() => new AnswerReader('GET', 10).receive(Buffer.from(text)), { instanceOf: AnswerError });
  }
  const reader = new AnswerReader('GET', 10);
  reader.receive(Buffer.from('HTTP/1.1 100 Continue\r\n\r\n'));
  reader.end();
  t.is(reader.answer, undefined);
});
