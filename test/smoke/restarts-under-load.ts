// A program for a host with the package: `node restarts-under-load.ts UNIT=COUNT …` restarts units,
// or installs packages (`/srv/next.deb=1`), while clients use all roles. It prints as JSON how many
// requests there were and which failed. A client gives up when real ones do: resolvers ask again
// after five seconds, and all end after ten.

import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { Agent, request } from 'node:http';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

const resolverMs = 5_000;
const patienceMs = 10_000;
/** Between two restarts, a slow machine answers what has waited. */
const pauseMs = 3_000;

/** Calls `over` once, with the reason if it has failed. */
type Ask = (over: (failure?: string) => void) => void;

const labels = 'web.service.rollcall.internal'
  .split('.')
  .map((label) => `${String.fromCharCode(label.length)}${label}`);
const query = Buffer.from(`\x12\x34\x01\0\0\x01\0\0\0\0\0\0${labels.join('')}\0\0\x01\0\x01`, 'latin1');
const judge = (response: Buffer): string | undefined =>
  (response[3]! & 15) === 0 && response.readUInt16BE(6) === 1 ? undefined : `response ${response.toString('hex')}`;

const overUdp: Ask = (over) => {
  const socket = createSocket('udp4');
  const again = setTimeout(() => socket.send(query), resolverMs);
  const timer = setTimeout(() => end('timeout'), patienceMs);
  const end = (failure?: string): void => {
    clearTimeout(again);
    clearTimeout(timer);
    socket.removeAllListeners().close();
    over(failure);
  };
  socket.on('error', ({ message }) => end(message)).on('message', (response) => end(judge(response)));
  // Connected, so that it hears of a closed port.
  socket.connect(8600, '127.0.0.1', () => socket.send(query));
};

const overTcp: Ask = (over) => {
  const socket = connect(8600, '127.0.0.1');
  const end = (failure?: string): void => {
    socket
      .removeAllListeners()
      .on('error', () => {})
      .destroy();
    over(failure);
  };
  socket.setTimeout(patienceMs, () => end('timeout'));
  socket.on('error', ({ message }) => end(message)).on('close', () => end('closed'));
  socket.on('data', (response) => end(judge(response.subarray(2))));
  socket.write(Buffer.concat([Buffer.of(0, query.length), query]));
};

const http =
  (port: number, path: string, agent: Agent | false, body?: string): Ask =>
  (over) => {
    const method = body === undefined ? 'GET' : 'POST';
    const sent = request({ host: '127.0.0.1', port, path, agent, method, timeout: patienceMs }, (response) => {
      response
        .resume()
        .on('end', () => over(response.statusCode === 200 ? undefined : `status ${response.statusCode}`));
    });
    sent.on('error', ({ message }) => over(message)).on('timeout', () => sent.destroy(new Error('timeout')));
    sent.end(body);
  };

const health = '/v1/health/service/web?passing';
const range = JSON.stringify({ key: Buffer.from('a').toString('base64') });
const keptAlive = new Agent({ keepAlive: true, maxSockets: 4 });
const clients: Readonly<Record<string, { readonly everyMs: number; readonly ask: Ask }>> = {
  'DNS over UDP': { everyMs: 10, ask: overUdp },
  'DNS over TCP': { everyMs: 100, ask: overTcp },
  agent: { everyMs: 100, ask: http(8500, health, false) },
  'agent, connections kept': { everyMs: 100, ask: http(8500, health, keptAlive) },
  'agent, blocking query': { everyMs: 1_000, ask: http(8500, `${health}&index=1000000&wait=2s`, false) },
  proxy: { everyMs: 100, ask: http(23790, '/v3/kv/range', false, range) },
};

const asked: Record<string, number> = {};
const failed: string[] = [];
let open = 0;
const timers = Object.entries(clients).map(([name, { everyMs, ask }]) =>
  setInterval(() => {
    asked[name] = (asked[name] ?? 0) + 1;
    open++;
    ask((failure) => {
      open--;
      if (failure !== undefined) failed.push(`${name}: ${failure}`);
    });
  }, everyMs),
);
for (const [unit, count] of process.argv.slice(2).map((text) => text.split('=') as [string, string])) {
  for (let restart = 0; restart < Number(count); restart++) {
    await delay(pauseMs);
    if (unit.endsWith('.deb')) await promisify(execFile)('apt-get', ['install', '-y', unit]);
    else await promisify(execFile)('systemctl', ['restart', unit]);
  }
}
await delay(pauseMs);
for (const timer of timers) clearInterval(timer);
while (open > 0) await delay(100);
process.stdout.write(JSON.stringify({ asked, failed }));
process.exit();
