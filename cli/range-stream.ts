// Reads a range with RangeStream (etcd 3.7) and merges its parts as protobuf merges messages: lists
// are appended; for other fields, the last value that is not zero counts.

import { consumeStream, type StreamHandle } from '../common/client/service-stream.ts';
import { RangeRequest, RangeResponse, type RangeStreamResponse } from '../common/wire/api/generated/messages.ts';
import type { Session } from './session.ts';

export function rangeByStream({ client, global }: Session, request: RangeRequest): Promise<RangeResponse> {
  return new Promise((resolve, reject) => {
    const whole = RangeResponse.create();
    const handle: StreamHandle<RangeRequest> = consumeStream(
      (call, out) => client.rangeStream(call, out),
      { timeoutMs: global.commandTimeout, peer: 'cli' },
      {
        message({ rangeResponse: part }: RangeStreamResponse) {
          if (part === undefined) return;
          whole.header = part.header ?? whole.header;
          for (const kv of part.kvs) whole.kvs.push(kv);
          whole.more ||= part.more;
          whole.count = part.count === 0 ? whole.count : part.count;
        },
        end(error) {
          if (error === undefined) resolve(whole);
          else reject(error);
        },
      },
    );
    handle.send(RangeRequest.create(request));
    handle.endSending();
  });
}
