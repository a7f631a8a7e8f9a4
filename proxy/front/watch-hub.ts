// The watches of all clients, grouped by credentials.

import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import type { WatchRequest, WatchResponse } from '../../common/wire/api/generated/messages.ts';
import { forwardedMetadata } from '../forwarded-call.ts';
import { CallerGroups } from './caller-groups.ts';
import { ClientWatches } from './client-watches.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import { WatchGroup } from './watch-group.ts';
import type { RelayContext } from './watch-relay.ts';

/** As many as a core node serves. It does not see the watches that share one of the proxy. */
const watchesMax = 1_000_000;

export class WatchHub {
  readonly #room = new FairShare({ name: 'proxy watches', max: watchesMax, reserve: watchesMax / 10 });
  readonly #context: RelayContext;
  readonly #seen: SeenRevisions;
  readonly #groups: CallerGroups<WatchGroup>;

  constructor(context: RelayContext, seen: SeenRevisions) {
    this.#context = context;
    this.#seen = seen;
    context.limitList?.add(this.#room);
    this.#groups = new CallerGroups((metadata) => new WatchGroup({ context, metadata, seen }));
  }

  /** Opens the stream of a client. Throws the refusal of a call that runs in a loop. */
  open(call: Call, out: Outbound<WatchResponse>): Inbound<WatchRequest> {
    forwardedMetadata(call.metadata, this.#context.name);
    const { group, release } = this.use(call.metadata);
    const options = { context: this.#context, seen: this.#seen, group, room: this.#room, closed: release };
    return new ClientWatches(options, call, out);
  }

  use(metadata: ReadonlyMap<string, string>): { readonly group: WatchGroup; readonly release: () => void } {
    return this.#groups.use(metadata);
  }

  /** Permissions may have changed: asks the cluster before another client may share a watch. */
  distrust(): void {
    for (const group of this.#groups) group.distrust();
  }
}
