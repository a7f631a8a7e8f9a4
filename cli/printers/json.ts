// `-w json`: one object per line, in the format of the structs that etcdctl marshals. Most are the
// messages themselves. The client library's own structs (watches, leases) have other field names,
// which are written out here.

import * as m from '../../common/wire/api/generated/messages.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { jsonArray, jsonBytes, jsonObject, jsonString, messageFields, messageJson } from '../format/go-json.ts';
import { hexId } from '../format/go-number.ts';
import { memberChangeTypes } from './names.ts';
import type { EndpointAnswer, Printer, PrinterOptions, Releases } from './printer.ts';

export function createJsonPrinter({ hex, out }: PrinterOptions): Printer {
  const line = (json: string): void => out.write(`${json}\n`);
  const message =
    <T>(type: MessageType<T>) =>
    (response: T): void =>
      line(messageJson(type, response));
  /** For Go structs that embed the header: its fields are on the same level as their own. */
  const withHeader = (header: m.ResponseHeader | undefined, fields: readonly (readonly [string, string])[]): void =>
    line(jsonObject([...(header === undefined ? [] : messageFields(m.ResponseHeader, header)), ...fields]));
  const perEndpoint = <T>(
    name: string,
    type: MessageType<T>,
    answers: readonly EndpointAnswer<T>[],
    releases: Releases = [],
  ): void =>
    line(
      jsonArray(
        answers.map(({ endpoint, response }, index) =>
          jsonObject([
            ['Endpoint', jsonString(endpoint)],
            [name, messageJson(type, response)],
            ...releaseField('Release', releases[index]),
          ]),
        ),
      ),
    );

  return {
    format: 'json',
    get: message(m.RangeResponse),
    put: message(m.PutResponse),
    del: message(m.DeleteRangeResponse),
    txn: message(m.TxnResponse),
    watch: (response) => line(watchJson(response)),
    leaseGrant: ({ header, id, ttl }) =>
      withHeader(header, [
        ['ID', String(id)],
        ['TTL', String(ttl)],
        ['Error', '""'],
      ]),
    leaseRevoke: (_, response) => line(messageJson(m.LeaseRevokeResponse, response)),
    leaseKeepAlive: ({ header, id, ttl }) =>
      withHeader(header, [
        ['ID', String(id)],
        ['TTL', String(ttl)],
      ]),
    leaseTimeToLive: ({ header, id, ttl, grantedTtl, keys }) =>
      withHeader(header, [
        ['id', String(id)],
        ['ttl', String(ttl)],
        ['granted-ttl', String(grantedTtl)],
        ['keys', keys.length === 0 ? 'null' : jsonArray(keys.map(jsonBytes))],
      ]),
    leaseList: ({ header, leases }) =>
      withHeader(header, [['leases', jsonArray(leases.map(({ id }) => jsonObject([['id', String(id)]])))]]),
    memberList: (response, releases = []) => line((hex ? hexMembersJson : membersJson)(response, releases)),
    memberChange: (change, _, response) => line(messageJson(memberChangeTypes[change], response)),
    alarms: message(m.AlarmResponse),
    endpointHealth: (health) =>
      line(
        jsonArray(
          health.map(({ endpoint, healthy, took, error }) =>
            jsonObject([
              ['endpoint', jsonString(endpoint)],
              ['health', String(healthy)],
              ['took', jsonString(took)],
              ...(error === '' ? [] : [['error', jsonString(error)] as const]),
            ]),
          ),
        ),
      ),
    endpointStatus: (answers, releases) => perEndpoint('Status', m.StatusResponse, answers, releases),
    endpointHashKv: (answers) => perEndpoint('HashKV', m.HashKVResponse, answers),
    roleGet: (_, response) => line(messageJson(m.AuthRoleGetResponse, response)),
    roleList: message(m.AuthRoleListResponse),
    plain: ({ type, response }) => line(messageJson(type, response)),
  };
}

/** clientv3.WatchResponse has no field tags, so the fields have Go's names and none is omitted. */
function watchJson({ header, events, compactRevision, canceled, created }: m.WatchResponse): string {
  return jsonObject([
    ['Header', messageJson(m.ResponseHeader, header ?? m.ResponseHeader.create())],
    ['Events', jsonArray(events.map((event) => messageJson(m.Event, event)))],
    ['CompactRevision', String(compactRevision)],
    ['Canceled', String(canceled)],
    ['Created', String(created)],
  ]);
}

function releaseField(name: string, release: string | undefined): (readonly [string, string])[] {
  return release === undefined ? [] : [[name, jsonString(release)]];
}

function membersJson(response: m.MemberListResponse, releases: Releases): string {
  const list = response.members.map((member, index) =>
    jsonObject([...messageFields(m.Member, member), ...releaseField('release', releases[index])]),
  );
  const fields = messageFields(m.MemberListResponse, response);
  return jsonObject(fields.map(([name, json]) => [name, name === 'members' ? jsonArray(list) : json]));
}

/**
 * `member list --hex`: ids as hexadecimal strings and no learner flag, like etcdctl 3.5 and newer.
 */
function hexMembersJson({ header, members }: m.MemberListResponse, releases: Releases): string {
  const id = (value: bigint): string => `"${hexId(value)}"`;
  const list = members.map((member, index) =>
    jsonObject([
      ['ID', id(member.id)],
      ['name', jsonString(member.name)],
      ['peerURLs', jsonArray(member.peerUrls.map(jsonString))],
      ['clientURLs', jsonArray(member.clientUrls.map(jsonString))],
      ...releaseField('release', releases[index]),
    ]),
  );
  return jsonObject([
    [
      'header',
      jsonObject([
        ['cluster_id', id(header?.clusterId ?? 0n)],
        ['member_id', id(header?.memberId ?? 0n)],
        ['raft_term', String(header?.raftTerm ?? 0)],
      ]),
    ],
    ...(members.length === 0 ? [] : [['members', jsonArray(list)] as const]),
  ]);
}
