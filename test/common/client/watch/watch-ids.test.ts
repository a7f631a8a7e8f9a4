import test from 'ava';
import { consumeStream } from '../../../../common/client/service-stream.ts';
import { watchWithIds } from '../../../../common/client/watch/watch-ids.ts';
import {
  ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../../common/wire/api/generated/messages.ts';

/** A stream with three create requests, whose server answers as the test says. */
function opened() {
  const requests: string[] = [];
  const responses: WatchResponse[] = [];
  let answer: (response: WatchResponse) => unknown = () => {};
  const server: Parameters<typeof watchWithIds>[0] = {
    watch: (_, out) => {
      answer = (response) => out.send(response);
      const message = ({ cancelRequest, createRequest }: WatchRequest): void => {
        if (createRequest !== undefined) requests.push(`create ${createRequest.watchId}`);
        else requests.push(cancelRequest === undefined ? 'progress' : `cancel ${cancelRequest.watchId}`);
      };
      return { message, end: () => {}, cancel: () => {} };
    },
  };
  const stream = consumeStream<WatchRequest, WatchResponse>(
    (call, out) => watchWithIds(server, call, out),
    {},
    { message: (response) => responses.push(response), end: () => {} },
  );
  const send = (request: Partial<WatchRequest>): void => stream.send(WatchRequest.create(request));
  for (const watchId of [1, 2, 3]) send({ createRequest: WatchCreateRequest.create({ watchId }) });
  const header = ResponseHeader.create({ clusterId: 7n, revision: 5 });
  const respond = (response: Partial<WatchResponse>): void =>
    void answer(WatchResponse.create({ header, ...response }));
  return { requests, responses, send, respond, ids: () => responses.map(({ watchId }) => watchId) };
}

test('a server that takes the first id gets all other requests at once', (t) => {
  const { requests, send, respond } = opened();
  send({ progressRequest: {} });
  t.deepEqual(requests, ['create 1']);
  respond({ created: true, watchId: 1 });
  t.deepEqual(requests, ['create 1', 'create 2', 'create 3', 'progress']);
});

test('a server that counts by itself gets one create request at a time, and its ids are translated', (t) => {
  const { ids, requests, send, respond } = opened();
  send({ progressRequest: {} });
  send({ cancelRequest: { watchId: 3 } });
  respond({ created: true, watchId: 0 });
  t.deepEqual(requests, ['create 1', 'create 2']);
  respond({ created: true, canceled: true, watchId: -1 });
  respond({ watchId: 0 });
  respond({ created: true, watchId: 1 });
  respond({ watchId: 1 });
  t.deepEqual(ids(), [1, -1, 1, 3, 3]);
  t.deepEqual(requests, ['create 1', 'create 2', 'create 3', 'cancel 1']);
});

test('a watch that the cluster has ended is cancelled at such a server, and reported once', (t) => {
  const { ids, requests, respond } = opened();
  for (const watchId of [0, 1, 2]) respond({ created: true, watchId });
  respond({ canceled: true, compactRevision: 4, watchId: 1 });
  t.is(requests.at(-1), 'cancel 1');
  respond({ canceled: true, watchId: 1 });
  t.deepEqual(ids(), [1, 2, 3, 2]);
});

test('a revision that such a server has made up is not passed on', (t) => {
  const { respond, responses } = opened();
  respond({ created: true, watchId: 0, header: ResponseHeader.create({ revision: 9 }) });
  t.is(responses[0]?.header?.revision, 0);
});
