import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { answerRenewals, RenewalBatches } from '../../../server/replica/renewal-batches.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function follower() {
  const clock = new SimulatedClock();
  const leader = { knowsBatches: true, messages: [] as string[] };
  const renew = async (lease: bigint) =>
    lease === 3n ? Promise.reject(apiError('notLeader')) : lease === 2n ? null : 15;
  const batches = new RenewalBatches(
    {
      question(_member, _name, body) {
        leader.messages.push('batch');
        return leader.knowsBatches ? answerRenewals(body, renew) : new Promise(() => {});
      },
      renew(_member, lease) {
        leader.messages.push('single');
        return renew(lease);
      },
    },
    clock,
  );
  /** The outcomes of three renewals, and the messages that they took. */
  const round = async (term: number) => {
    const all = [1n, 2n, 3n].map((lease) => batches.renew(9n, term, lease).catch((error) => error.message));
    return [await clock.outcome(Promise.all(all)), leader.messages.splice(0).join()];
  };
  return { leader, round };
}

const outcomes = [15, null, 'etcdserver: not leader'];

test('the renewals of a turn share a message, and each has its own outcome', async (t) => {
  const { round } = follower();
  t.deepEqual(await round(1), [outcomes, 'batch,single,single,single']);
  t.deepEqual(await round(1), [outcomes, 'batch']);
});

test('no renewal waits for a leader of 0.3.0, also if that follows a newer one', async (t) => {
  const { leader, round } = follower();
  await round(1);
  leader.knowsBatches = false;
  t.deepEqual(await round(2), [outcomes, 'batch,single,single,single']);
  t.deepEqual(await round(2), [outcomes, 'single,single,single']);
});
