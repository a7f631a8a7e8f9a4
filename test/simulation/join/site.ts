// One cluster of the join simulator: its machines, and the commands of its operator, which use the code of the
// real commands. A command may be interrupted after any write, and is then repeated.

import { joinedHostAccess, rootName } from '../../../access/etcd-roles/wanted-access.ts';
import type { KnownRecords } from '../../../access/identity/known-records.ts';
import { addLink } from '../../../access/join/add-link.ts';
import { forgetHosts, revokeToken } from '../../../access/join/end-access.ts';
import { JoinStore } from '../../../access/join/join-store.ts';
import { noteGrant } from '../../../access/join/note-grant.ts';
import { digestOf, lineageIn } from '../../../access/trust/authority.ts';
import { joinedEndpoints, tokenDigest } from '../../../access/trust/join-records.ts';
import { type JoinToken, tokenIdOf } from '../../../access/trust/join-token.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { silentLogger } from '../../../common/log.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { newSecret } from '../../../common/runtime/random.ts';
import { decorated } from '../../../common/wire/api/decorated-service.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import {
  authorityRecord,
  type HostPermissions,
  hostRecords,
  joinTokenRecords,
  rotationRecord,
  type TokenRecord,
} from '../../../registry/records/access/join-records.ts';
import { joinPrefix } from '../../../registry/records/declaration.ts';
import { MemberRow } from '../../../server/commands/generated/commands.ts';
import { givenAuthority } from '../../../server/join/first-secrets.ts';
import { loadMeta } from '../../../server/mvcc/mvcc-loader.ts';
import { compactRevisionKey, currentRevisionKey } from '../../../server/mvcc/mvcc-store.ts';
import { appliedPosition } from '../../../server/node/state.ts';
import type { RowChange } from '../../../server/storage/key-value-store.ts';
import { encodeMemberKey, encodeSafeU64, memberRange } from '../../../server/storage/keys.ts';
import { encodeIdentity } from '../../../server/storage/log-identity.ts';
import { createLog } from '../../../server/storage/wal/open-log.ts';
import { Breach } from '../journal.ts';
import { lost } from './connection.ts';
import { asUser, type CoreSettings, SimCore } from './core.ts';
import type { SimHost } from './host.ts';
import { afterWrites, dataDir, Machine, type World } from './machine.ts';
import { SimPeers } from './peers.ts';
import { Truth } from './truth.ts';

/** A token, and what its creator has meant by it. */
export interface Token {
  readonly id: string;
  readonly text: JoinToken;
  readonly terms: Partial<TokenRecord> & HostPermissions;
}

interface Backup {
  readonly rows: readonly RowChange[];
  readonly revision: number;
}

/** The machine on which commands run. */
class Workstation extends Machine {
  override async run(): Promise<void> {}
  override ended(): void {}
}

export class Site {
  readonly world: World;
  readonly name: string;
  readonly cores: SimCore[] = [];
  readonly hosts: SimHost[] = [];
  readonly tokens: Token[] = [];
  readonly peers = new SimPeers(this);
  readonly truth = new Truth(this);
  readonly station: Machine;
  clusterId: bigint;
  /** Commands in progress. */
  busy = 0;
  /** Commands are interrupted now and then. */
  isShaky = true;
  isReplacing = false;
  backup: Backup | undefined;

  constructor(world: World, name: string) {
    this.world = world;
    this.name = name;
    this.clusterId = BigInt(1 + world.random.below(2 ** 31));
    this.station = new Workstation(world, `operator of ${name}`);
    this.station.start();
  }

  get leader(): SimCore | undefined {
    const leaders = this.cores.filter(({ node, process }) => node?.replica.isLeading === true && !process!.isPaused);
    return leaders.sort((a, b) => b.node!.raft.currentTerm - a.node!.raft.currentTerm)[0];
  }

  addCore(settings: CoreSettings): SimCore {
    const core = new SimCore(this, `${this.name}-core-${this.cores.length + 1}`, settings);
    this.cores.push(core);
    core.start();
    return core;
  }

