// The release that each member and each host runs. etcd's API has no place for it: the status of a
// member names the version of the API, from which clients derive what they may ask.

import { serverFacts } from '../common/client/server-facts.ts';
import { printableLine } from '../common/printable-text.ts';
import { type ClientTls, readClientTls } from '../common/tls/client-tls.ts';
import type { Member } from '../common/wire/api/generated/messages.ts';
import type { LeaseRecord } from '../registry/records/leases/lease-record.ts';
import { agentReleases } from '../registry/records/leases/lease-record.ts';
import type { Session } from './session.ts';

/** Older agents do not tell their release. */
const oldHostRelease = 'unknown';
/** A dead member must not hold up a list. */
const listPatienceMs = 800;

export interface RunningRelease {
  readonly kind: 'member' | 'host';
  readonly name: string;
  /** `0.3.0`, `etcd 3.6.4`, or words if it is not known. */
  readonly release: string;
}

export function memberReleases(members: readonly Member[], tls: ClientTls): Promise<RunningRelease[]> {
  return Promise.all(
    members.map(async ({ id, name, clientUrls: [url] }) => {
      const { release, etcdVersion } = url === undefined ? {} : await serverFacts(url, tls);
      const other = etcdVersion === undefined ? 'unknown' : `etcd ${etcdVersion}`;
      return { kind: 'member', name: name || id.toString(16), release: release ?? other };
    }),
  );
}

/** The release at each URL; undefined for an etcd or a server that does not answer. */
export async function listedReleases(
  global: Session['global'],
  urls: readonly (string | undefined)[],
): Promise<(string | undefined)[]> {
  const tls = readClientTls(global);
  const facts = await Promise.all(
    urls.map((url) => (url === undefined ? undefined : serverFacts(url, tls, listPatienceMs))),
  );
  return facts.map((each) => each?.release && printableLine(each.release));
}

/** Sorted by name. */
export function hostReleases(leases: readonly LeaseRecord[]): RunningRelease[] {
  const releases = agentReleases(leases);
  return [...releases.keys()]
    .sort()
    .map((name) => ({ kind: 'host', name, release: releases.get(name) ?? oldHostRelease }));
}
