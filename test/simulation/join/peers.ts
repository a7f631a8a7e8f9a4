// The connections between core nodes. One opens only if each side accepts the other's certificate at that
// moment, and then lasts until a process ends or freezes, or the link drops.

import type { CoreNode } from '../../../server/node/core-node.ts';
import { decodeFrame, encodeFrame } from '../../../server/peer/message-codec.ts';
import type { PeerMessage } from '../../../server/peer/peer-message.ts';
import type { SnapshotSource, SnapshotTransfer } from '../../../server/peer/snapshot-sender.ts';
import { SnapshotTransferFailed } from '../../../server/peer/snapshot-stream.ts';
import { sendSnapshot } from '../snapshot-transfer.ts';
import type { SimCore } from './core.ts';
import { verdict } from './handshake.ts';
import type { Site } from './site.ts';

interface Link {
  readonly ends: readonly [SimCore, SimCore];
  readonly nodes: readonly [CoreNode, CoreNode];
  readonly sinceMs: number;
}

export class SimPeers {
  readonly #site: Site;
  #links: Link[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  since(from: SimCore, member: bigint): number | undefined {
    return this.#linkTo(from, member)?.sinceMs;
  }

  send(from: SimCore, member: bigint, message: PeerMessage): boolean {
    const link = this.#linkTo(from, member);
    if (link === undefined) return false;
    const [to, sender] = [link.ends.find((end) => end !== from)!, from.node!];
    const bytes = encodeFrame([message]);
    to.process!.after(1, () => {
      const { memberId } = sender.identity;
      if (!this.#isWhole(link)) return;
      if (to.node!.membership.isRemoved(memberId)) from.process!.run(() => sender.removed());
      else decodeFrame(Buffer.from(bytes), memberId, member, (decoded) => to.node!.receive(memberId, decoded));
    });
    return true;
  }

  transfer(from: SimCore, member: bigint, source: SnapshotSource): SnapshotTransfer {
    const link = this.#linkTo(from, member);
    if (link === undefined)
      return { done: Promise.reject(new SnapshotTransferFailed('nobody is there')), abort: () => {} };
    const to = link.ends.find((end) => end !== from)!;
    const { node, process } = to;
    return sendSnapshot({
      timeline: from.world.timeline,
      network: { isCut: () => !this.#isWhole(link), delayMs: () => 1 },
      from: { id: from.node!.identity.memberId, process: from.process! },
      to: { id: member, process: process!, openSnapshot: (header) => node!.openSnapshot(header) },
      source,
    });
  }

  /** Drops the broken connections, and dials. */
  tick(): void {
    for (const link of this.#links)
      if (!this.#isWhole(link) || link.ends.some(({ process }) => process!.isPaused)) this.#drop(link);
    const running = this.#site.cores.filter(({ isServing, process }) => isServing && !process!.isPaused);
    for (const [at, one] of running.entries()) {
      for (const other of running.slice(at + 1)) if (this.#mayConnect(one, other)) this.#connect(one, other);
    }
  }

  #mayConnect(one: SimCore, other: SimCore): boolean {
    const { world } = one;
    if (one.isWalled || other.isWalled || world.isCut(one, other) || this.#linkTo(one, other.node!.identity.memberId))
      return false;
    const dials = (from: SimCore, to: SimCore) =>
      from.node!.peerUrls.get(to.node!.identity.memberId)?.[0]?.includes(`//${to.label}:`);
    const accepts = (verifier: SimCore, { label, tls }: SimCore): boolean => {
      const terms = { shown: tls.cert, trusted: verifier.tls.ca, nowMs: verifier.process!.wallMs() };
      return verdict(terms) === undefined && verdict({ ...terms, host: label }) === undefined;
    };
    const isOneCluster = one.node!.identity.clusterId === other.node!.identity.clusterId;
    return (
      isOneCluster && (dials(one, other) || dials(other, one)) === true && accepts(one, other) && accepts(other, one)
    );
  }

  #connect(one: SimCore, other: SimCore): void {
    const nodes = [one.node!, other.node!] as const;
    const removed = nodes.findIndex((node, at) => nodes[1 - at]!.membership.isRemoved(node.identity.memberId));
    nodes[removed]?.removed();
    if (removed >= 0) return;
    this.#links.push({ ends: [one, other], nodes, sinceMs: one.world.timeline.nowMs });
    for (const at of [0, 1]) nodes[at]!.raft.connected(nodes[1 - at]!.identity.memberId);
  }

  #drop(link: Link): void {
    this.#links = this.#links.filter((other) => other !== link);
    for (const [at, end] of link.ends.entries()) {
      const node = link.nodes[at]!;
      if (end.node === node) end.process!.run(() => node.replica.disconnected(link.nodes[1 - at]!.identity.memberId));
    }
  }

  #isWhole({ ends, nodes }: Link): boolean {
    return ends.every((end, at) => end.node === nodes[at] && !end.isWalled) && !ends[0].world.isCut(...ends);
  }

  #linkTo(from: SimCore, member: bigint): Link | undefined {
    return this.#links.find((link) => {
      const own = link.ends.indexOf(from);
      return own >= 0 && link.nodes[1 - own]!.identity.memberId === member && this.#isWhole(link);
    });
  }
}
