// Adapter: a TCP connection that the server's program never gets, as in HAProxy's TCP checks. With
// TCP_QUICKACK off, Linux delays the last ACK of the handshake by 200 ms. With SO_LINGER 0, close(2)
// sends a reset in its place. tcp-reach.ts decides when to open, poll and close.

import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import type { CLibrary } from '../../common/linux/c-library.ts';
import { socketCalls, socketLevel, socketName, streamLikeNode } from '../../common/linux/socket-calls.ts';
import { probeSegmentBytes } from '../records/intentions/probe-segments.ts';

export interface QuietSocket {
  /** Whether the server has yet to answer the SYN. */
  isWaiting(): boolean;
  /**
   * `seen`: the server has answered, and its program may have got the connection. Throws an error with
   * Node's code if the connection has failed. Call it exactly once.
   */
  close(): 'unanswered' | 'unseen' | 'seen';
}

/** `address` and `source` are IP addresses without a zone. Throws errors with Node's codes. */
export type OpenQuietSocket = (address: string, port: number, source?: string) => QuietSocket;

const socketError = 4;
const linger = 13;
const tcpLevel = 6;
const maxSegment = 2;
const tcpInfo = 11;
const quickAck = 12;
/** Offsets in `struct tcp_info` of Linux 4.2 and later. */
const infoAt = { state: 0, retransmitted: 100, segmentsOut: 136, end: 140 } as const;
const synSent = 2;
/** Less than the kernel's delay, because its timers are coarse. */
const ackDelayMs = 180;
const inProgress = getSystemErrorName(-constants.errno.EINPROGRESS);

/** `segmentBytes` is the size that each SYN announces, by which guards recognize it. */
export function quietSockets(library: CLibrary, segmentBytes = probeSegmentBytes): OpenQuietSocket {
  const { call, check } = library;
  const { bind, connect, getOption, setOption, socket } = socketCalls(library);
  const close = call<(fd: number) => number>('int close(int)');
  const [value, length] = [Buffer.alloc(infoAt.end), Buffer.alloc(4)];
  const segment = Buffer.from(Int32Array.of(segmentBytes).buffer);
  /** Valid until the next call. Fields that the kernel lacks are 0. */
  const read = (fd: number, level: number, name: number): Buffer => {
    length.writeUInt32LE(value.length);
    getOption(fd, level, name, value.fill(0), length);
    return value;
  };

  return (address, port, source) => {
    const name = socketName(address, port);
    const fd = check('socket', socket(name.readUInt16LE(), streamLikeNode, 0));
    // If the kernel ignores these, it sends the ACK, and `close` reports that.
    setOption(fd, tcpLevel, quickAck, Buffer.alloc(4), 4);
    setOption(fd, socketLevel, linger, Buffer.of(1, 0, 0, 0, 0, 0, 0, 0), 8);
    setOption(fd, tcpLevel, maxSegment, segment, 4);
    /** The kernel's delay began after this moment. */
    let unansweredMs = performance.now();
    try {
      const own = source === undefined ? undefined : socketName(source, 0);
      if (own !== undefined) check('bind', bind(fd, own, own.length));
      check('connect', connect(fd, name, name.length));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== inProgress) {
        close(fd);
        throw error;
      }
    }
    return {
      isWaiting() {
        const nowMs = performance.now();
        const isWaiting = read(fd, tcpLevel, tcpInfo)[infoAt.state] === synSent;
        if (isWaiting) unansweredMs = nowMs;
        return isWaiting;
      },
      close() {
        const info = read(fd, tcpLevel, tcpInfo);
        const state = info[infoAt.state];
        const hasSentOnlySyns = info.readUInt32LE(infoAt.segmentsOut) === 1 + info.readUInt32LE(infoAt.retransmitted);
        const errno = read(fd, socketLevel, socketError).readInt32LE();
        close(fd);
        if (state === synSent) return 'unanswered';
        if (errno !== 0) {
          const code = getSystemErrorName(-errno);
          throw Object.assign(new Error(`connect ${code}`), { code });
        }
        // The ACK may also have left after the count was read.
        return hasSentOnlySyns && performance.now() - unansweredMs < ackDelayMs ? 'unseen' : 'seen';
      },
    };
  };
}
