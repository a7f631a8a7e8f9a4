// All limits and durations of the peer transport, with their defaults. Durations are the same as in
// rafthttp where it has them (5 s until a silent connection counts as dead).

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export interface PeerLimits {
  /**
   * Messages of one turn are combined into a frame up to this size; a larger message gets its own
   * frame.
   */
  readonly frameBytes: number;
  /**
   * Larger messages are not sent, and larger frames not accepted. Above the size of any log entry:
   * commands have a much lower limit.
   */
  readonly messageBytesMax: number;
  /**
   * Bytes that the socket has not passed to the kernel yet; above this, messages wait in the queue.
   */
  readonly socketBytesMax: number;
  /** Messages waiting for one peer; further ones are dropped. */
  readonly queueMessagesMax: number;
  /**
   * Bytes of the waiting messages. Larger than raft's inflight window, so that a full window fits.
   * A single message always fits.
   */
  readonly queueBytesMax: number;
  readonly pingEveryMs: number;
  /** Number of unanswered pings after which the connection counts as dead. */
  readonly silentPingsMax: number;
  /** From dialing to the end of the handshake. */
  readonly dialTimeoutMs: number;
  readonly backOffFirstMs: number;
  /** `--init` listens for a little longer than this, to notice a cluster that dials its address. */
  readonly backOffMostMs: number;
  /**
   * The same for a peer that refuses the connection: that changes through an operator or a log
   * entry, not by itself.
   */
  readonly refusedBackOffMostMs: number;
  /** A link that was up for this long starts its back-off from the beginning. */
  readonly stableMs: number;
  /** Members that we do not know yet and that know a newer membership than we do. */
  readonly guestsMax: number;
  readonly snapshotsOutgoingMax: number;
  /** One is written; the others wait for it to end or are about to be refused. */
  readonly snapshotsIncomingMax: number;
  /** Bytes of one frame of a snapshot. */
  readonly snapshotFrameBytes: number;
  /**
   * Bytes of a snapshot that were received and wait for the store; above this, reading from the
   * connection pauses.
   */
  readonly snapshotWaitingBytesMax: number;
  /** Both sides give up on a longer snapshot. */
  readonly snapshotBytesMax: number;
  /**
   * A store that takes longer for one step (a chunk, or the end with its fsync) counts as failed.
   */
  readonly snapshotStepMs: number;
}

export const defaultPeerLimits: PeerLimits = {
  frameBytes: 256 * kibibyte,
  messageBytesMax: 64 * mebibyte,
  socketBytesMax: mebibyte,
  queueMessagesMax: 16_384,
  queueBytesMax: 32 * mebibyte,
  pingEveryMs: 1_000,
  silentPingsMax: 5,
  dialTimeoutMs: 3_000,
  backOffFirstMs: 100,
  backOffMostMs: 2_000,
  refusedBackOffMostMs: 15_000,
  stableMs: 5_000,
  guestsMax: 16,
  snapshotsOutgoingMax: 16,
  snapshotsIncomingMax: 16,
  snapshotFrameBytes: 512 * kibibyte,
  snapshotWaitingBytesMax: 8 * mebibyte,
  snapshotBytesMax: 1024 * 1024 * mebibyte,
  snapshotStepMs: 300_000,
};
