// All limits of the HTTP/2 engine. Each exists because of a known way to make a peer work or
// allocate memory without end; the test of the same name attacks it.

import type { Rate } from '../../runtime/limits/token-bucket.ts';

export interface Http2Limits {
  /**
   * Streams that the peer may have open at the same time (SETTINGS_MAX_CONCURRENT_STREAMS); more
   * are refused.
   */
  readonly concurrentStreamsMax: number;
  /**
   * Size of one header list, counted as in RFC 7541 section 4.1; larger requests get status 431.
   */
  readonly headerListBytesMax: number;
  /**
   * Compressed size of one header block; larger ones end the connection (CVE-2024-27316 and
   * similar).
   */
  readonly headerBlockBytesMax: number;
  /** CONTINUATION frames per header block. */
  readonly continuationsMax: number;
  /**
   * RST_STREAM frames for active streams: rapid reset, CVE-2023-44487. For a client, the most that
   * it sends.
   */
  readonly resets: Rate;
  /**
   * The peer's errors that affect a single stream, and requests refused because no stream was
   * available.
   */
  readonly streamErrors: Rate;
  /**
   * SETTINGS frames, which may each change the window of every stream and cause a frame on it:
   * CVE-2019-9515, -9511.
   */
  readonly settings: Rate;
  /** PRIORITY, acknowledgements, GOAWAY, unknown and empty DATA frames: CVE-2019-9513, -9518. */
  readonly controlFrames: Rate;
  /**
   * Shortest interval between PINGs while nothing is sent to the peer (grpc-go's keepalive
   * enforcement); 0: no limit.
   */
  readonly pingIntervalMinMs: number;
  /** PINGs that may arrive too early before something is sent again: CVE-2019-9512. */
  readonly pingStrikesMax: number;
  /** Whether the same interval applies without open streams (true), or pingWithoutStreamsMs. */
  readonly pingWithoutStreams: boolean;
  /** Response bytes that wait for windows or the socket; above this, no stream may queue more. */
  readonly unsentBytesMax: number;
  /**
   * Bytes of frames outside flow control that wait for a socket that does not drain: CVE-2019-9517.
   */
  readonly controlBytesMax: number;
  /**
   * How much the peer may send before we return credit: per stream (SETTINGS_INITIAL_WINDOW_SIZE),
   * and in total.
   */
  readonly streamWindow: number;
  readonly connectionWindow: number;
}

/**
 * grpc-go's defaultPingTimeout: the interval for a client without streams that may not send PINGs
 * without them.
 */
export const pingWithoutStreamsMs: number = 2 * 60 * 60 * 1000;

export const serverLimits: Http2Limits = {
  // etcd has no limit, and calls beyond ours wait in the client; thousands of watches may each have
  // a stream.
  concurrentStreamsMax: 32_768,
  headerListBytesMax: 64 * 1024,
  headerBlockBytesMax: 64 * 1024,
  continuationsMax: 16,
  // A client whose deadlines all pass at the same time resets all its streams: that is allowed
  // once, not continuously.
  resets: { burst: 65_536, perSecond: 500 },
  streamErrors: { burst: 65_536, perSecond: 500 },
  // grpc-go changes its windows while it measures the bandwidth: a few dozen times per connection.
  settings: { burst: 100, perSecond: 10 },
  controlFrames: { burst: 10_000, perSecond: 1000 },
  pingIntervalMinMs: 5000,
  pingStrikesMax: 2,
  pingWithoutStreams: true,
  // The clients of a proxy share its connection, and a value of a mebibyte may be sent to all of
  // them at once.
  unsentBytesMax: 256 * 1024 * 1024,
  controlBytesMax: 1024 * 1024,
  streamWindow: 1024 * 1024,
  connectionWindow: 16 * 1024 * 1024,
};

/**
 * A client has chosen its server: PINGs are not limited, windows are large, and the server cannot
 * open streams.
 */
export const clientLimits: Http2Limits = {
  ...serverLimits,
  concurrentStreamsMax: 0,
  headerListBytesMax: 256 * 1024,
  headerBlockBytesMax: 256 * 1024,
  continuationsMax: 64,
  // Less than our servers accept.
  resets: { burst: 4096, perSecond: 400 },
  pingIntervalMinMs: 0,
  streamWindow: 8 * 1024 * 1024,
  connectionWindow: 64 * 1024 * 1024,
};
