// The other members as the replica sees them: sending never blocks, and messages may get lost.
// server/peer is the real network; the simulator has its own.

import type { PeerMessage } from '../peer/peer-message.ts';
import type { Message } from '../raft/message.ts';

/** Messages between drivers; the link adds sender and receiver. */
export type OutgoingMessage = Exclude<PeerMessage, Message>;

export interface Peers {
  /** Sends a message of the core to `message.to`. */
  sendMessage(message: Message): void;
  /** False means that the message was certainly not sent. True is no guarantee. */
  sendDriver(to: bigint, message: OutgoingMessage): boolean;
  /** Sends queued messages now instead of at the end of the turn. */
  flush?(): void;
}

/** For a cluster of one member. */
export const noPeers: Peers = { sendMessage: () => {}, sendDriver: () => false };
