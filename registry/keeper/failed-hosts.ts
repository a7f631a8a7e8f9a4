// The keeper's duty of keeping the last values of hosts whose agents went silent
// (failed-records.ts). All records of a host belong to one lease, so revoking that removes them,
// and no write that comes late can bring them back.

import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { get, isAbsent, onlyIf, put } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import type { RegistryChange } from '../records/journal/registry-change.ts';
import { hasKey } from '../records/keeper/service-labels.ts';
import { nodeKey } from '../records/layouts/key-layout.ts';
import { failedPrefix, failedTtlSeconds } from '../records/leases/failed-records.ts';
import { agentHolder } from '../records/leases/lease-record.ts';
import { failedNodeRecords } from '../records/nodes/node.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { duringTerm, eachBelow, keeperCall, type TermContext } from './keeper-calls.ts';

/** Every reader of the whole registry gets their records. */
const failedHostsMax = 1_000;
/** At the limit, only an older failure makes room, so that a large outage costs few writes. */
const recentMs = 600_000;
const hostsAtOnceMax = 4;

/** The expiry of an agent's lease with the record of its node. */
interface Failure {
  readonly node: string;
  readonly revision: number;
  /** Keys and values, those of the node first. */
  readonly records: (readonly [string, Buffer])[];
}

interface FailedHost {
  /** A record of the node after this revision shows that the host is back. */
  readonly revision: number;
  /** Undefined until it is granted. */
  leaseId: bigint | undefined;
  /** When this keeper saw the failure, on its monotonic clock. */
  readonly atMs: number;
}

export class FailedHostsDuty implements Duty {
  readonly name = 'keep the records of failed hosts';
  readonly isFollowUp = true;
  readonly #context: TermContext;
  readonly #nodes: string;
  /** By node, the oldest first. */
  readonly #hosts = new Map<string, FailedHost>();
  #isLoaded = false;

  constructor(context: TermContext) {
    this.#context = context;
    this.#nodes = failedNodeRecords.under(context.prefix).prefix;
  }

