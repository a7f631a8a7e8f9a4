import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import { RequestParser } from '../../../proxy/http/request-parser.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

const versions = { 'HTTP/1.1': 'HTTP/1.1\r\nHost: web', 'HTTP/1.0': 'HTTP/1.0\r\nConnection: keep-alive' };

for (const [name, version] of Object.entries(versions)) {
  test(`${name}: thousands of requests are read in order, wherever their packets end`, async (t) => {
    const parser = new RequestParser();
    t.teardown(() => parser.close());
    const urls = Array.from({ length: 5_000 }, (_, index) => `/${index}`);
    const bytes = Buffer.from(urls.map((url) => `GET ${url} ${version}\r\n\r\n`).join(''));
    const read = [];
    for (let at = 0; at < bytes.length; await turn()) {
      at += parser.read(bytes.subarray(at, at + 65_535));
      read.push(...parser.requests.splice(0).map(({ head }) => head.url));
    }
    t.is(parser.error, undefined);
    t.deepEqual(read, urls);
  });
}

test('a connection does not keep its earlier requests in memory', async (t) => {
  const parser = new RequestParser();
  t.teardown(() => parser.close());
  const bodies = [];
  for (let count = 0; count < 20; count++) {
    parser.read(Buffer.from('POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 2\r\n\r\nab'));
    bodies.push(new WeakRef(parser.requests.shift().chunks));
    await turn();
  }
  collectGarbage();
  t.is(bodies.slice(0, -1).filter((body) => body.deref() !== undefined).length, 0);
});
