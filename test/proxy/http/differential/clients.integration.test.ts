// Real clients on the HTTP port. Each follows a redirect to a compressed download whose name is in
// UTF-8, uploads three megabytes, and has another upload refused before its end.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import test from 'ava';
import { closeBrowser, openPage } from '../../../harness/browser.ts';
import { certificates } from '../../../harness/certificates.ts';
import { buildTimeoutMs, goBuild, goIsInstalled } from '../../../harness/go-program.ts';
import { execute, type Scope, temporaryDirectory } from '../../../harness/rollcall.ts';
import { missingTools, testUnless, withTools } from '../../../harness/tools.ts';
import { httpInstance, listening, type Port, startPort, web } from '../port.ts';

const expected = 'inline; filename=città content\n3000000\n413\n';

const application: RequestListener = async (request, response) => {
  if (request.url === '/moved') response.writeHead(302, { location: '/file' }).end();
  else if (request.url === '/refuse') response.writeHead(413, { connection: 'close' }).end();
  else if (request.url === '/count') response.end(String(Buffer.concat(await request.toArray()).length));
  else {
    const name = Buffer.from('inline; filename=città').toString('latin1');
    response.writeHead(200, { 'content-disposition': name, 'content-encoding': 'gzip' }).end(gzipSync('content'));
  }
};

async function start(t: Scope): Promise<Port & { env: Record<string, string> }> {
  const port = await startPort(t);
  port.serve(await httpInstance(t, application));
  return {
    ...port,
    env: { http_proxy: port.url, HTTP_PROXY: port.url, https_proxy: port.url, no_proxy: '', NO_PROXY: '' },
  };
}

withTools('curl')('curl, as a client of a proxy, through a tunnel, and in HTTP/2', async (t) => {
  const { port, url } = await start(t);
  const file = join(temporaryDirectory(t), 'upload');
  writeFileSync(file, Buffer.alloc(3e6));
  const direct = ['--noproxy', '*', '--connect-to', `::127.0.0.1:${port}`];
  const proxied = ['--noproxy', '', '-x', url];
  for (const way of [
    proxied,
    [...proxied, '--proxytunnel'],
    [...direct, '--http2'],
    [...direct, '--http2-prior-knowledge'],
  ]) {
    const curl = async (path: string, ...args: string[]): Promise<string> =>
      (await execute('curl', ['-s', ...way, ...args, `http://${web}${path}`])).stdout;
    t.regex(await curl('/file', '-i', '--compressed'), /filename=città\r\n.*\r\n\r\ncontent$/s, way.join(' '));
    t.is(await curl('/count', '-T', file), '3000000', way.join(' '));
    // In a tunnel, the client meets the closed connection itself.
    if (!way.includes('--proxytunnel'))
      t.is(await curl('/refuse', '-T', file, '-H', 'Expect:', '-w', '%{http_code}'), '413', way.join(' '));
  }
});

const python = '/usr/bin/python3';
const hasRequests = spawnSync(python, ['-c', 'import requests']).status === 0;
const withRequests = testUnless(hasRequests ? missingTools('openssl') : 'not installed: python3-requests');

withRequests("Python's requests, with http_proxy and https_proxy", async (t) => {
  const { env, serve } = await start(t);
  const script = `import requests, sys
session, base = requests.Session(), sys.argv[1]
download = session.get(base + '/moved', verify=False)
sys.stdout.buffer.write(download.headers['content-disposition'].encode('latin1') + b' ' + download.content + b'\\n')
print(session.post(base + '/count', data=bytes(3000000), verify=False).text)
if base.startswith('http:'): print(session.post(base + '/refuse', data=bytes(3000000)).status_code)`;
  t.is((await execute(python, ['-c', script, `http://${web}`], { env })).stdout, expected);
  const { cert, key } = await (await certificates(t)).issue('server');
  serve(await listening(t, createServer({ cert: readFileSync(cert), key: readFileSync(key) }, application)));
  t.is(`${(await execute(python, ['-c', script, `https://${web}`], { env })).stdout}413\n`, expected);
});

testUnless(goIsInstalled() ? undefined : 'not installed: golang-go')("Go's net/http", async (t) => {
  t.timeout(buildTimeoutMs);
  const program = join(temporaryDirectory(t), 'client');
  const build = goBuild(join(import.meta.dirname, 'client.go'), program);
  t.is((await execute(build.command, build.args, { env: build.env, timeoutMs: buildTimeoutMs })).stderr, '');
  t.is((await execute(program, [`http://${web}`], await start(t))).stdout, expected);
});

/** For Node and for the browser. */
const withFetch = (base: string): string => `(async () => {
  const download = await fetch('${base}/moved');
  const name = Uint8Array.from(download.headers.get('content-disposition'), (byte) => byte.charCodeAt(0));
  const post = (path) => fetch('${base}' + path, { method: 'POST', body: new Uint8Array(3000000) });
  const first = new TextDecoder().decode(name) + ' ' + (await download.text());
  return [first, await (await post('/count')).text(), (await post('/refuse')).status, ''].join('\\n');
})()`;

test("Node's fetch", async (t) => {
  const { port } = await start(t);
  const resolve = `require('dns').lookup = (_name, { all }, done) =>
    all ? done(null, [{ address: '127.0.0.1', family: 4 }]) : done(null, '127.0.0.1', 4)`;
  const script = `${resolve}; ${withFetch(`http://${web}:${port}`)}.then((text) => process.stdout.write(text))`;
  t.is((await execute(process.execPath, ['-e', script])).stdout, expected);
});

withTools('chromium')('Chromium, with the port as its proxy', async (t) => {
  t.teardown(closeBrowser);
  const { url } = await start(t);
  const { page } = await openPage(t, `http://${web}/count`, { proxy: { server: url } });
  t.is(await page.evaluate(withFetch('')), expected);
});
