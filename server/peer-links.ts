// The connections between a core node and the other members, with their metrics. The transport
// needs the identity of this member, which the node determines when it opens. Until `connect`,
// nothing is sent or received.

import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { ClientTls } from '../common/tls/client-tls.ts';
import { productVersion } from '../common/version.ts';
import type { NameResolver } from './bootstrap/name-resolver.ts';
import { socketLookup } from './bootstrap/node-names.ts';
import { LostDataCheck } from './cluster/peer-lost-data.ts';
import type { ServerMetrics } from './metrics/server-metrics.ts';
import type { CoreNode } from './node/core-node.ts';
import type { CoreNodeOptions } from './node/core-node-options.ts';
import type { ServerConfig } from './options/server-config.ts';
import { defaultPeerLimits } from './peer/limits.ts';
import { PeerTransport } from './peer/peer-transport.ts';
import { webSocketDial } from './peer/web-socket.ts';

export interface PeerLinksOptions {
  readonly config: Pick<ServerConfig, 'name' | 'advertisePeerUrls'>;
  readonly names: NameResolver;
  /** For https URLs of other members. */
  readonly tls: ClientTls;
  readonly environment: RoleEnvironment;
  readonly metrics: ServerMetrics;
}

export class PeerLinks {
  /** Passed on to the core node as they are. */
  readonly forNode: Pick<CoreNodeOptions, 'peers' | 'transfer' | 'connectedSince'>;
  readonly #options: PeerLinksOptions;
  #transport: PeerTransport | undefined;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    const { metrics, environment } = options;
    this.forNode = {
      peers: {
        sendMessage: (message) =>
          metrics.traffic.sent(message.kind, this.#transport?.send(message.to, message) ?? false),
        sendDriver: (to, message) => this.#transport?.send(to, message) ?? false,
        flush: () => this.#transport?.flush(),
      },
      transfer: (to, source) => {
        const transfer = this.#transport!.sendSnapshot(to, source);
        metrics.peers.snapshotSent(to, transfer, () => environment.clock.monotonicMs());
        return transfer;
      },
      connectedSince: (member) => this.#transport?.connectedSinceMs(member),
    };
  }

  /** Connects to the members that the node knows, and follows changes of the membership. */
  connect(node: CoreNode): PeerTransport {
    const { metrics } = this.#options;
    const transport = this.#open(node);
    const update = (): void => {
      metrics.traffic.retain(new Set(node.peerUrls.keys()));
      transport.setPeers({
        membershipIndex: node.membership.members.length === 0 ? 0 : node.raft.log.appliedIndex,
        peers: node.peerUrls,
        isRemoved: (id) => node.membership.isRemoved(id),
      });
    };
    node.membership.onChange(update);
    update();
    this.#transport = transport;
    metrics.peers.observe(transport, node.identity.memberId);
    return transport;
  }

  #open(node: CoreNode): PeerTransport {
    const { config, names, tls, environment, metrics } = this.#options;
    const { clock, random, log } = environment;
    const lostData = new LostDataCheck(node.raft, node.membership);
    return new PeerTransport({
      self: { ...node.identity, name: config.name, peerUrls: config.advertisePeerUrls },
      serverVersion: productVersion,
      logIndex: () => node.raft.log.stableIndex,
      clock,
      random,
      log,
      dial: webSocketDial({ limits: defaultPeerLimits, lookup: socketLookup(names), tls }),
      handlers: {
        message: (from, message) => {
          metrics.traffic.received(message.kind);
          node.receive(from, message);
        },
        roundTrip: (member, tookMs) => {
          metrics.traffic.roundTrip(member, tookMs);
          metrics.peers.roundTrip(member, tookMs);
        },
        unreachable: (member) => node.replica.unreachable(member),
        reached: (member) => node.raft.connected(member),
        disconnected: (member) => node.replica.disconnected(member),
        removedFromCluster: () => node.removed(),
        objection: ({ from, logIndex }) => lostData.objection(from, logIndex),
        snapshot: (_from, header) => node.openSnapshot(header),
      },
    });
  }
}
