// Rollcall on the Node.js for Windows, under Wine, on a machine of its own namespaces.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { windowsNode, wineSystem } from '../harness/download-cache.ts';
import { eventually } from '../harness/eventually.ts';
import { missingTools } from '../harness/installed.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { missingBuilder } from './build-packages.ts';

const test = testUnless(missingBuilder ?? missingTools('mmdebstrap') ?? missingIsolation('dig', 'curl'));

test('a host on Windows joins, serves DNS and the proxy, and keeps its services through a crash', async (t) => {
  t.timeout(900_000);
  const [home, machine] = [temporaryDirectory(t), await IsolatedMachine.create(t)];
  const node = await windowsNode();
  // Only these programs see the other system.
  const withWine = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /usr && exec "$@"', await wineSystem()];
  const loader = [...withWine, '/usr/lib/wine/wine64'];
  const wine = { WINEPREFIX: join(home, 'wine'), WINEDEBUG: '-all', WINEDLLOVERRIDES: 'mscoree,mshtml=' };
  t.teardown(async () => void (await machine.run([...withWine, '/usr/lib/wine/wineserver', '--kill'], wine)));
  t.like(await machine.start([...loader, 'winecfg', '-v', 'win10'], wine).ended, { code: 0 });

  const core = machine.start([rollcallBin, 'server', '--init', '--address=127.0.0.11', `--data-dir=${home}/core`]);
  await core.waitFor('ready');
  const admin = (command: string) => machine.shell(`set -a; . ${home}/core/admin.env; ${rollcallBin} ${command}`);
  const flags = [`--join=${(await admin('join-token create')).trim()}`, '--proxy-http-listen=127.0.0.1:8080'];
  const log = join(home, 'host.log');
  const startHost = async () => {
    writeFileSync(log, '');
    // Under Wine, Node.js cannot write to a pipe of Linux.
    const program = ['sh', '-c', 'exec "$@" </dev/null >"$0" 2>&1', log, ...loader, node];
    const host = machine.start(
      [...program, rollcallBin, 'host', '--node=windows', '--data-dir=C:\\rollcall', ...flags],
      wine,
    );
    const output = () => readFileSync(log, 'utf8');
    await eventually(output, () => output().includes('ready:'));
    return host;
  };
  const isServed = (what: string) =>
    eventually(what, async () => {
      const answers = await machine.shell(`dig +short @127.0.0.1 -p 8600 web.service.rollcall.internal
        curl -sf -H 'Host: web.service.rollcall.internal' http://127.0.0.1:8080/`);
      return answers === '127.0.0.1\nhello';
    });

  const host = await startHost();
  machine.start([process.execPath, '-e', 'http.createServer((_, it) => it.end("hello")).listen(7001, "127.0.0.1")']);
  const service = { Name: 'web', Port: 7001, Check: { HTTP: 'http://127.0.0.1:7001/', Interval: '1s' } };
  await machine.shell(
    `curl -sf -X PUT http://127.0.0.1:8500/v1/agent/service/register -d '${JSON.stringify(service)}'`,
  );
  await isServed('the service');
  t.regex(await admin('cert rotate'), /2 of 2 machines/);
  await host.end('SIGKILL');
  await startHost();
  t.regex(await machine.shell('curl -sf http://127.0.0.1:8500/v1/agent/services'), /"Service":"web"/);
  await isServed('the service after the crash');
});
