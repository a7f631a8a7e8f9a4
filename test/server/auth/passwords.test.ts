import test from 'ava';
import { PasswordQueue, type Waiter } from '../../../server/auth/password-queue.ts';
import { type Hasher, Passwords, passwordChecksMax } from '../../../server/auth/passwords.ts';
import { testPasswords } from '../../harness/test-passwords.ts';

const waiter = (...path: [string, ...string[], string]): Waiter => ({ path, cancelled: false });
const attempt = { user: 'anna', decoy: undefined, waiter: waiter('a', 'anna') };

test('hashes of etcd match, also those of cut passwords and of passwords with a null byte', async (t) => {
  // Made by etcd 3.4.23.
  const digits = '7'.padStart(100, '0');
  const long = '$2a$04$VKCmm7mBgan1IEXohu1nJ.EkNJwZ0/iRZr1VsaVhLDeM.AXFFm7fm';
  const withNull = '$2a$04$K8uewsL.EEVL1Hmw/R6TkuX4/EWxicI0o6DDXzCbjZTW5SxjegS1G';
  const isRight = (password: string, hashed: string): Promise<boolean> =>
    testPasswords.matches({ ...attempt, password, hashed });
  t.true(await isRight(digits, long));
  t.true(await isRight(digits.slice(0, 72), long));
  t.false(await isRight(digits.slice(0, 71), long));
  t.true(await isRight('a\0b', withNull));
  t.false(await isRight('a\0c', withNull));
  t.false(await isRight('a', withNull));
});

test('a password above 72 bytes cannot be set, and a huge one is wrong without any work', async (t) => {
  await t.throwsAsync(testPasswords.hash('ä'.repeat(37), attempt.waiter), { message: /at most 72 bytes/ });
  const hashed = await testPasswords.hash('x', attempt.waiter);
  t.true(await testPasswords.matches({ ...attempt, password: 'x', hashed }));
  const idle = new Passwords(queueing().hasher, 4);
  t.false(await idle.matches({ ...attempt, password: 'x'.repeat(1_000_000), hashed }));
});

/** Compares only when told to; records what it has compared. */
function queueing(): { hasher: Hasher; compared: string[]; step: () => Promise<void> } {
  const compared: string[] = [];
  let release: (() => void) | undefined;
  return {
    compared,
    hasher: {
      hash: async (password) => `hash of ${password}`,
      matches: (password, hashed) =>
        new Promise((resolve) => {
          compared.push(`${password} with ${hashed}`);
          release = () => resolve(false);
        }),
      close: async () => {},
    },
    step: async () => {
      release?.();
      await new Promise(setImmediate);
    },
  };
}

test('a client that tries many passwords delays another one by a single comparison', async (t) => {
  const { hasher, compared, step } = queueing();
  const passwords = new Passwords(hasher, 4);
  const tries = Array.from({ length: passwordChecksMax + 1 }, (_, i) =>
    passwords.matches({ ...attempt, password: `guess ${i}`, hashed: 'h' }).catch((error: Error) => error.message),
  );
  void passwords.matches({ ...attempt, password: 'right', hashed: 'h', waiter: waiter('b', 'anna') });
  await step();
  await step();
  await step();
  t.deepEqual(compared.slice(0, 3), ['guess 0 with h', 'guess 1 with h', 'right with h']);
  // What one client may have waiting is limited.
  t.is(await tries.at(-1), 'etcdserver: too many requests');
});

test('a password that many clients send at the same time is compared once', async (t) => {
  const { hasher, compared } = queueing();
  const passwords = new Passwords({ ...hasher, matches: async (password) => compared.push(password) > 0 }, 4);
  const attempts = ['a', 'b', 'c'].map((client) =>
    passwords.matches({ ...attempt, password: 'x', hashed: 'h', waiter: waiter(client, 'anna') }),
  );
  t.deepEqual(await Promise.all(attempts), [true, true, true]);
  t.deepEqual(compared, ['x']);
});

