// Runs the commands of the guides to deploys and to the blue-green switch, while clients send slow POSTs through the proxy.
// The server ends at SIGTERM without finishing anything, so only the commands protect its requests.

import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import {
  memoryDirectory,
  rollcallBin,
  serverArgs,
  spawnProgram,
  startRollcall,
  temporaryDirectory,
} from '../harness/rollcall.ts';
import { stepsOf } from './console-session.ts';
import { read } from './project-files.ts';

const deploys = read('docs/guides/deploys.md');
const clients = 24;
const requestsMax = 2_000;

const api = `
  require('node:http').createServer((request, response) => {
    request.resume();
    setTimeout(() => response.end(process.env.ROLLCALL_INSTANCE_ID), request.method === 'POST' ? 1200 : 0);
  }).listen(process.env.PORT, '127.0.0.1');`;

/** Resolves with the status and the body, or with the error. */
function send(port: number, method: string): Promise<string> {
  return new Promise((resolve) => {
    const headers = { host: 'api.service.rollcall.internal' };
    request({ host: '127.0.0.1', port, method, headers }, (response) => {
      resolve(text(response).then((body) => `${response.statusCode} ${body}`, String));
    })
      .on('error', (error) => resolve(String(error)))
      .end();
  });
}

/** Follows the page, whose commands must print `expected`, and must leave only the version v2. */
async function losesNoRequest(t: ExecutionContext, page: string, expected: RegExp): Promise<void> {
  t.timeout(180_000);
  const [client, peer, front, http, ...ports] = await freePorts(9);
  const endpoint = `http://127.0.0.1:${client}`;
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  const listen = [`--listen-addr=127.0.0.1:${front}`, `--http-listen=127.0.0.1:${http}`];
  await startRollcall(t, ['proxy', `--endpoints=${endpoint}`, ...listen]);
  const directory = temporaryDirectory(t);
  const executable = (name: string, command: string): void =>
    writeFileSync(join(directory, name), `#!/bin/sh\nexec '${process.execPath}' ${command}\n`, { mode: 0o755 });
  writeFileSync(join(directory, 'api.cjs'), api);
  executable('api', 'api.cjs');
  executable('rollcall', `'${rollcallBin}' "$@"`);
  const commands = [...page.matchAll(/^```sh\n([^`]*)^```/gm)]
    .map(([, block]) => block!.replace(/\b808(\d)\b/g, (_, digit) => String(ports[Number(digit) - 1])))
    .join('')
    .replace('rollcall run ', 'rollcall run --address 127.0.0.1 ');
  const script = `cd '${directory}'; trap 'kill $(jobs -p); wait' EXIT\n${commands}${stepsOf(page)[0]!.command}\necho deployed; wait`;
  const shell = spawnProgram(t, ['bash', '-c', script], {
    PATH: `${directory}:${process.env.PATH}`,
    ROLLCALL_ENDPOINTS: endpoint,
  });
  // SIGKILL would leave the instances running.
  t.teardown(async () => void (await shell.end('SIGTERM')));
  await eventually('the first instance is answered', async () => (await send(http!, 'GET')).startsWith('200'));

  const answers: string[] = [];
  const isOver = (): boolean => shell.stdout.includes('deployed') || shell.child.exitCode !== null;
  await Promise.all(
    Array.from({ length: clients }, async () => {
      while (!isOver() && answers.length < requestsMax) answers.push(await send(http!, 'POST'));
    }),
  );
  const last = await Promise.all(Array.from({ length: clients }, () => send(http!, 'GET')));

  t.regex(shell.stdout, expected);
  t.deepEqual([...new Set(answers.filter((answer) => !answer.startsWith('200 ')))], []);
  t.true(answers.includes('200 v1-a') && answers.includes('200 v2-a'));
  t.deepEqual(
    last.filter((answer) => !answer.startsWith('200 v2-')),
    [],
  );
}

test.serial('the canary and the rolling deploy of the guide lose no request', (t) =>
  losesNoRequest(t, deploys, /available api\/canary at .*drained api\/canary.*drained api\/v1-b.*deployed/s),
);

test.serial('the blue-green switch of the guide and its way back lose no request', (t) => {
  const [, , start, change, back, ...finish] = read('docs/guides/blue-green.md').split('\n## ');
  const page = [deploys.split('\n## 2. ')[0], start, change, back, start, change, ...finish].join('\n');
  return losesNoRequest(t, page, /drained api\/v2-b.*available api\/v2-b at .*drained api\/v1-b.*deployed/s);
});