  /** Rejects only before it has written anything. */
  async handle(batch: ChangeBatch): Promise<void> {
    const present = !this.#isLoaded || batch.followsGap ? await this.#load() : [];
    const over = new Set([...present, ...this.#ended(batch)]);
    await runBounded(
      [...over].map((node) => () => this.#remove(node)),
      hostsAtOnceMax,
    );
    const failures = failuresIn(batch.changes, this.#context.prefix);
    await runBounded(
      failures.map((failure) => () => this.#add(failure, batch)),
      hostsAtOnceMax,
    );
  }

  /** Resolves with the failed hosts that are back. */
  async #load(): Promise<readonly string[]> {
    const { prefix, service } = this.#context;
    const stored: m.KeyValue[] = [];
    await eachBelow(service, { below: this.#nodes }, (kv) => stored.push(kv));
    this.#hosts.clear();
    for (const { createRevision, key, lease } of stored.toSorted((a, b) => a.createRevision - b.createRevision)) {
      const host = { revision: createRevision, leaseId: lease, atMs: Number.NEGATIVE_INFINITY };
      this.#hosts.set(key.toString().slice(this.#nodes.length), host);
    }
    const present: string[] = [];
    for (const nodes of callsOf([...this.#hosts.keys()])) {
      const success = nodes.map((node) => get({ key: Buffer.from(nodeKey(node, prefix)), keysOnly: true }));
      const { responses } = await service.txn(m.TxnRequest.create({ success }), keeperCall());
      present.push(...nodes.filter((_, index) => hasKey(responses[index]!)));
    }
    this.#isLoaded = true;
    return present;
  }

  /** The failed hosts that are back, or whose failed node somebody has deleted. */
  *#ended({ changes, events }: ChangeBatch): Generator<string> {
    for (const { after, revision, subject } of changes) {
      if (subject.kind !== 'node' || after === undefined) continue;
      if (revision > (this.#hosts.get(subject.name)?.revision ?? revision)) yield subject.name;
    }
    for (const { type, prevKv } of events) {
      const key = type === m.EventEventType.DELETE ? prevKv?.key.toString() : undefined;
      const node = key?.startsWith(this.#nodes) ? key.slice(this.#nodes.length) : undefined;
      if (node !== undefined && this.#hosts.get(node)?.leaseId === prevKv?.lease) yield node;
    }
  }

  async #remove(node: string): Promise<void> {
    const id = this.#hosts.get(node)?.leaseId;
    this.#hosts.delete(node);
    if (id === undefined) return;
    await duringTerm(this.#context, 'remove the records of a failed host', () =>
      unlessRevoked(async () => this.#context.service.leaseRevoke(m.LeaseRevokeRequest.create({ id }), keeperCall())),
    );
  }

  async #add(failure: Failure, batch: ChangeBatch): Promise<void> {
    const { prefix, service, term } = this.#context;
    const { node, records } = failure;
    const host = this.#isOvertaken(failure, batch) ? undefined : await this.#placeFor(failure);
    if (host === undefined) return;
    for (const part of callsOf(records, ([, value]) => value.length)) {
      await duringTerm(this.#context, 'write the records of a failed host', async () => {
        if (this.#isOvertaken(failure, batch)) return;
        const grant = m.LeaseGrantRequest.create({ ttl: failedTtlSeconds });
        host.leaseId ??= (await grantDiscoveryLease(service, grant, keeperCall())).id;
        const puts = part.map(([key, value]) => put(key, value, host.leaseId));
        await unlessRevoked(() => term.write([onlyIf([isAbsent(nodeKey(node, prefix))], ...puts)]));
      });
    }
  }

  /** Whether the host has come back since, or somebody has removed the records of this failure. */
  #isOvertaken({ node, revision }: Failure, { newest }: ChangeBatch): boolean {
    const event = newest.after(this.#nodes + node, revision);
    const isRemoved = event?.type === m.EventEventType.DELETE && (event.prevKv?.createRevision ?? 0) > revision;
    return isRemoved || newest.after(nodeKey(node, this.#context.prefix), revision) !== undefined;
  }

  /** Undefined if there is no room. */
  async #placeFor({ node, revision }: Failure): Promise<FailedHost | undefined> {
    const known = this.#hosts.get(node);
    // The last keeper has begun to write these records.
    if (known !== undefined && known.revision >= revision) return known;
    const atMs = this.#context.clock.monotonicMs();
    let replaced = node;
    if (known === undefined && this.#hosts.size >= failedHostsMax) {
      const [oldestNode, oldest] = this.#hosts.entries().next().value!;
      if (oldest.atMs > atMs - recentMs) return undefined;
      replaced = oldestNode;
    }
    const removed = this.#remove(replaced);
    const host = { revision, leaseId: undefined, atMs };
    this.#hosts.set(node, host);
    await removed;
    return host;
  }
}

function failuresIn(changes: readonly RegistryChange[], prefix: string): readonly Failure[] {
  const expired = changes.filter(({ lease }) => lease?.holder === agentHolder && !lease.hasLeft);
  const failures = new Map<number, Failure>();
  for (const { before, revision, subject } of expired) {
    if (subject.kind !== 'node') continue;
    const records = [[failedNodeRecords.under(prefix).key(subject.name), before!.value] as const];
    failures.set(revision, { node: subject.name, revision, records });
  }
  for (const { before, revision, subject } of expired) {
    if (subject.kind !== 'instance') continue;
    failures.get(revision)?.records.push([failedPrefix(subject.service, prefix) + subject.id, before!.value]);
  }
  return [...failures.values()];
}

/** A lease that is gone has taken its records with it, so nothing is left to do. */
async function unlessRevoked(call: () => Promise<unknown>): Promise<void> {
  await unless(['leaseNotFound'], call);
}
