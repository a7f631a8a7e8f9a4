// `lease keep-alive`: renews a lease until it is gone and prints each response; `--once` renews it
// once.

import { consumeStream, type StreamHandle } from '../../common/client/service-stream.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from '../../common/wire/api/generated/messages.ts';
import { renewLease } from '../etcd/lease-renewal.ts';
import { badArgs, exitCodes, orExit } from '../exit-error.ts';
import { hex16 } from '../format/go-number.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';
import { leaseIdOf } from './lease.ts';

export const leaseKeepAlive = defineVerb({
  name: 'lease keep-alive',
  usage: '[flags] ID',
  summary: 'keeps a lease alive',
  options: { once: flag('renew once and exit') },
  async run({ args, values, session }) {
    if (args.length !== 1) throw badArgs('lease keep-alive command needs lease ID as argument');
    const id = leaseIdOf(args[0]!);
    if (values.once) {
      session.printer.leaseKeepAlive(await orExit(renewOnce(session, id), exitCodes.badConnection));
      return 0;
    }
    await renewUntilGone(session, id);
    if (session.printer.format === 'simple') session.out.write(`lease ${hex16(id)} expired or revoked.\n`);
    return 0;
  },
});

function renewOnce(session: Session, id: bigint): Promise<LeaseKeepAliveResponse> {
  return new Promise((resolve, reject) => {
    const handle: StreamHandle<LeaseKeepAliveRequest> = consumeStream(
      (call, out) => session.client.leaseKeepAlive(call, out),
      { timeoutMs: session.global.commandTimeout },
      {
        message(response: LeaseKeepAliveResponse) {
          if (response.ttl > 0) resolve(response);
          else reject(apiError('leaseNotFound'));
          handle.endSending();
        },
        end: (error) => reject(error ?? new Error('the server ended the stream without a response')),
      },
    );
    handle.send(LeaseKeepAliveRequest.create({ id }));
  });
}

function renewUntilGone(session: Session, id: bigint): Promise<void> {
  return new Promise((resolve) => {
    renewLease(
      session,
      { id },
      { renewed: (response) => session.printer.leaseKeepAlive(response), gone: () => resolve() },
    );
  });
}