  /** Repeats a command until it has worked. It has the rights of root, whatever the certificates are. */
  async command<T>(title: string, work: (store: JoinStore, nowMs: number) => Promise<T>): Promise<T> {
    const { journal, random } = this.world;
    const process = this.station.process!;
    journal.note(`${this.name}$ ${title}`);
    this.busy++;
    for (; ; await process.sleep(2_000)) {
      const serving = this.cores.filter(
        ({ isServing, node }) => isServing && node!.identity.clusterId === this.clusterId,
      );
      const core = serving[random.below(Math.max(1, serving.length))];
      if (core === undefined) continue;
      const server = core.process!;
      let writesLeft = this.isShaky && random.below(4) === 0 ? 1 + random.below(5) : -1;
      const remote = decorated(core.node!.service, {
        unary: (handler) => (request, call) =>
          process.receive(
            server.sleep(1).then(() => handler(request, asUser(call, rootName))),
            15_000,
            lost,
          ),
        stream: (open) => open,
      });
      const service = afterWrites(remote, async () => (--writesLeft === 0 ? Promise.reject(lost()) : undefined));
      try {
        const result = await work(new JoinStore(service, () => outgoingCall({})), process.wallMs());
        journal.note(`${this.name}$ ${title}: done`);
        this.busy--;
        return result;
      } catch (error) {
        if (error instanceof Breach || error instanceof TypeError) throw error;
        journal.note(`${this.name}$ ${title}: ${messageOf(error)}`);
      }
    }
  }

  records(): Promise<KnownRecords> {
    return this.command('get /rollcall-join/', (store) => store.read([prefixRange(joinPrefix)]));
  }

  async createToken(terms: Partial<TokenRecord>): Promise<Token> {
    const secret = newSecret(this.world.random);
    const id = tokenIdOf(secret);
    const all = { kind: 'host', services: ['*'], kv: false, ...terms } as const;
    return this.command(`join-token create ${id} ${JSON.stringify(terms)}`, async (store, createdMs) => {
      const records = await store.read([prefixRange(joinPrefix)]);
      const { members } = await store.service.memberList(m.MemberListRequest.create(), store.call());
      const endpoints = joinedEndpoints(members, (member) => records.coreOf(member) !== undefined);
      if (records.authority === undefined || endpoints.length === 0)
        throw new Error('the first core node is still starting');
      await store.commit(records, {
        writes: { [joinTokenRecords.key(id)]: { ...all, digest: tokenDigest(secret, all.isReader), createdMs } },
      });
      const { cluster, lineage, trusted } = records.authority;
      const text = {
        kind: all.kind,
        isReader: all.isReader,
        cluster,
        authority: digestOf(lineage[trusted - 1]!),
        secret,
        endpoints,
      };
      const token = { id, text, terms: all };
      this.tokens.push(token);
      return token;
    });
  }

  async revoke(token: Token): Promise<void> {
    await this.command(`join-token revoke ${token.id}`, (store, nowMs) => revokeToken(store, token.id, nowMs));
  }

  async forget(node: string): Promise<void> {
    const order = this.truth.orderRemoval(node);
    await this.command(`node forget ${node}`, async (store, nowMs) => {
      order.begin();
      await forgetHosts(store, node, nowMs);
    });
    await order.end();
  }

  /** `auth setup --agent NODE --services db`. */
  async grant(node: string): Promise<void> {
    const end = this.truth.orderGrant(node);
    await this.command(`auth setup --agent ${node} --services db`, async (store) => {
      if (!(await store.read([hostRecords.key(node)])).hosts.has(node)) return;
      await noteGrant(store, node, { services: ['db'], kv: false });
      await store.grant(joinedHostAccess(node, ['db'], { kv: false, foreignPrefixes: [] }));
    });
    end();
  }

  async rotate(): Promise<void> {
    await this.command('cert rotate', (store) =>
      store.service.put(m.PutRequest.create({ key: Buffer.from(rotationRecord.key()) }), store.call()),
    );
  }

