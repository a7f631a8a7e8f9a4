// Jobs with definition files, each of which has a service with an HTTP check.

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nextEvent } from '../../harness/next-event.ts';
import { command } from './command-jobs.ts';
import { ask, type Job, job, repeated, type Step, until, write } from './job.ts';

const check = { http: 'http://127.0.0.1:$checked/$i', interval: '$interval' };
const probed = new Set<string | undefined>();

const serveChecks: Step = async ({ system, cleanup }) => {
  const server = createServer(({ url }, response) => response.end(String(probed.add(url).size)));
  cleanup.teardown(() => server.close().closeAllConnections());
  await nextEvent(server.listen(system.place.ports.checked, '127.0.0.1'), 'listening');
};

const writeFiles = (folder: string): Step[] => [
  ({ system }) => mkdirSync(join(system.place.directory, folder), { recursive: true }),
  repeated(
    'files',
    write(`${folder}/file-$i.json`, () => ({ service: { name: 'file-$i', port: 80, check } })),
    50,
  ),
];

const removeFiles: Step = ({ system }) => {
  const folder = join(system.place.directory, 'services');
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
};

const reload = ask('PUT /v1/agent/reload');
const listed = (exactly: number | string): Step =>
  until(ask('GET /v1/catalog/node-services/edge', '"Service":"file-', { exactly }));
const load = [...writeFiles('services'), reload, listed('files')];
const passing = until(ask('GET /v1/health/node/edge?filter=Status=="passing"', '"service:file-', { exactly: 'files' }));
const traits = { grows: true, samples: 1, after: [removeFiles, reload, listed(0)] };

const oneInterval: Step = async ({ values }) => {
  probed.clear();
  await sleep(parseInt(String(values.interval), 10) * 1000);
  assert(probed.size > 0.8 * Number(values.files), `only ${probed.size} checks have run`);
};

const consulSettings = write('base.json', () => ({ data_dir: 'unused', bind_addr: '127.0.0.1' }));

export const fileJobs: readonly Job[] = [
  command('validate drafts', /valid|\d+ services/, {
    peer: 'validate base.json drafts',
    before: [consulSettings, ...writeFiles('drafts')],
    grows: true,
  }),
  job('files: a reload with new files', load, { ...traits, before: [serveChecks] }),
  job('files: a reload with the same files', reload, { ...traits, before: [serveChecks, ...load, passing] }),
  job('files: one probe of each HTTP check', oneInterval, { ...traits, before: [serveChecks, ...load, passing] }),
];
