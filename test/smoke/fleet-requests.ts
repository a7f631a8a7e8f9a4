// Runs on a machine of booted-fleet.test.ts, and uses the fleet in every way until it gets SIGTERM.
// It then prints how often it has asked, and what has failed.

import { get } from 'node:http';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

const pauseMs = 200;
const timeoutMs = 30_000;
const requestsMax = 20_000;

function request(url: string): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      if (response.resume().statusCode === 200) resolve();
      else reject(new Error(`status ${response.statusCode}`));
    }).on('error', reject);
  });
}

const session = connect(7002, 'echo.virtual.rollcall.internal').on('error', () => {});
session.setTimeout(timeoutMs, () => session.destroy(new Error('no echo')));
const echoes = session[Symbol.asyncIterator]();
const ways: Record<string, () => Promise<unknown>> = {
  'plain name': () => request('http://web.service.rollcall.internal:7001/'),
  'virtual name': () => request('http://web.virtual.rollcall.internal/'),
  agent: () => request('http://127.0.0.1:8500/v1/health/service/web'),
  'one long connection': async () => {
    session.write('ping');
    if ((await echoes.next()).done) throw new Error('it has ended');
  },
};

let isStopped = false;
process.on('SIGTERM', () => {
  isStopped = true;
});
const asked: Record<string, number> = {};
const failed = new Set<string>();
await Promise.all(
  Object.entries(ways).map(async ([name, ask]) => {
    for (let count = 1; !isStopped && count <= requestsMax; count++) {
      await ask().catch((error: Error) => failed.add(`${name}: ${error.message}`));
      asked[name] = count;
      await pause(pauseMs);
    }
  }),
);
session.destroy();
console.log(JSON.stringify({ asked, failed: [...failed] }));
