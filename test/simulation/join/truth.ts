// What has really happened in a cluster, from the events of its store, and the rules that must hold at each of
// them. It uses none of the product's decisions. final-rules.ts has those that must hold after the faults.

import { rootName } from '../../../access/etcd-roles/wanted-access.ts';
import { digestOf } from '../../../access/trust/authority.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import {
  type Authority,
  authorityRecord,
  coreRecords,
  type HostRecord,
  hostRecords,
  joinTokenRecords,
  removalRecords,
} from '../../../registry/records/access/join-records.ts';
import { instanceRecords } from '../../../registry/records/instances/instance-value.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { leaseRecordsOf } from '../../../registry/records/leases/lease-record.ts';
import { type DatacenterRecord, datacenterRecords } from '../../../registry/records/routing/datacenter-record.ts';
import { demand } from '../journal.ts';
import { asUser, type SimCore } from './core.ts';
import { orderExcuses, removalExcuses, returnExcuses } from './excuses.ts';
import { leafOf } from './handshake.ts';
import type { Site } from './site.ts';

type Row = Pick<m.KeyValue, 'value' | 'modRevision'>;

export class Truth {
  readonly #site: Site;
  readonly rows = new Map<string, Row>();
  /** By name. */
  readonly hosts = new Map<string, HostRecord>();
  /** The keys of hosts that `node forget` has removed. */
  readonly forgotten = new Set<string>();
  /** The keys that were granted `db` for certain, and those that may have been. */
  readonly granted = new Set<string>();
  readonly perhapsGranted = new Set<string>();
  readonly grantedNames = new Set<string>();
  /** The record of the link that the hosts had when one of them was forgotten. */
  readonly oldLinks: DatacenterRecord[] = [];
  wasRestored = false;
  /** The keys whose records have gone because a backup was restored, or because they were ephemeral. */
  readonly mayRejoin = new Set<string>();
  /** Core nodes that the operator has replaced, with the CAs that existed when the cluster had removed them. */
  readonly retired = new Map<SimCore, ReadonlySet<string> | undefined>();
  /** The names of all CAs, by digest. */
  readonly issuers = new Map<string, string>();
  /** By key: all names that it has had. */
  readonly #names = new Map<string, Set<string>>();
  readonly #admissions = new Map<string, number>();
  /** The names that `node forget` is running for, and those that `auth setup` is. */
  readonly #removing: { readonly node: string; readonly keys: Set<string> }[] = [];
  readonly #granting: { readonly node: string; readonly keys: Set<string> }[] = [];
  readonly #followed = new WeakSet<object>();
  #revision = 0;
  #isRead = false;

  constructor(site: Site) {
    this.#site = site;
  }

  get authority(): Authority | undefined {
    return authorityRecord.parse(this.rows.get(authorityRecord.key())?.value);
  }

  nameOf(key: string | undefined): string | undefined {
    return [...this.hosts].find(([, host]) => host.key === key)?.[0];
  }

  hasVoted(name: string): boolean {
    return coreRecords.parse(this.rows.get(coreRecords.key(name))?.value)?.wantsVote === false;
  }

