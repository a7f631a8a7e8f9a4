// The three arrangements that are compared: what each is filled with, and its jobs in the order in which they run.
// A job needs no other, but those that leave something behind come late.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { agentJobs, securedJobs } from './agent-jobs.ts';
import { consulCommands, etcdCommands, lateConsulCommands, securedCommands } from './command-jobs.ts';
import { acls, plainKeys, registry } from './contents.ts';
import { dashboardJobs } from './dashboard-jobs.ts';
import { dnsJobs } from './dns-jobs.ts';
import { etcdJobs } from './etcd-jobs.ts';
import { fileJobs } from './file-jobs.ts';
import { ask, type Job, job, type Step, type Turn, until } from './job.ts';
import type { Place, Role } from './programs.ts';

export interface Part {
  readonly peer: Place['peer'];
  readonly isSecured?: true;
  readonly filling: readonly Step[];
  readonly jobs: readonly Job[];
}

const start = (role: Role) => (turn: Turn) => turn.system.start(role);
const stop = (role: Role) => (turn: Turn) => turn.system.stop(role);
const wipe: Step = ({ system }) => {
  for (const role of ['core', 'edge']) rmSync(join(system.place.directory, role), { recursive: true, force: true });
};
const startBoth = [start('core'), start('edge')];

/** An edge is stopped while its core starts, because its attempts to connect would count. */
function starts(core: string, edge: string, isFilled: Step): Job[] {
  const [stopped, samples] = [[stop('edge'), stop('core')], 1];
  const filled = { samples, grows: true };
  return [
    job(`start: ${edge}, filled`, start('edge'), { before: [stop('edge')], after: [isFilled], ...filled }),
    job(`start: ${core}, filled`, start('core'), { before: stopped, after: [start('edge'), isFilled], ...filled }),
    job(`start: ${core}, empty`, start('core'), { before: [...stopped, wipe], samples }),
    job(`start: ${edge}, empty`, start('edge'), { before: [...stopped, wipe, start('core')], samples }),
  ];
}

const hasBig = until(ask('GET /v1/health/service/big', '"alive-', { exactly: 'big' }));
const hasKeys = ask('POST /v3/kv/range', '"kvs"', { at: 'core', body: { key: btoa('app/team-0/key-1') } });

export const parts: readonly Part[] = [
  {
    peer: 'consul',
    filling: [...startBoth, ...registry],
    jobs: [
      consulCommands,
      agentJobs,
      dnsJobs,
      dashboardJobs,
      fileJobs,
      lateConsulCommands,
      starts('a core node beside Consul', 'a host', hasBig),
    ].flat(),
  },
  {
    peer: 'consul',
    isSecured: true,
    filling: [...startBoth, ...acls, ...registry],
    jobs: [...securedJobs, ...securedCommands],
  },
  {
    peer: 'etcd',
    filling: [...startBoth, plainKeys],
    jobs: [...etcdCommands, ...etcdJobs, ...starts('a core node beside etcd', 'a proxy', hasKeys)],
  },
];