test('the copies of a program need one turn, also while another client guesses', async (t) => {
  const { hasher, compared, step } = queueing();
  const passwords = new Passwords(hasher, 4);
  for (let i = 0; i < 100; i++)
    void passwords.matches({ ...attempt, password: `guess ${i}`, hashed: 'h', waiter: waiter('b', 'anna') });
  const copies = Array.from({ length: 1_000 }, () => passwords.matches({ ...attempt, password: 'x', hashed: 'h' }));
  t.is(passwords.limit.largestHolder(), 'a');
  while (!compared.includes('x with h')) await step();
  await step();
  t.is((await Promise.all(copies)).length, 1_000);
  t.true(compared.length < 5);
});

test('an unknown user costs the same comparison as another user', async (t) => {
  const { hasher, compared, step } = queueing();
  const passwords = new Passwords(hasher, 4);
  const answer = passwords.matches({ ...attempt, password: 'x', hashed: undefined, decoy: "root's hash" });
  await step();
  await step();
  t.false(await answer);
  t.deepEqual(compared, ["x with root's hash"]);
});

test('clients of one proxy take turns, and a guesser behind it is refused before the others', async (t) => {
  const { hasher, compared, step } = queueing();
  const passwords = new Passwords(hasher, 4);
  const login = (password: string, ...path: [string, ...string[], string]): Promise<unknown> =>
    passwords
      .matches({ user: 'anna', decoy: undefined, hashed: 'h', password, waiter: waiter(...path) })
      .catch((error: Error) => error.message);
  const guesses = Array.from({ length: passwordChecksMax + 1 }, (_, i) =>
    login(`guess ${i}`, 'proxy', 'guesser', 'anna'),
  );
  const others = Array.from({ length: 3 }, (_, i) => login(`client ${i}`, 'proxy', `client ${i}`, 'anna'));
  void login('direct', 'direct', 'anna');
  for (let i = 0; i < 7; i++) await step();
  t.deepEqual(compared.slice(0, 6), [
    'guess 0 with h',
    'guess 1 with h',
    'direct with h',
    'client 0 with h',
    'client 1 with h',
    'client 2 with h',
  ]);
  t.deepEqual(await Promise.all(others), [false, false, false]);
  t.is(await guesses.at(-1), 'etcdserver: too many requests');
});

test('the jobs of callers that have gone are left out', async (t) => {
  const queue = new PasswordQueue();
  let isGone = false;
  const done: number[] = [];
  const gone = {
    path: ['a', 'anna'] as const,
    get cancelled() {
      return isGone;
    },
  };
  const first = queue.run(waiter('b', 'anna'), async () => done.push(1));
  const second = queue.run(gone, async () => done.push(2));
  isGone = true;
  await first;
  await t.throwsAsync(second);
  t.deepEqual(done, [1]);
});

test('a password that was wrong is refused again without work, until the user has a new one', async (t) => {
  const compared: string[] = [];
  const hasher: Hasher = {
    hash: async () => 'decoy',
    matches: async (password, hashed) => {
      compared.push(`${password} with ${hashed}`);
      return password === hashed;
    },
    close: async () => {},
  };
  const passwords = new Passwords(hasher, 4);
  for (let i = 0; i < 3; i++) t.false(await passwords.matches({ ...attempt, password: 'new', hashed: 'old' }));
  t.true(await passwords.matches({ ...attempt, password: 'new', hashed: 'new' }));
  t.deepEqual(compared, ['new with old', 'new with new']);
  // Each unknown name costs the work that a known one would, also for a password tried before.
  for (const user of ['x', 'y', 'x']) {
    t.false(await passwords.matches({ ...attempt, user, password: 'new', hashed: undefined, decoy: 'old' }));
  }
  t.is(compared.length, 4);
  // Nor does an unknown user get in with the password of the decoy's owner.
  t.false(await passwords.matches({ ...attempt, user: 'x', password: 'old', hashed: undefined, decoy: 'old' }));
  t.false(await passwords.matches({ ...attempt, user: 'x', password: 'old', hashed: undefined, decoy: 'old' }));
});
