// `endpoint health|status|hashkv`: queries each endpoint separately, without failover.

import { messageOf } from '../../common/runtime/error-text.ts';
import { apiVersion } from '../../common/version.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  HashKVRequest,
  RangeRequest,
  StatusRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { clusterFlag, endpointsOf } from '../etcd/cluster-endpoints.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { durationText } from '../format/go-number.ts';
import { alarmName } from '../printers/names.ts';
import type { EndpointAnswer, EndpointHealth } from '../printers/printer.ts';
import { listedReleases } from '../releases.ts';
import type { Session } from '../session.ts';
import { defineVerb, integerFlag } from '../verb.ts';

const knownAlarms: ReadonlySet<number> = new Set([AlarmType.NOSPACE, AlarmType.CORRUPT]);

/**
 * Reads some key: any response, even "permission denied", has been through a quorum. Then checks
 * that no alarm is raised.
 */
async function healthOf(session: Session, endpoint: string): Promise<EndpointHealth> {
  const startMs = session.clock.monotonicMs();
  const service = session.client.forEndpoint(endpoint);
  let error = '';
  try {
    await service.range(RangeRequest.create({ key: Buffer.from('health') }), session.call());
  } catch (reason) {
    if (!isApiError(reason, 'permissionDenied')) error = messageOf(reason);
  }
  const took = durationText(session.clock.monotonicMs() - startMs);
  if (error === '') error = await alarmsOf(session, service);
  return { endpoint, healthy: error === '', took, error };
}

/** etcdctl 3.6's text for raised alarms; empty if there are none. */
async function alarmsOf(session: Session, service: Service): Promise<string> {
  try {
    const request = AlarmRequest.create({ action: AlarmRequestAlarmAction.GET });
    const { alarms } = await service.alarm(request, session.call());
    const names = alarms.map(({ alarm }) => (knownAlarms.has(alarm) ? alarmName(alarm) : 'UNKNOWN'));
    return names.length === 0 ? '' : `Active Alarm(s): ${names.map((name) => `${name} `).join('')}`;
  } catch {
    return 'Unable to fetch the alarm list';
  }
}

export const endpointHealth = defineVerb({
  name: 'endpoint health',
  usage: '[flags]',
  summary: 'checks whether endpoints can reach a quorum',
  options: { cluster: clusterFlag },
  async run({ values, session }) {
    const endpoints = await endpointsOf(session, values.cluster);
    const health = await Promise.all(endpoints.map((endpoint) => healthOf(session, endpoint)));
    session.printer.endpointHealth(health);
    const sick = health.find(({ healthy }) => !healthy);
    if (sick !== undefined) throw new ExitError(exitCodes.error, 'unhealthy cluster', { cause: new Error(sick.error) });
    return 0;
  },
});

/**
 * Queries one endpoint after the other. Failures are reported on stderr and determine the exit
 * code.
 */
async function askEach<T>(
  session: Session,
  endpoints: readonly string[],
  what: string,
  ask: (endpoint: string) => T | Promise<T>,
): Promise<{ readonly answers: readonly EndpointAnswer<T>[]; readonly failure: string | undefined }> {
  const answers: EndpointAnswer<T>[] = [];
  let failure: string | undefined;
  for (const endpoint of endpoints) {
    try {
      answers.push({ endpoint, response: await ask(endpoint) });
    } catch (error) {
      failure = messageOf(error);
      session.out.complain(`Failed to get the ${what} of endpoint ${endpoint} (${failure})`);
    }
  }
  return { answers, failure };
}

export const endpointStatus = defineVerb({
  name: 'endpoint status',
  usage: '[flags]',
  summary: 'shows version, size, leader and Raft state of endpoints',
  details: [
    'Columns: endpoint, ID, version, storage version, size, size in use, unused share, quota, whether it is the leader or a',
    'learner, Raft term, Raft index, applied index, errors, target version of a downgrade and whether it is enabled.',
    "With -w table and -w json, also each endpoint's release of Rollcall.",
  ].join('\n'),
  options: { cluster: clusterFlag },
  async run({ values, session }) {
    const endpoints = await endpointsOf(session, values.cluster);
    const { answers, failure } = await askEach(session, endpoints, 'status', (endpoint) =>
      session.client.forEndpoint(endpoint).status(StatusRequest.create(), session.call()),
    );
    // A proxy in front of an etcd has a release, but the status is not its own.
    const urls = answers.map(({ endpoint, response }) => (response.version === apiVersion ? endpoint : undefined));
    // Scripts read the other formats, which stay those of etcdctl.
    const hasRoom = ['table', 'json'].includes(session.printer.format);
    session.printer.endpointStatus(answers, hasRoom ? await listedReleases(session.global, urls) : []);
    return failure === undefined ? 0 : exitCodes.error;
  },
});

export const endpointHashKv = defineVerb({
  name: 'endpoint hashkv',
  usage: '[flags]',
  summary: 'prints the hash of the key history of endpoints',
  options: { cluster: clusterFlag, rev: integerFlag('newest revision to include; 0 means all') },
  async run({ values, session }) {
    const endpoints = await endpointsOf(session, values.cluster);
    const request = HashKVRequest.create({ revision: values.rev });
    const { answers, failure } = await askEach(session, endpoints, 'hash', (endpoint) =>
      session.client.forEndpoint(endpoint).hashKv(request, session.call()),
    );
    session.printer.endpointHashKv(answers);
    if (failure !== undefined) throw new ExitError(exitCodes.error, failure);
    return 0;
  },
});
