import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { answerRenewals, RenewalBatches } from '../../../server/replica/renewal-batches.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test('the renewals of a turn share a message, and each has its own outcome', async (t) => {
  const clock = new SimulatedClock();
  let messages = 0;
  const renew = async (lease: bigint) =>
    lease === 3n ? Promise.reject(apiError('notLeader')) : lease === 2n ? null : 15;
  const question = (_member, _name, body) => {
    messages++;
    return answerRenewals(body, renew);
  };
  const batches = new RenewalBatches({ question }, clock);
  const all = [1n, 2n, 3n].map((lease) => batches.renew(9n, lease).catch((error) => error.message));
  t.deepEqual(await clock.outcome(Promise.all(all)), [15, null, 'etcdserver: not leader']);
  t.is(messages, 1);
});
