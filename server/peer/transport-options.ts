// The interface between a node and its peer transport: the members, the handlers, the verdict on an
// incoming connection, and the numbers for metrics.

import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Greeting, ProtocolRange } from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import type { LinkCounts } from './outgoing-link.ts';
import type { PeerMessage } from './peer-message.ts';
import type { Dial, PeerSocket } from './peer-socket.ts';
import type { OpenSnapshotSink } from './snapshot-stream.ts';

export const peerProtocol: ProtocolRange = { min: 2, max: 2 };

/** The members after the last applied membership change. */
export interface PeerSet {
  /** Log index of that change; 0 while only the bootstrap flags are known. */
  readonly membershipIndex: number;
  /** Peer URLs by member id; may include this member. */
  readonly peers: ReadonlyMap<bigint, readonly string[]>;
  /** Whether a member with this id was ever removed. */
  readonly isRemoved: (id: bigint) => boolean;
}

export interface PeerHandlers {
  /**
   * Small messages arrive in the order in which `from` sent them, and so do large ones; see
   * `isBulk`.
   */
  readonly message: (from: bigint, message: PeerMessage) => void;
  /**
   * A message to this peer was dropped, or its link was lost. Reported once per turn, at the turn's
   * end.
   */
  readonly unreachable: (member: bigint) => void;
  /**
   * The connection on which this peer sends to us has ended: nothing arrives from it until it dials
   * again.
   */
  readonly disconnected?: (member: bigint) => void;
  /** Another member says that this one is no longer in the cluster. Called once. */
  readonly removedFromCluster: () => void;
  /** A link was established, in either direction. */
  readonly reached?: (member: bigint) => void;
  /** A ping of an outgoing link was answered. */
  readonly roundTrip?: (member: bigint, tookMs: number) => void;
  /** Why this member must not connect although it is in the cluster: one sentence for both logs. */
  readonly objection?: (greeting: Greeting) => string | undefined;
  readonly snapshot: OpenSnapshotSink;
}

export interface PeerTransportOptions extends TaskEnvironment {
  readonly self: {
    readonly memberId: bigint;
    readonly clusterId: bigint;
    readonly name: string;
    readonly peerUrls: readonly string[];
  };
  readonly serverVersion: string;
  /** The last durable entry on this member; read for each dial. */
  readonly logIndex: () => number;
  readonly dial: Dial;
  readonly handlers: PeerHandlers;
  readonly protocol?: ProtocolRange;
  readonly limits?: Partial<PeerLimits>;
}

/** The answer to an upgrade request. */
export type Admission =
  | {
      readonly kind: 'accepted';
      /** For the 101 response. */
      readonly headers: Readonly<Record<string, string>>;
      /** Call this with the open socket. */
      readonly accept: (socket: PeerSocket) => void;
    }
  | {
      readonly kind: 'refused';
      readonly status: number;
      readonly headers: Readonly<Record<string, string>>;
      readonly body: string;
    };

export interface PeerStatus extends Readonly<LinkCounts> {
  readonly member: bigint;
  readonly connectedSinceMs: number | undefined;
  readonly queuedBytes: number;
  readonly receivedBytes: number;
}