  /** Any member may be the first to apply a change. */
  follow({ node }: SimCore): void {
    if (this.#followed.has(node!) || !node!.membership.voters.includes(node!.identity.memberId)) return;
    this.#followed.add(node!);
    const call = asUser(outgoingCall({}), rootName);
    const range = prefixRange('/rollcall');
    const fail = (): void => void this.#followed.delete(node!);
    const watch = async (): Promise<void> => {
      if (!this.#isRead)
        this.#read(await node!.service.range(m.RangeRequest.create({ ...range, serializable: true }), call));
      const send = ({ canceled, events }: m.WatchResponse): boolean => {
        if (canceled) fail();
        if (node!.identity.clusterId === this.#site.clusterId) this.#take(events);
        return true;
      };
      const createRequest = m.WatchCreateRequest.create({ ...range, startRevision: this.#revision + 1 });
      node!.service
        .watch(call, { writable: true, send, onDrain() {}, end: fail, fail })
        .message(m.WatchRequest.create({ createRequest }));
    };
    watch().catch((error) => this.#site.world.fail(error));
  }

  restored(): void {
    this.#isRead = false;
    this.wasRestored = true;
    this.oldLinks.length = 0;
    for (const key of this.#names.keys()) this.mayRejoin.add(key);
    for (const key of this.granted) this.perhapsGranted.add(key);
    this.granted.clear();
    this.#admissions.clear();
  }

  /** `begin` is called at each attempt, and `end` when the command has returned. */
  orderRemoval(node: string): { begin(): void; end(): Promise<void> } {
    const order = { node, keys: new Set<string>() };
    this.#removing.push(order);
    let meant: string[] = [];
    let startRevision = 0;
    return {
      begin: () => {
        const holders = [...this.hosts].filter(([name]) => name.toLowerCase() === node.toLowerCase());
        const former = [...this.hosts].filter(([, { key }]) => this.#names.get(key)!.has(node.toLowerCase()));
        meant = (holders.length > 0 ? holders : former).map(([, { key }]) => key);
        startRevision = this.#revision;
      },
      end: async () => {
        await this.#caughtUp();
        this.#removing.splice(this.#removing.indexOf(order), 1);
        const isContested = [...order.keys].some((key) => !meant.includes(key));
        for (const key of meant) {
          const stays = this.nameOf(key) !== undefined && !order.keys.has(key);
          if (this.#site.world.journal.excuses.note(removalExcuses, stays && isContested && 'contested')) continue;
          demand(!stays, () => `rule 2: ${node} was forgotten, but stays as ${this.nameOf(key)}`);
        }
        const names = [...order.keys]
          .flatMap((key) => [...this.#names.get(key)!])
          .filter((name) => name === node.toLowerCase());
        for (const [key, { modRevision }] of this.rows) {
          const [, owner = ''] = /^\/rollcall\/(?:services\/[^/]+|nodes)\/([^~]+)/.exec(key) ?? [];
          const isLeft = names.includes(owner.toLowerCase()) && modRevision <= startRevision && !this.hosts.has(owner);
          demand(!isLeft, () => `rule 2: ${node} was forgotten, but ${key} stays`);
        }
      },
    };
  }

  /** Returns the function for the end of the command. */
  orderGrant(node: string): () => void {
    const before = this.hosts.get(node);
    const order = { node, keys: new Set(before === undefined ? [] : [before.key]) };
    const revision = this.rows.get(hostRecords.key(node))?.modRevision;
    this.#granting.push(order);
    this.grantedNames.add(node);
    if (before !== undefined) this.perhapsGranted.add(before.key);
    return () => {
      this.#granting.splice(this.#granting.indexOf(order), 1);
      const after = this.hosts.get(node);
      if (revision !== undefined && after?.key === before!.key && after.joinedMs === before!.joinedMs)
        this.granted.add(after.key);
    };
  }

  async #caughtUp(): Promise<void> {
    const request = m.RangeRequest.create({ key: Buffer.from(authorityRecord.key()) });
    const { header } = await this.#site.command('get', async (store) => store.service.range(request, store.call()));
    while (this.#revision < header!.revision) await this.#site.station.process!.sleep(50);
  }

  #read({ header, kvs }: m.RangeResponse): void {
    if (this.#isRead) return;
    this.#isRead = true;
    this.#revision = header!.revision;
    this.rows.clear();
    this.hosts.clear();
    for (const kv of kvs) this.#set(kv.key.toString(), kv);
    // A backup has what it has.
    for (const { key } of this.hosts.values()) this.forgotten.delete(key);
    for (const key of this.#names.keys()) this.#names.set(key, new Set());
    for (const [name, { key }] of this.hosts) this.#names.set(key, new Set([name.toLowerCase()]));
  }

  #set(key: string, row: Row | undefined): void {
    if (row === undefined) this.rows.delete(key);
    else this.rows.set(key, row);
    if (key === authorityRecord.key())
      for (const generation of this.authority!.lineage)
        this.issuers.set(digestOf(generation), leafOf(generation.certificate).subject);
    if (!key.startsWith(hostRecords.prefix)) return;
    const [name, host] = [hostRecords.nameOf(key), hostRecords.parse(row?.value)];
    if (host === undefined) this.hosts.delete(name);
    else this.hosts.set(name, host);
  }

  #take(events: readonly m.Event[]): void {
    for (const revision of new Set(events.map(({ kv }) => kv!.modRevision))) {
      if (revision <= this.#revision) continue;
      this.#revision = revision;
      const before = new Map(this.hosts);
      const own = events.filter(({ kv }) => kv!.modRevision === revision);
      for (const { kv, type } of own) this.#set(kv!.key.toString(), type === m.EventEventType.PUT ? kv : undefined);
      try {
        for (const [name, host] of before) if (this.nameOf(host.key) !== name) this.#checkLoss(name, host);
        for (const [name, host] of this.hosts) if (before.get(name) !== host) this.#checkRecord(name, host, before);
        for (const { kv, type } of own) if (type === m.EventEventType.PUT) this.#checkWrite(kv!);
      } catch (error) {
        this.#site.world.fail(error as Error);
      }
    }
  }

  #isRevoked(id: string): boolean {
    return joinTokenRecords.parse(this.rows.get(joinTokenRecords.key(id))?.value)?.revokedMs !== undefined;
  }

  #checkLoss(name: string, { delegate, key, tokenId }: HostRecord): void {
    const token = this.#site.tokens.find(({ id }) => id === tokenId);
    const renamer = this.#site.hosts.find((host) => host.key === key && host.node === this.nameOf(key));
    const leases = [...this.rows].flatMap(([at, { value }]) => (at.startsWith(leaseRecordsOf(name)) ? value : []));
    const victim = this.#site.hosts.find(
      (host) =>
        host.node === name && host.key === key && host.copiedKey !== key && leases.join().includes(`"${host.home}"`),
    );
    demand(renamer?.copiedKey !== key || victim === undefined, () => `rule 3: a copy has evicted ${name}, which runs`);
    if (this.nameOf(key) !== undefined || (delegate !== undefined && this.#isRevoked(tokenId))) return;
    const { cause } = removalRecords.parse(this.rows.get(removalRecords.key(name))?.value) ?? {};
    const orders = this.#removing.filter(({ node }) => this.#names.get(key)!.has(node.toLowerCase()));
    this.granted.delete(key);
    if (cause === 'forgotten') {
      const hasRejoined = orders.length === 0 && this.mayRejoin.has(key);
      const isExcused = this.#site.world.journal.excuses.note(orderExcuses, hasRejoined && 'rejoined');
      demand(orders.length > 0 || isExcused, () => `rule 3: ${name} was forgotten without an order`);
      for (const { keys } of orders) keys.add(key);
      this.forgotten.add(key);
      const link = datacenterRecords.read(this.rows.get(`${datacenterRecords.prefix}far`)?.value ?? '', 'far');
      if ('value' in link) this.oldLinks.push(link.value);
      this.mayRejoin.delete(key);
      return;
    }
    demand(!this.rows.has(nodeKey(name)), () => `rule 3: ${name} has lost its name while it was registered (${cause})`);
    if (cause !== 'ephemeral') return void this.mayRejoin.delete(key);
    demand(token?.terms.forgetAfterMs !== undefined, () => `rule 3: ${name} was removed, but is not ephemeral`);
    this.mayRejoin.add(key);
  }

  #checkRecord(name: string, host: HostRecord, before: ReadonlyMap<string, HostRecord>): void {
    const { key, signer, tokenId } = host;
    const machines = this.#site.hosts.filter((machine) => machine.key === key);
    const last = [...before.values()].find((each) => each.key === key);
    // A key that a token has admitted as a stranger's has no former names.
    const former = last === undefined ? undefined : this.#names.get(key);
    this.#names.set(key, (former ?? new Set<string>()).add(name.toLowerCase()));
    if (this.#granting.some(({ node }) => node === name)) this.perhapsGranted.add(key);
    for (const [other, record] of this.hosts) {
      demand(
        other === name || other.toLowerCase() !== name.toLowerCase(),
        () => `rule 3: ${name} has joined beside ${other}`,
      );
      demand(other === name || record.key !== key, () => `rule 3: one key has the names ${name} and ${other}`);
    }
    if (last !== undefined && last.signer !== signer && host.delegate === undefined) {
      // A host that has no certificate yet asks until it has one.
      const isUsed =
        machines.length === 0 || this.#site.hosts.some(({ used }) => used.has(`${key} ${this.issuers.get(signer)}`));
      demand(isUsed, () => `rule 5: ${name} counts for a CA of which it has no certificate`);
    }
    const isBack = last === undefined && this.forgotten.delete(key);
    const isStranger = isBack && this.#site.hosts.some(({ asStranger }) => asStranger.has(key));
    const isExcused = this.#site.world.journal.excuses.note(returnExcuses, isStranger && 'stranger');
    demand(!isBack || isExcused, () => `rule 2: the key of ${name} was removed, and is back`);
    if (last?.tokenId === tokenId) return;
    const token = this.#site.tokens.find(({ id }) => id === tokenId)!;
    const uses = (this.#admissions.get(tokenId) ?? 0) + 1;
    this.#admissions.set(tokenId, uses);
    demand(!this.#isRevoked(tokenId), () => `rule 2: a revoked token has admitted ${name}`);
    demand(uses <= (token.terms.usesMax ?? uses), () => `rule 2: a token that was used up has admitted ${name}`);
  }

  /** An instance says which machine has written it. */
  #checkWrite({ key, value }: m.KeyValue): void {
    const machine = this.#site.hosts.find(({ label }) => label === value.toString());
    if (!key.toString().startsWith(instanceRecords.prefix) || machine === undefined) return;
    const isOut = this.forgotten.has(machine.key!) && !this.#removing.some(({ keys }) => keys.has(machine.key!));
    demand(!isOut, () => `rule 2: ${machine.label} was removed, but has written ${key}`);
  }
}
