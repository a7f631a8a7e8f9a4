import test from 'ava';
import { ConnectionTurns, isOneCall } from '../../../../common/wire/http2/connection-turns.ts';
import { encodeFrame, Flag, FrameType } from '../../../../common/wire/http2/frame.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

class BusyClock extends SimulatedClock {
  busyMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.busyMs;
  }
}

test('thousands of small chunks are spread over short turns, and renewals wait for none of them', async (t) => {
  const clock = new BusyClock();
  const turns = new ConnectionTurns(clock);
  let done = 0;
  for (let chunk = 0; chunk < 5_000; chunk++) {
    turns.forChunk(200).run(() => {
      clock.busyMs += 0.5;
      done++;
    });
  }
  t.true(clock.busyMs <= 11, `the first turn took ${clock.busyMs} ms`);
  t.true(turns.forChunk(24).hasRoom());
  t.true(turns.forChunk(4_000).hasRoom(), 'large chunks have turns of their own');
  await clock.settle();
  t.is(done, 5_000);
});

test('the put of an instance does not wait for the watches that a fleet resumes', (t) => {
  const turns = new ConnectionTurns(new BusyClock());
  const head = (stream) => encodeFrame(FrameType.HEADERS, Flag.END_HEADERS, stream, Buffer.alloc(12));
  const data = (stream, bytes, flags = 0) => encodeFrame(FrameType.DATA, flags, stream, Buffer.alloc(bytes));
  const call = (stream, bytes) => [head(stream), data(stream, bytes, Flag.END_STREAM)];
  const turnsOf = (...frames) => turns.forChunk(Buffer.concat(frames).length, isOneCall(Buffer.concat(frames)));
  const hasRoom = (...frames) => turnsOf(...frames).hasRoom();
  turnsOf(head(1), data(1, 900)).runLater(() => {});
  t.true(hasRoom(...call(3, 520)));
  t.true(hasRoom(head(3), data(3, 2_000), data(3, 0, Flag.END_STREAM)));
  t.false(hasRoom(data(1, 1_500)));
  t.false(hasRoom(...call(3, 300), ...call(5, 300)));
  t.false(hasRoom(...call(3, 5_000)));
  t.false(hasRoom(Buffer.concat(call(3, 900)).subarray(0, 800)));
});
