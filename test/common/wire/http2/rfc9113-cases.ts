// The reaction that RFC 9113 requires when a peer sends certain frames: one case for each way to
// break or use a rule, for our server and our client if the rule applies to both. The numbers are
// those of rfc-requirements.ts.

import { ErrorCode } from '../../../../common/wire/http2/error-code.ts';
import { encodeFrame, Flag, FrameType, Setting } from '../../../../common/wire/http2/frame.ts';
import {
  block,
  data,
  END_HEADERS,
  END_STREAM,
  headers,
  ping,
  requestFields,
  reset,
  settings,
  uint32,
  windowUpdate,
} from './hand-peer.ts';
import { type Begin, messageFields, type Role, responseFields } from './played-peer.ts';

/**
 * `GOAWAY code` for a connection error, `RST_STREAM 1 code` for a stream error, or the frames of a
 * normal response.
 */
export type Outcome =
  { readonly goaway: ErrorCode } | { readonly reset: ErrorCode } | { readonly answer: readonly string[] };

export interface RfcCase {
  /** Numbers in rfc-requirements.ts. */
  readonly rules: readonly string[];
  readonly what: string;
  readonly role: Role;
  readonly begin: Begin;
  readonly frames: readonly Buffer[];
  readonly outcome: Outcome;
}

type Frames = readonly Buffer[] | ((role: Role) => readonly Buffer[]);

const { PROTOCOL_ERROR, FLOW_CONTROL_ERROR, STREAM_CLOSED, FRAME_SIZE_ERROR, COMPRESSION_ERROR, CANCEL } = ErrorCode;
const nothing = Buffer.alloc(0);
const ignored: Outcome = { answer: [] };
const malformed: Outcome = { reset: PROTOCOL_ERROR };
const violation: Outcome = { goaway: PROTOCOL_ERROR };
const wrongSize: Outcome = { goaway: FRAME_SIZE_ERROR };

function forRoles(
  roles: readonly Role[],
  rules: string,
  what: string,
  begin: Begin,
  frames: Frames,
  outcome: Outcome,
): RfcCase[] {
  return roles.map((role) => ({
    rules: rules.split(' '),
    what,
    role,
    begin,
    frames: typeof frames === 'function' ? frames(role) : frames,
    outcome,
  }));
}

type Arguments = [rules: string, what: string, begin: Begin, frames: Frames, outcome: Outcome];
const both = (...rest: Arguments): RfcCase[] => forRoles(['server', 'client'], ...rest);
const server = (...rest: Arguments): RfcCase[] => forRoles(['server'], ...rest);
const client = (...rest: Arguments): RfcCase[] => forRoles(['client'], ...rest);

type Fields = [string, string][];

/** The message that a peer of `role` may send on stream 1, with additional fields at its end. */
const message = (role: Role, extra: Fields = [], flags = 0): Buffer =>
  headers(1, [...messageFields(role), ...extra], flags);

const withField = (name: string, value: string) => (role: Role) => [message(role, [[name, value]])];
const without = (name: string): Fields => requestFields.filter(([each]) => each !== name);
const replaced = (name: string, value: string): Fields =>
  requestFields.map(([each, before]): [string, string] => [each, each === name ? value : before]);

const frame = encodeFrame;
const { DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION } =
  FrameType;
const padded = (type: number, id: number, padding: number, rest: string): Buffer =>
  frame(type, Flag.PADDED | END_HEADERS, id, Buffer.concat([Buffer.of(padding), Buffer.from(rest)]));

/** A header block on stream 1 that is not finished yet. */
const unfinished = (role: Role): Buffer => frame(HEADERS, 0, 1, block(messageFields(role)));

function withReservedBit(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! |= 0x80;
  return copy;
}

function character(code: number): string {
  return `0x${code.toString(16).padStart(2, '0')}`;
}

const isNameForbidden = (code: number): boolean =>
  code <= 0x20 || code === 0x3a || (code >= 0x41 && code <= 0x5a) || code >= 0x7f;
