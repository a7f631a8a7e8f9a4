// Decides which client URLs the member list has at the proxy's port. Programs such as Vault and
// Patroni ask for the members, and then use only the listed URLs. Ids, names and peer URLs always
// stay those of the cluster, so members can be managed through the port.

import { parseHostPort } from '../common/config/host-port.ts';
import { isOwnUserAgent } from '../common/http/own-user-agent.ts';
import { type ListenAddress, urlOf } from '../common/port/serve/client-port.ts';
import { isBackground } from '../common/wire/api/background-call.ts';
import { type Call, when } from '../common/wire/api/call.ts';
import type { Member } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { proxyPathName } from '../common/wire/api/proxy-path.ts';

export interface MemberUrlsOptions {
  /** `--member-urls`. */
  readonly choice: 'auto' | 'members' | 'proxy';
  readonly hasNamespace: boolean;
  /** Where the proxy listens; never empty. */
  readonly addresses: () => readonly ListenAddress[];
}

export function withMemberUrls(service: Service, options: MemberUrlsOptions): Service {
  if (options.choice === 'members') return service;
  return {
    ...service,
    memberList: (request, call) =>
      when(service.memberList(request, call), (list) => ({ ...list, members: listed(list.members, call, options) })),
  };
}

function listed(members: Member[], call: Call, { addresses, choice, hasNamespace }: MemberUrlsOptions): Member[] {
  const url = dialedUrl(call.authority, addresses());
  const isOurs = isOwnUserAgent(call.metadata.get('user-agent') ?? '');
  if (choice === 'proxy' || hasNamespace) {
    // Our commands show and examine the members. Our client looks for other endpoints in the
    // background, and a proxy asks for its own clients: both must stay here.
    if (isOurs && !isBackground(call) && !call.metadata.has(proxyPathName)) return members;
    return members.map((member) => (member.clientUrls.length === 0 ? member : { ...member, clientUrls: [url] }));
  }
  // Go's client ignores learners.
  const voters = members.filter(({ clientUrls, isLearner }) => clientUrls.length > 0 && !isLearner);
  if (isOurs || needsTls(url) || !voters.every(({ clientUrls }) => clientUrls.every(needsTls))) return members;
  // The members' URLs stay for tools that have certificates. Go's client takes the scheme of the
  // first URL for all, so the port comes first.
  return members.map((each) => (each === voters[0] ? { ...each, clientUrls: [url, ...each.clientUrls] } : each));
}

/** The URL by which the client knows this port, which may be behind a relay or have several names. */
function dialedUrl(authority: string | undefined, addresses: readonly ListenAddress[]): string {
  const dialed = /^[\w.:[\]-]{1,261}$/.test(authority ?? '') ? parseHostPort(authority!) : undefined;
  const address = addresses.find(({ port }) => port === dialed?.port) ?? addresses[0]!;
  if (address.path !== undefined) return urlOf(address);
  if (dialed !== undefined && dialed.host !== '') return urlOf({ ...address, ...dialed });
  return urlOf(['', '0.0.0.0', '::'].includes(address.host) ? { ...address, host: 'localhost' } : address);
}

function needsTls(url: string): boolean {
  return /^(?:https|unixs):/.test(url);
}
