// Joins another datacenter with a token for readers, and stores the link. From then on, the leader of this
// cluster keeps it valid.

import { objectIn } from '../../common/runtime/json-in.ts';
import { MemberListRequest } from '../../common/wire/api/generated/messages.ts';
import { authorityRecord, expulsionRecord, linkRecords } from '../../registry/records/access/join-records.ts';
import { type DatacenterRecord, datacenterRecords } from '../../registry/records/routing/datacenter-record.ts';
import { linkedRecord, linkQuestion, newLink } from '../identity/link.ts';
import { digestOf } from '../trust/authority.ts';
import { askCluster } from '../trust/join-client.ts';
import type { JoinEnvironment } from '../trust/join-exchange.ts';
import type { JoinToken } from '../trust/join-token.ts';
import { endpointUrl } from '../trust/machine-files.ts';
import { changeRecords } from './end-access.ts';
import type { JoinStore } from './join-store.ts';

export interface WantedLink {
  /** Its `urls` are empty unless the operator has given some. */
  readonly datacenter: DatacenterRecord;
  readonly own: { readonly cluster: string; readonly datacenter: string };
  readonly token: JoinToken;
  /** Rejects if the record must not be stored. */
  readonly check: (record: DatacenterRecord) => Promise<void>;
}

/** Resolves with the record that hosts get. */
export async function addLink(
  store: JoinStore,
  { check, datacenter, own, token }: WantedLink,
  environment: JoinEnvironment,
): Promise<DatacenterRecord> {
  const { name, urls } = datacenter;
  const link = { ...newLink(token, own, urls.length > 0), knownTo: await readKnownTo(store) };
  const key = datacenterRecords.key(name);
  const expulsion = (await store.read([expulsionRecord.key()])).revisionOf(expulsionRecord.key());
  const way = { urls: link.hasOwnUrls ? urls : token.endpoints.map(endpointUrl), trust: token };
  const answer = await askCluster(linkQuestion(link, expulsion, way), environment);
  const record = linkedRecord(
    { ...datacenter, urls: way.urls },
    { link, expulsion, answer, nowMs: environment.clock.wallMs() },
  );
  await check(record);
  await changeRecords(store, [key, linkRecords.key(name)], () => ({
    writes: { [key]: objectIn(datacenterRecords.format(record)), [linkRecords.key(name)]: link },
  }));
  return record;
}

/** The present value for `LinkRecord.knownTo`. */
export async function readKnownTo(store: JoinStore): Promise<readonly string[]> {
  const { authority } = await store.read([authorityRecord.key()]);
  const { members } = await store.service.memberList(MemberListRequest.create(), store.call());
  const trusted = authority?.lineage.slice(0, authority.trusted) ?? [];
  return [...members.map(({ id }) => id.toString(16)), ...trusted.map(digestOf)];
}