const forbiddenInNames = Array.from({ length: 256 }, (_, code) => code).filter(isNameForbidden);

export const rfc9113Cases: readonly RfcCase[] = [
  // 4: frames.
  ...both(
    '4.1/2 5.5/2',
    'frames of unknown types',
    'open',
    [frame(0xfa, 0xff, 7, nothing), frame(0x10, 0, 1, Buffer.alloc(99))],
    ignored,
  ),
  ...both(
    '4.1/3',
    'flags that a frame does not define',
    'open',
    [
      frame(DATA, 0xf6, 1, Buffer.from('x')),
      frame(PRIORITY, 0xff, 1, Buffer.alloc(5)),
      frame(WINDOW_UPDATE, 0xff, 1, uint32(1)),
      frame(PING, 0xfe, 0, Buffer.alloc(8)),
      frame(SETTINGS, 0xfe, 0, nothing),
      frame(HEADERS, 0xd2 | END_HEADERS | END_STREAM, 1, block([['a', 'b']])),
      frame(RST_STREAM, 0xff, 1, uint32(CANCEL)),
    ],
    { answer: ['PING ACK', 'SETTINGS ACK'] },
  ),
  ...both(
    '4.1/5',
    'the reserved bit of a stream identifier, a window increment and the last stream of a GOAWAY',
    'open',
    [
      withReservedBit(data(1, 'x'), 5),
      withReservedBit(windowUpdate(1, 10), 9),
      withReservedBit(windowUpdate(0, 10), 5),
      withReservedBit(headers(1, [['a', 'b']], END_STREAM), 5),
    ],
    ignored,
  ),
  ...both('4.2/1', 'a frame of 16,384 bytes', 'open', [data(1, Buffer.alloc(16_384))], ignored),
  ...both('4.2/2', 'DATA of 16,385 bytes', 'open', [data(1, Buffer.alloc(16_385))], wrongSize),
  ...both('4.2/2 4.2/3', 'HEADERS of 16,385 bytes', 'open', [frame(HEADERS, 0, 1, Buffer.alloc(16_385))], wrongSize),
  ...both(
    '4.2/2 4.2/3',
    'an unknown frame of 16,385 bytes',
    'open',
    [frame(0x20, 0, 0, Buffer.alloc(16_385))],
    wrongSize,
  ),
  ...both(
    '4.2/2',
    'padded DATA without a length of the padding',
    'open',
    [frame(DATA, Flag.PADDED, 1, nothing)],
    wrongSize,
  ),
  ...both(
    '4.2/2 4.2/3',
    'HEADERS too short for their priority',
    'fresh',
    [frame(HEADERS, Flag.PRIORITY | END_HEADERS, 1, Buffer.alloc(4))],
    wrongSize,
  ),
  ...both(
    '4.2/2 4.2/3',
    'padded HEADERS too short for their priority',
    'fresh',
    [frame(HEADERS, Flag.PADDED | Flag.PRIORITY | END_HEADERS, 1, Buffer.alloc(5))],
    wrongSize,
  ),
  ...both(
    '4.3/2',
    'a header block that cannot be decoded',
    'fresh',
    [frame(HEADERS, END_HEADERS, 1, Buffer.of(0x80))],
    {
      goaway: COMPRESSION_ERROR,
    },
  ),
  ...both(
    '4.3/2',
    'trailers that cannot be decoded',
    'open',
    [frame(HEADERS, END_HEADERS | END_STREAM, 1, Buffer.of(0x40, 1))],
    { goaway: COMPRESSION_ERROR },
  ),
  ...both(
    '4.3/2',
    'a header block in two frames that ends within a field',
    'fresh',
    [frame(HEADERS, 0, 1, Buffer.of(0x40, 1)), frame(CONTINUATION, END_HEADERS, 1, Buffer.of(0x61, 5))],
    { goaway: COMPRESSION_ERROR },
  ),
  ...both(
    '4.3/2 5.1/7',
    'a header block that cannot be decoded, on a stream that we have reset',
    'reset by us',
    [frame(HEADERS, END_HEADERS, 1, Buffer.of(0xbe))],
    { goaway: COMPRESSION_ERROR },
  ),

  // 5: streams.
  ...both('5.1/1 6.1/3', 'DATA on an idle stream', 'fresh', [data(5, 'x')], violation),
  ...both('5.1/1 6.4/5', 'RST_STREAM on an idle stream', 'fresh', [reset(5)], violation),
  ...both('5.1/1', 'WINDOW_UPDATE on an idle stream', 'fresh', [windowUpdate(5, 1)], violation),
  ...both('5.1/1', 'DATA on a stream of the server’s', 'fresh', [data(2, 'x')], violation),
  ...both('6.3/2', 'PRIORITY on an idle stream', 'fresh', [frame(PRIORITY, 0, 5, Buffer.alloc(5))], ignored),
  ...client('5.1/2', 'HEADERS on a stream of the server’s', 'fresh', [headers(2, responseFields)], violation),
  ...both('5.1/4', 'DATA after END_STREAM', 'half-closed', [data(1, 'x')], { reset: STREAM_CLOSED }),
  ...both('5.1/4', 'HEADERS after END_STREAM', 'half-closed', [headers(1, [['a', 'b']], END_STREAM)], {
    reset: STREAM_CLOSED,
  }),
  ...both(
    '5.1/4',
    'HEADERS and CONTINUATION after END_STREAM',
    'half-closed',
    [frame(HEADERS, END_STREAM, 1, nothing), frame(CONTINUATION, END_HEADERS, 1, block([['a', 'b']]))],
    { reset: STREAM_CLOSED },
  ),
  ...both(
    '5.1/4 6.9/3',
    'WINDOW_UPDATE, PRIORITY and RST_STREAM after END_STREAM',
    'half-closed',
    [windowUpdate(1, 1), frame(PRIORITY, 0, 1, Buffer.alloc(5)), reset(1)],
    ignored,
  ),
  ...both('5.1/6 6.1/3', 'DATA after the peer’s own RST_STREAM', 'reset by peer', [data(1, 'x')], {
    reset: STREAM_CLOSED,
  }),
  ...both('5.1/6 6.1/3', 'DATA after both sides have ended', 'ended', [data(1, 'x')], { reset: STREAM_CLOSED }),
  ...both('5.1/6', 'HEADERS after the peer’s own RST_STREAM', 'reset by peer', (role) => [message(role)], {
    goaway: STREAM_CLOSED,
  }),
  ...both('5.1/6', 'HEADERS after both sides have ended', 'ended', (role) => [message(role)], {
    goaway: STREAM_CLOSED,
  }),
  ...both(
    '5.1/6 6.9/3',
    'WINDOW_UPDATE, RST_STREAM and PRIORITY after both sides have ended',
    'ended',
    [windowUpdate(1, 1), windowUpdate(1, 0), reset(1), frame(PRIORITY, 0, 1, Buffer.alloc(5))],
    ignored,
  ),
  ...both(
    '5.1/7 5.4.2/1 6.4/2',
    'frames that were on their way when we reset the stream',
    'reset by us',
    [data(1, 'late'), headers(1, [['a', 'b']], END_STREAM), windowUpdate(1, 1), windowUpdate(1, 0), reset(1)],
    ignored,
  ),
  ...server('5.1.1/1 5.1.1/3', 'a stream with an even number', 'fresh', [headers(2)], violation),
  ...server(
    '5.1.1/2 5.1.1/3',
    'a stream with a smaller number than one before',
    'fresh',
    [headers(5), headers(3)],
    violation,
  ),
  ...client('5.1.1/3', 'HEADERS on a stream that was never opened', 'fresh', [headers(5, responseFields)], violation),
  ...both('5.4.2/2', 'RST_STREAM twice', 'open', [reset(1), reset(1)], ignored),
  ...both('5.4.2/2', 'RST_STREAM for RST_STREAM', 'reset by us', [reset(1)], ignored),
  ...both('5.5/1 6.5.2/9 6.5.3/3', 'unknown settings', 'open', [settings([0xfafa, 1], [0, 2 ** 32 - 1])], {
    answer: ['SETTINGS ACK'],
  }),
  ...both(
    '5.5/3',
    'an unknown frame within a header block',
    'fresh',
    (role) => [unfinished(role), frame(0xfa, 0, 1, nothing)],
    violation,
  ),

  // 6.1: DATA.
  ...both('6.1/2', 'DATA on stream 0', 'open', [data(0, 'x')], violation),
  ...both('6.1/4', 'padding as long as the payload of DATA', 'open', [padded(DATA, 1, 6, 'hello')], violation),
  ...both('6.1/4', 'padding longer than DATA', 'open', [padded(DATA, 1, 255, '')], violation),
  ...both('6.1/4', 'DATA of nothing but padding', 'open', [padded(DATA, 1, 5, '\0\0\0\0\0')], ignored),

  // 6.2: HEADERS.
  ...both('6.2/2', 'another frame within a header block', 'fresh', (role) => [unfinished(role), ping()], violation),
  ...both(
    '6.2/2 6.10/2',
    'HEADERS of another stream within a header block',
    'fresh',
    (role) => [unfinished(role), headers(3)],
    violation,
  ),
  ...both(
    '6.2/2 6.10/2',
    'another stream’s CONTINUATION within a header block',
    'fresh',
    (role) => [unfinished(role), frame(CONTINUATION, 0, 3, nothing)],
    violation,
  ),
  ...both(
    '6.10/1 6.10/2',
    'another frame between two CONTINUATION frames',
    'fresh',
    (role) => [unfinished(role), frame(CONTINUATION, 0, 1, nothing), data(1, 'x')],
    violation,
  ),
  ...both('6.2/3', 'HEADERS on stream 0', 'fresh', [headers(0)], violation),
  ...both('6.2/4', 'HEADERS with too much padding', 'fresh', [padded(HEADERS, 1, 4, 'abc')], violation),
  ...both(
    '6.2/4',
    'HEADERS with a priority and too much padding',
    'fresh',
    [frame(HEADERS, Flag.PADDED | Flag.PRIORITY | END_HEADERS, 1, Buffer.from([2, 0, 0, 0, 0, 16, 0x82]))],
    violation,
  ),

  // 6.3: PRIORITY.
  ...both('6.3/1', 'PRIORITY on stream 0', 'open', [frame(PRIORITY, 0, 0, Buffer.alloc(5))], violation),
  ...both('6.3/2', 'PRIORITY of 4 bytes', 'open', [frame(PRIORITY, 0, 1, Buffer.alloc(4))], {
    reset: FRAME_SIZE_ERROR,
  }),
  ...both('6.3/2', 'PRIORITY of 6 bytes', 'half-closed', [frame(PRIORITY, 0, 1, Buffer.alloc(6))], {
    reset: FRAME_SIZE_ERROR,
  }),
  ...both(
    '6.3/2',
    'PRIORITY of a wrong size where there is nothing to reset',
    'ended',
    [frame(PRIORITY, 0, 1, nothing)],
    wrongSize,
  ),

  // 6.4: RST_STREAM.
  ...both('6.4/3', 'RST_STREAM on stream 0', 'open', [reset(0)], violation),
  ...both('6.4/6', 'RST_STREAM of 3 bytes', 'open', [frame(RST_STREAM, 0, 1, Buffer.alloc(3))], wrongSize),
  ...both('6.4/6', 'RST_STREAM of 5 bytes', 'open', [frame(RST_STREAM, 0, 1, Buffer.alloc(5))], wrongSize),

  // 6.5: SETTINGS.
  ...both(
    '6.5/4',
    'an acknowledgement with a payload',
    'open',
    [frame(SETTINGS, Flag.ACK, 0, Buffer.alloc(6))],
    wrongSize,
  ),
  ...both('6.5/5', 'SETTINGS on a stream', 'open', [frame(SETTINGS, 0, 1, nothing)], violation),
  ...both('6.5/5', 'an acknowledgement on a stream', 'open', [frame(SETTINGS, Flag.ACK, 1, nothing)], violation),
  ...both('6.5/6', 'SETTINGS of 5 bytes', 'open', [frame(SETTINGS, 0, 0, Buffer.alloc(5))], wrongSize),
  ...both('6.5/6', 'SETTINGS of 7 bytes', 'open', [frame(SETTINGS, 0, 0, Buffer.alloc(7))], wrongSize),
  ...both('6.5/2', 'all settings at their bounds', 'fresh', (role) => [settings(...bounds(role))], {
    answer: ['SETTINGS ACK'],
  }),
  ...both('6.5.2/3', 'ENABLE_PUSH 2', 'open', [settings([Setting.ENABLE_PUSH, 2])], violation),
  ...server('6.5.2/3', 'ENABLE_PUSH 1 from a client', 'open', [settings([Setting.ENABLE_PUSH, 1])], {
    answer: ['SETTINGS ACK'],
  }),
  ...both('6.5.2/3', 'ENABLE_PUSH 0', 'open', [settings([Setting.ENABLE_PUSH, 0])], { answer: ['SETTINGS ACK'] }),
  ...client('6.5.2/5', 'ENABLE_PUSH 1 from a server', 'open', [settings([Setting.ENABLE_PUSH, 1])], violation),
  ...both('6.5.2/6', 'INITIAL_WINDOW_SIZE 2^31', 'fresh', [settings([Setting.INITIAL_WINDOW_SIZE, 2 ** 31])], {
    goaway: FLOW_CONTROL_ERROR,
  }),
  ...both('6.5.2/8', 'MAX_FRAME_SIZE 16,383', 'open', [settings([Setting.MAX_FRAME_SIZE, 16_383])], violation),
  ...both('6.5.2/8', 'MAX_FRAME_SIZE 2^24', 'open', [settings([Setting.MAX_FRAME_SIZE, 2 ** 24])], violation),
  ...both('6.5.3/4', 'each SETTINGS', 'open', [settings(), settings(), settings()], {
    answer: ['SETTINGS ACK', 'SETTINGS ACK', 'SETTINGS ACK'],
  }),
  ...both(
    '6.5.3/4',
    'an acknowledgement, which is not acknowledged',
    'open',
    [frame(SETTINGS, Flag.ACK, 0, nothing)],
    ignored,
  ),

  // 6.6 and 8.4: PUSH_PROMISE.
  ...client(
    '6.5.2/2 6.6/3 8.4/2',
    'PUSH_PROMISE from a server',
    'open',
    [frame(PUSH_PROMISE, END_HEADERS, 1, uint32(2))],
    violation,
  ),
  ...client(
    '6.6/2 6.6/3',
    'PUSH_PROMISE on stream 0',
    'open',
    [frame(PUSH_PROMISE, END_HEADERS, 0, uint32(2))],
    violation,
  ),
  ...client(
    '6.6/3',
    'PUSH_PROMISE on a stream that we have reset',
    'reset by us',
    [frame(PUSH_PROMISE, END_HEADERS, 1, uint32(2))],
    violation,
  ),
  ...server('8.4/1', 'PUSH_PROMISE from a client', 'open', [frame(PUSH_PROMISE, END_HEADERS, 1, uint32(2))], violation),

  // 6.7: PING.
  ...both('6.7/2', 'PING', 'open', [ping()], { answer: ['PING ACK'] }),
  ...both('6.7/3', 'an acknowledgement of a PING', 'open', [ping('12345678', Flag.ACK)], ignored),
  ...both('6.7/4', 'PING on a stream', 'open', [frame(PING, 0, 1, Buffer.alloc(8))], violation),
  ...both('6.7/5', 'PING of 7 bytes', 'open', [frame(PING, 0, 0, Buffer.alloc(7))], wrongSize),
  ...both(
    '6.7/5',
    'an acknowledgement of a PING of 9 bytes',
    'open',
    [frame(PING, Flag.ACK, 0, Buffer.alloc(9))],
    wrongSize,
  ),

  // 6.8: GOAWAY.
  ...both('6.8/2', 'GOAWAY on a stream', 'open', [frame(GOAWAY, 0, 1, Buffer.alloc(8))], violation),
  ...both('4.2/2 4.2/3', 'GOAWAY of 7 bytes', 'open', [frame(GOAWAY, 0, 0, Buffer.alloc(7))], wrongSize),

  // 6.9: WINDOW_UPDATE.
  ...both('6.9/2', 'WINDOW_UPDATE of a stream by 0', 'open', [windowUpdate(1, 0)], malformed),
  ...both('6.9/2', 'WINDOW_UPDATE of the connection by 0', 'open', [windowUpdate(0, 0)], violation),
  ...both('6.9/5', 'WINDOW_UPDATE of 3 bytes', 'open', [frame(WINDOW_UPDATE, 0, 0, Buffer.alloc(3))], wrongSize),
  ...both(
    '6.9/5',
    'WINDOW_UPDATE of a stream of 5 bytes',
    'open',
    [frame(WINDOW_UPDATE, 0, 1, Buffer.alloc(5))],
    wrongSize,
  ),
  ...both('6.9.1/2', 'a stream window of 2^31-1', 'open', [windowUpdate(1, 2 ** 31 - 1 - 65_535)], ignored),
  ...both('6.9.1/3', 'a stream window of 2^31', 'open', [windowUpdate(1, 2 ** 31 - 65_535)], {
    reset: FLOW_CONTROL_ERROR,
  }),
  ...both('6.9.1/3', 'a connection window of 2^31', 'open', [windowUpdate(0, 2 ** 31 - 65_535)], {
    goaway: FLOW_CONTROL_ERROR,
  }),
  ...both(
    '6.9.2/3',
    'a stream window of 2^31 through SETTINGS',
    'open',
    [windowUpdate(1, 2 ** 31 - 1 - 65_535), settings([Setting.INITIAL_WINDOW_SIZE, 65_536])],
    { goaway: FLOW_CONTROL_ERROR },
  ),

  // 6.10: CONTINUATION.
  ...both('6.10/3', 'CONTINUATION on stream 0', 'fresh', [frame(CONTINUATION, END_HEADERS, 0, nothing)], violation),
  ...both(
    '6.10/3',
    'CONTINUATION on stream 0 within a header block',
    'fresh',
    (role) => [unfinished(role), frame(CONTINUATION, END_HEADERS, 0, nothing)],
    violation,
  ),
  ...both('6.10/4', 'CONTINUATION without HEADERS', 'open', [frame(CONTINUATION, END_HEADERS, 1, nothing)], violation),
  ...both(
    '6.10/4',
    'CONTINUATION after the end of the block',
    'fresh',
    (role) => [
      unfinished(role),
      frame(CONTINUATION, END_HEADERS, 1, nothing),
      frame(CONTINUATION, END_HEADERS, 1, nothing),
    ],
    violation,
  ),

  // 7: error codes.
  ...both('7/1', 'RST_STREAM with an unknown code', 'open', [reset(1, 0xdeadbeef)], ignored),

  // 8.1: messages.
  ...both(
    '8.1/2 8.3/3',
    'trailers with a pseudo-header',
    'open',
    [headers(1, [[':path', '/']], END_STREAM)],
    malformed,
  ),
  ...both(
    '8.1/2 8.3/3',
    'trailers with a :status',
    'open',
    [
      headers(
        1,
        [
          ['a', 'b'],
          [':status', '200'],
        ],
        END_STREAM,
      ),
    ],
    malformed,
  ),
  ...both('8.1/3', 'trailers without END_STREAM', 'open', [headers(1, [['a', 'b']])], malformed),
  ...client('8.1/3', 'a second final response', 'open', [headers(1, responseFields)], malformed),
  ...client('8.1.1/1', 'DATA before the response', 'fresh', [data(1, 'x')], malformed),
  ...client(
    '8.1.1/1',
    'an informational response that ends the stream',
    'fresh',
    [headers(1, [[':status', '103']], END_STREAM)],
    malformed,
  ),
  ...both(
    '8.1.1/1',
    'a body shorter than content-length',
    'fresh',
    (role) => [message(role, [['content-length', '5']]), data(1, 'abc', END_STREAM)],
    malformed,
  ),
  ...both(
    '8.1.1/1',
    'a body longer than content-length',
    'fresh',
    (role) => [message(role, [['content-length', '2']]), data(1, 'abc')],
    malformed,
  ),
  ...both(
    '8.1.1/1',
    'no body in spite of content-length',
    'fresh',
    (role) => [message(role, [['content-length', '5']], END_STREAM)],
    malformed,
  ),
  ...both(
    '8.1.1/1',
    'trailers before the body is complete',
    'fresh',
    (role) => [message(role, [['content-length', '5']]), headers(1, [['a', 'b']], END_STREAM)],
    malformed,
  ),
  ...both(
    '8.1.1/1',
    'two different content-lengths',
    'fresh',
    (role) => [
      message(role, [
        ['content-length', '1'],
        ['content-length', '2'],
      ]),
    ],
    malformed,
  ),
  ...both('8.1.1/1', 'a content-length that is no number', 'fresh', withField('content-length', '1x'), malformed),
  ...both(
    '8.1.1/1',
    'a body as long as content-length says, twice',
    'fresh',
    (role) => [
      message(role, [
        ['content-length', '3'],
        ['content-length', '3'],
      ]),
      data(1, 'abc', END_STREAM),
    ],
    ignored,
  ),
  ...client(
    '8.1.1/1',
    '304 with the content-length of what it does not send',
    'fresh',
    [
      headers(
        1,
        [
          [':status', '304'],
          ['content-length', '5'],
        ],
        END_STREAM,
      ),
    ],
    ignored,
  ),

  // 8.2: fields.
  ...forbiddenInNames.flatMap((code) => [
    ...both(
      '8.2.1/1',
      `${character(code)} in a field name`,
      'fresh',
      withField(`a${String.fromCharCode(code)}b`, 'c'),
      malformed,
    ),
  ]),
  ...both('8.2.1/1', 'an empty field name', 'fresh', withField('', 'c'), malformed),
  ...both('8.2.1/1', 'an upper-case field name in trailers', 'open', [headers(1, [['A', 'b']], END_STREAM)], malformed),
  ...both('8.2.1/2', 'a colon at the end of a field name', 'fresh', withField('a:', 'c'), malformed),
  ...['\0', '\n', '\r'].flatMap((bad) =>
    ['x', 'xa', 'ax'].flatMap((place) =>
      both(
        '8.2.1/3',
        `${character(bad.charCodeAt(0))} in a field value, as ${place}`,
        'fresh',
        withField('n', place.replace('x', bad)),
        malformed,
      ),
    ),
  ),
  ...both(
    '8.2.1/3',
    'a line feed in a value of trailers',
    'open',
    [headers(1, [['a', 'b\nc: d']], END_STREAM)],
    malformed,
  ),
  ...[' a', 'a ', '\ta', 'a\t', ' '].flatMap((value) =>
    both('8.2.1/4', `the value ${JSON.stringify(value)}`, 'fresh', withField('n', value), malformed),
  ),
  ...['connection', 'proxy-connection', 'keep-alive', 'transfer-encoding', 'upgrade'].flatMap((name) => [
    ...both('8.2.2/2', name, 'fresh', withField(name, 'trailers'), malformed),
    ...both('8.2.2/2', `${name} in trailers`, 'open', [headers(1, [[name, 'x']], END_STREAM)], malformed),
  ]),
  ...server('8.2.2/3', 'te: trailers', 'fresh', withField('te', 'trailers'), ignored),
  ...both('8.2.2/3', 'te: gzip', 'fresh', withField('te', 'gzip'), malformed),
  ...client('8.2.2/2', 'te in a response', 'fresh', withField('te', 'trailers'), malformed),
  ...both('8.2.2/2', 'te in trailers', 'open', [headers(1, [['te', 'trailers']], END_STREAM)], malformed),

  // 8.3: pseudo-headers.
  ...server(
    '8.3/2',
    'a response’s pseudo-header in a request',
    'fresh',
    [headers(1, [...requestFields, [':status', '200']])],
    malformed,
  ),
  ...requestFields.flatMap(([name, value]) =>
    client('8.3/2', `${name} in a response`, 'fresh', [headers(1, [...responseFields, [name, value]])], malformed),
  ),
  ...both(
    '8.3/4',
    'an unknown pseudo-header',
    'fresh',
    (role) => [headers(1, [[':protocol', 'x'], ...messageFields(role)])],
    malformed,
  ),
  ...both(
    '8.3/5',
    'a pseudo-header after a field',
    'fresh',
    (role) => [headers(1, [['a', 'b'], ...messageFields(role)])],
    malformed,
  ),
  ...requestFields.flatMap(([name, value]) =>
    server('8.3/6', `${name} twice`, 'fresh', [headers(1, [[name, value], ...requestFields])], malformed),
  ),
  ...client('8.3/6', ':status twice', 'fresh', [headers(1, [...responseFields, ...responseFields])], malformed),
  ...[':method', ':scheme', ':path'].flatMap((name) => [
    ...server('8.3.1/6', `no ${name}`, 'fresh', [headers(1, without(name))], malformed),
    ...server('8.3.1/6', `an empty ${name}`, 'fresh', [headers(1, replaced(name, ''))], malformed),
  ]),
  ...server('8.3.1/6', 'a :method that is no token', 'fresh', [headers(1, replaced(':method', 'GET /'))], malformed),
  ...server('8.3.1/6', 'a :scheme that is none', 'fresh', [headers(1, replaced(':scheme', '1http'))], malformed),
  ...server(
    '8.3.1/5',
    'OPTIONS *',
    'fresh',
    [
      headers(1, [
        [':method', 'OPTIONS'],
        [':scheme', 'http'],
        [':path', '*'],
      ]),
    ],
    ignored,
  ),
  ...client('8.3.2/1', 'no :status', 'fresh', [headers(1, [['a', 'b']])], malformed),
  ...['', '20', '2000', 'ok', '099', '-20', '1e2'].flatMap((status) =>
    client('8.3.2/1', `the :status "${status}"`, 'fresh', [headers(1, [[':status', status]])], malformed),
  ),

  // 8.5 and 8.6: CONNECT, and features that HTTP/2 does not have.
  ...server(
    '8.5/1',
    'CONNECT',
    'fresh',
    [
      headers(1, [
        [':method', 'CONNECT'],
        [':authority', 'example.com:443'],
      ]),
    ],
    ignored,
  ),
  ...server(
    '8.5/1',
    'CONNECT with a :path',
    'fresh',
    [
      headers(1, [
        [':method', 'CONNECT'],
        [':authority', 'a:1'],
        [':path', '/'],
      ]),
    ],
    malformed,
  ),
  ...server(
    '8.5/1',
    'CONNECT with a :scheme',
    'fresh',
    [
      headers(1, [
        [':method', 'CONNECT'],
        [':authority', 'a:1'],
        [':scheme', 'http'],
      ]),
    ],
    malformed,
  ),
  ...server('8.5/1', 'CONNECT without an :authority', 'fresh', [headers(1, [[':method', 'CONNECT']])], malformed),
  ...client('8.6/1', '101', 'fresh', [headers(1, [[':status', '101']])], malformed),
];

function bounds(role: Role): [number, number][] {
  return [
    [Setting.HEADER_TABLE_SIZE, 2 ** 32 - 1],
    [Setting.ENABLE_PUSH, role === 'server' ? 1 : 0],
    [Setting.MAX_CONCURRENT_STREAMS, 2 ** 32 - 1],
    [Setting.INITIAL_WINDOW_SIZE, 2 ** 31 - 1],
    [Setting.MAX_FRAME_SIZE, 2 ** 24 - 1],
    [Setting.MAX_HEADER_LIST_SIZE, 2 ** 32 - 1],
  ];
}
