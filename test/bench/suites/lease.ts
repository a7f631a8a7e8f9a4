// Keepalives on streams for ten thousand leases, as sent by many agents: measures how many per
// second are answered, each with the lease's id and its full TTL.

import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import { callTimeoutMs, each, openClient } from '../filling.ts';
import { FrameClient } from '../frame-client.ts';
import { timed } from '../stopwatch.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const leases = 10_000;
const ttlSeconds = 3_600;
const streams = 10;
const inFlightPerStream = 100;
const grantsInFlight = 200;
const answeredWithinMs = 240_000;
const counts = { keepalives: 300_000 };
const quickCounts: typeof counts = { keepalives: 20_000 };

export const lease: Suite = {
  name: 'lease',
  title: `${leases} leases, one member`,
  ceiling: true,
  limitMs: 600_000,
  async run(run: Run): Promise<void> {
    const { product, quick, cleanup } = run;
    const target = await Target.start(product, 1, cleanup);
    const { address } = target.first;
    const client = openClient(address, cleanup);
    const granting = performance.now();
    await each(0, leases, grantsInFlight, async (number) => {
      const request = LeaseGrantRequest.create({ id: BigInt(number + 1), ttl: ttlSeconds });
      await client.unary(methods.leaseGrant, request, { timeoutMs: callTimeoutMs });
    });
    const granted = performance.now();
    run.record(`grants, ${grantsInFlight} in flight`, units.perSecond, (leases / (granted - granting)) * 1000);
    const { keepalives } = quick ? quickCounts : counts;
    await keepAlive(run, address, leases);
    const { tookMs, generatorBusyPercent } = await timed(() => keepAlive(run, address, keepalives));
    const title = `keepalives, ${streams} streams, ${streams * inFlightPerStream} in flight`;
    run.record(title, units.perSecond, (keepalives / tookMs) * 1000);
    run.record(`${title}: generator busy`, units.generatorPercent, generatorBusyPercent);
  },
};

/** Each stream, on its own connection, renews its share of the leases again and again. */
async function keepAlive({ cleanup }: Run, address: string, total: number): Promise<void> {
  const running = Array.from({ length: streams }, (_, stream) => stream).map(
    (stream) =>
      new Promise<void>((resolve, reject) => {
        const client = new FrameClient(address, reject);
        const late = setTimeout(() => reject(new Error('keepalives are not answered')), answeredWithinMs);
        const stop = (): void => {
          clearTimeout(late);
          client.close();
        };
        cleanup.teardown(stop);
        renewShare(client, stream, total / streams, (error) => {
          stop();
          if (error === undefined) resolve();
          else reject(error);
        });
      }),
  );
  await Promise.all(running);
}

function renewShare(client: FrameClient, stream: number, total: number, done: (error?: Error) => void): void {
  const share = leases / streams;
  const requests = Array.from({ length: share }, (_, i) =>
    encode(LeaseKeepAliveRequest, LeaseKeepAliveRequest.create({ id: BigInt(stream * share + i + 1) })),
  );
  let [sent, answered] = [0, 0];
  const id = client.open(methods.leaseKeepAlive.path, (source, start, end) => {
    const { id: leaseId, ttl } = LeaseKeepAliveResponse.read(source, start, end);
    // Responses come in the order of the requests.
    const expected = BigInt(stream * share + (answered % share) + 1);
    if (leaseId !== expected || ttl !== ttlSeconds)
      done(new Error(`lease ${leaseId} was renewed for ${ttl} s instead of ${expected} for ${ttlSeconds} s`));
    else if (++answered === total) done();
    else if (sent < total) send();
  });
  const send = (): void => client.send(id, requests[sent++ % share]!);
  while (sent < Math.min(inFlightPerStream, total)) send();
}