  /** Resolves with the token of the other site. */
  async link(other: Site): Promise<Token> {
    const token = await other.createToken({ isReader: true, services: [] });
    const process = this.station.process!;
    const environment = {
      clock: process,
      random: this.world.random,
      log: silentLogger,
      exchange: (asked) => this.station.exchange(process, asked),
    };
    const datacenter = { name: other.name, urls: [], clusterId: '', lanAddresses: false };
    await this.command(`datacenter add ${other.name}`, async (store) => {
      const { authority } = await store.read([authorityRecord.key()]);
      if (authority === undefined) throw new Error('the first core node is still starting');
      const own = { cluster: authority.cluster, datacenter: this.name };
      await addLink(store, { datacenter, own, token: token.text, check: async () => {} }, environment);
    });
    return token;
  }

  /** A new core node takes the name of one whose disk is lost, or stolen together with its machine. */
  async replace(old: SimCore, where: 'in place' | 'elsewhere'): Promise<void> {
    const { name } = old.settings;
    const { id } = this.leader!.node!.membership.members.find((member) => member.name === name)!;
    this.isReplacing = true;
    const { text: token } = await this.createToken({ kind: 'core', usesMax: 1 });
    this.world.journal.note(`OPERATOR replaces ${old.label} ${where}`);
    old.stop();
    if (where === 'in place') {
      old.files.clear();
      old.wipeData();
      Object.assign(old.settings, { token, given: undefined });
      old.start();
    } else {
      this.truth.retired.set(old, undefined);
      this.addCore({ name, token });
    }
    while (this.leader?.node?.membership.isRemoved(id) !== true) await this.station.process!.sleep(500);
    this.isReplacing = false;
    if (where === 'in place') return;
    this.truth.retired.set(old, new Set(this.truth.issuers.keys()));
    old.start();
  }

  async saveBackup(): Promise<void> {
    const { data, node } = this.leader!;
    const rows: RowChange[] = [];
    const isMemberRow = (key: Buffer) => key.compare(memberRange.gte) >= 0 && key.compare(memberRange.lt) < 0;
    for await (const page of data.store.scan({ gte: Buffer.of(0), lt: Buffer.of(255) })) {
      // A restore takes no member from its backup.
      for (const row of page) if (!isMemberRow(row.key)) rows.push({ kind: 'put', ...row });
    }
    this.backup = { rows, revision: node!.store.currentRevision };
  }

  /** All core nodes are lost. The first comes back with the backup and the newest `ca-key.pem`, the others with a token. */
  async restore(): Promise<void> {
    const { revision, rows } = this.backup!;
    const first = this.leader!;
    const keyFile = first.process!.held[`${dataDir}/tls/ca-key.pem`]!;
    const lineage = lineageIn(keyFile);
    const given = givenAuthority(
      lineage.length > 0 ? lineage : [{ certificate: first.tls.ca }],
      keyFile.split(/(?=-----BEGIN CERT)/)[0]!,
      0,
    );
    const others = this.cores.filter((core) => core !== first && !this.truth.retired.has(core));
    this.world.journal.note(`${this.name} is lost, and restored`);
    this.backup = undefined;
    this.clusterId++;
    this.busy++;
    for (const core of this.cores) {
      core.stop();
      core.isInRepair = true;
      core.files.clear();
      core.wipeData();
    }
    const { data, label, settings } = first;
    const memberId = this.clusterId;
    const member = MemberRow.create({ id: memberId, name: settings.name, peerUrls: [`https://${label}:2380`] });
    const bumped = revision + 1_000_000_000;
    await data.store.write([
      ...rows,
      { kind: 'put', key: encodeMemberKey(memberId), value: encode(MemberRow, member) },
      ...[currentRevisionKey, compactRevisionKey].map(
        (key) => ({ kind: 'put', key, value: encodeSafeU64(bumped) }) as const,
      ),
    ]);
    await data.store.flush();
    const base = appliedPosition(await loadMeta(data.store));
    const metadata = encodeIdentity({ memberId, clusterId: this.clusterId });
    await createLog({ disk: data.disk, metadata, base, hardState: { term: base.term, vote: 0n, commit: base.index } });
    data.disk = data.disk.afterKill();
    this.truth.restored();
    Object.assign(settings, { token: undefined, given });
    Object.assign(first, { hasData: true, isInRepair: false });
    first.start();
    const token = await this.createToken({ kind: 'core' });
    for (const core of others) {
      core.settings.token = token.text;
      core.isInRepair = false;
      core.start();
    }
    this.busy--;
  }
}
