// A member with data uses its data: --initial-cluster, --initial-advertise-peer-urls and the
// discovery flags apply only to its first start, as in etcd. Operators edit them anyway and then
// wonder why nothing happens. These warnings say what differs, and which command has the intended
// effect.

import { type BootstrapConfig, ignoredDiscovery } from './bootstrap-source.ts';
import type { PlannedMember } from './planned-members.ts';
import { normalUrl } from './url-equality.ts';
import type { UrlsMap } from './urls-map.ts';

/** The flags that were given; absent ones are not checked. */
export interface GivenFlags {
  readonly initialCluster?: UrlsMap;
  readonly advertisePeerUrls?: readonly string[];
}

export type KnownMember = Pick<PlannedMember, 'id' | 'name' | 'peerUrls'>;

export interface StoredCluster {
  readonly memberId: bigint;
  readonly members: readonly KnownMember[];
  readonly dataDir: string;
  readonly walPath: string;
}

/** Warnings for the log; empty if flags and data match. */
export function ignoredFlags(bootstrap: BootstrapConfig, given: GivenFlags, stored: StoredCluster): readonly string[] {
  const self = stored.members.find(({ id }) => id === stored.memberId);
  // The data does not contain this member yet: it has joined, but received nothing from the others
  // so far.
  if (self === undefined) return [];
  const discovery = ignoredDiscovery(bootstrap, stored.walPath);
  const { initialCluster, advertisePeerUrls } = given;
  return [
    ...(discovery === undefined ? [] : [discovery]),
    ...(initialCluster === undefined ? [] : clusterWarning(initialCluster, stored)),
    // The warning about --initial-cluster already covers this.
    ...(advertisePeerUrls === undefined || initialCluster !== undefined ? [] : ownUrlsWarning(advertisePeerUrls, self)),
  ];
}

function clusterWarning(flag: UrlsMap, stored: StoredCluster): readonly string[] {
  const rest = new Set(stored.members);
  const advice: string[] = [];
  for (const [name, peerUrls] of flag) {
    const others = [...rest];
    const member =
      others.find((each) => shareUrl(each.peerUrls, peerUrls)) ?? others.find((each) => each.name === name);
    if (member === undefined) {
      advice.push(
        `${name} is not a member: take it out of the flag, or add it by "rollcall member add ${name} ` +
          `--peer-urls=${peerUrls}" and start it with an empty data directory and --initial-cluster-state=existing`,
      );
      continue;
    }
    rest.delete(member);
    if (!areSame(member.peerUrls, peerUrls)) advice.push(updateAdvice(member, peerUrls));
  }
  for (const { id, name, peerUrls } of rest) {
    const who = name === '' ? peerUrls.join() : name;
    const removal = `"rollcall member remove ${id.toString(16)}"`;
    advice.push(`${who} is a member, too: name it in the flag, or remove it by ${removal} if it is gone for good`);
  }
  if (advice.length === 0) return [];
  if (stored.members.length === 1 && flag.size > 1) {
    advice.push(
      'or, if this server became a cluster of its own by mistake and its data is not needed: stop it, remove ' +
        `${stored.dataDir} and start it again`,
    );
  }
  const reason = 'it counts on the first start only, and this server has data that says otherwise';
  return [`--initial-cluster is ignored: ${reason}: ${advice.join('; ')}`];
}

function ownUrlsWarning(flag: readonly string[], self: KnownMember): readonly string[] {
  if (areSame(self.peerUrls, flag)) return [];
  const reason = 'it counts on the first start only, and this server has data';
  return [`--initial-advertise-peer-urls is ignored: ${reason}: ${updateAdvice(self, flag)}`];
}

function updateAdvice({ id, name, peerUrls }: KnownMember, wanted: readonly string[]): string {
  return (
    `${name === '' ? 'this member' : name} has the peer URLs ${peerUrls.join()}: ` +
    `"rollcall member update ${id.toString(16)} --peer-urls=${wanted.join()}" changes them`
  );
}

function areSame(a: readonly string[], b: readonly string[]): boolean {
  const [one, other] = [a, b].map((urls) => urls.map(normalUrl).sort().join());
  return one === other;
}

function shareUrl(a: readonly string[], b: readonly string[]): boolean {
  const urls = new Set(a.map(normalUrl));
  return b.some((url) => urls.has(normalUrl(url)));
}
