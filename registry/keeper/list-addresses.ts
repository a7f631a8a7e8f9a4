// The keeper's duty of writing the hints for reverse DNS (service-labels.ts). It follows the changes,
// and compares the hints with the whole registry only if some changes were missed: by the first keeper,
// after a gap, and after a keeper of a version that writes no hints.

import { addressOctets } from '../../common/host/address-octets.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { KeyValue, RequestOp } from '../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { indexedKey } from '../records/keeper/keeper-keys.ts';
import { addressRecords, hintsPrefix } from '../records/keeper/service-labels.ts';
import { type KeyLayout, rollcallLayout } from '../records/layouts/key-layout.ts';
import { nodeRecords } from '../records/nodes/node.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { duringTerm, eachBelow, type TermContext } from './keeper-calls.ts';

/** Nodes that have left stay in memory up to this number. */
const nodesMax = 200_000;
/** How an agent ends the value of most instances. These need no hint, and so no parsing. */
const onHostEnd = Buffer.from(',"onHostAddress":true}');

export class ListAddresses implements Duty {
  readonly name = 'list the addresses of nodes and instances';
  readonly isFollowUp = true;
  readonly #context: TermContext;
  readonly #layout: KeyLayout;
  /** The address of each node. An instance there needs no hint. */
  readonly #nodes = new Map<string, string>();
  #isLoaded = false;

  constructor(context: TermContext) {
    this.#context = context;
    this.#layout = rollcallLayout(context.prefix);
  }

  /** Every write can be repeated, so a batch that comes again ends in the same state. */
  async handle({ changes, followsGap }: ChangeBatch): Promise<void> {
    if (!this.#isLoaded || followsGap) await this.#load(followsGap);
    const hints = new Map<string, boolean>();
    for (const { after, before } of changes) {
      const [old, now] = [this.#hintOf(before), this.#hintOf(after)];
      if (old?.key === now?.key) continue;
      // Its node may have had another address when it was registered.
      if (old !== undefined) hints.set(old.key, false);
      if (now?.isNeeded) hints.set(now.key, true);
    }
    await this.#write(hints);
  }

  async #load(hasMissed: boolean): Promise<void> {
    const { prefix, service, term } = this.#context;
    const mark = indexedKey('addresses', prefix);
    let isComplete = false;
    await eachBelow(service, { below: mark, keysOnly: true }, () => {
      isComplete = !hasMissed;
    });
    const hints = new Map<string, boolean>();
    const add = (kv: KeyValue): void => {
      const hint = this.#hintOf(kv);
      if (hint?.isNeeded) hints.set(hint.key, true);
    };
    await eachBelow(service, { below: nodeRecords.under(prefix).prefix }, add);
    if (!isComplete) {
      await eachBelow(service, { below: instanceRecords.under(prefix).prefix }, add);
      await eachBelow(service, { below: addressRecords.under(prefix).prefix, keysOnly: true }, ({ key }) => {
        if (!hints.delete(key.toString())) hints.set(key.toString(), false);
      });
      await this.#write(hints);
      await term.write([put(mark, '')]);
    }
    this.#isLoaded = true;
  }

  /** Also notes the address of a node. Undefined for an instance that takes the address of its host. */
  #hintOf(kv: KeyValue | undefined): { readonly key: string; readonly isNeeded: boolean } | undefined {
    if (kv === undefined) return undefined;
    if (kv.value.subarray(-onHostEnd.length).equals(onHostEnd)) return undefined;
    const { prefix } = this.#context;
    const key = kv.key.toString();
    const reading = this.#layout.read(key, kv.value);
    if (reading.kind === 'node') this.#nodes.set(reading.node.name, reading.node.address);
    dropOldest(this.#nodes, nodesMax);
    const isOwn = reading.kind === 'node' || (reading.kind === 'instance' && !reading.instance.onHostAddress);
    if (!isOwn) return undefined;
    const { address } = reading.kind === 'node' ? reading.node : reading.instance;
    const octets = addressOctets(address);
    const isNeeded = reading.kind === 'node' || this.#nodes.get(reading.instance.node) !== address;
    return octets && { key: hintsPrefix(octets, prefix) + key.slice(prefix.length), isNeeded };
  }

  async #write(hints: ReadonlyMap<string, boolean>): Promise<void> {
    for (const part of callsOf(hints)) {
      const writes = part.map(([key, isWanted]): RequestOp => (isWanted ? put(key, '') : remove(key)));
      await duringTerm(this.#context, this.name, () => this.#context.term.write(writes));
    }
  }
}
