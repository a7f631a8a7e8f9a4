// What each gRPC library must do with our resources. A test file declares these cases for its languages.

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { deadlineMs, eventually } from '../../harness/eventually.ts';
import { testUnless } from '../../harness/tools.ts';
import { missingGrpcClient } from './grpc-clients.ts';
import type { GrpcLanguage } from './programs.ts';
import { reaches, startXdsSite } from './xds-site.ts';

/** What a call fails with if the list of endpoints is empty. For a resource that never comes, the message is another. */
const emptyList: Record<GrpcLanguage, RegExp> = {
  go: /no targets to pick from/,
  java: /No usable endpoint/,
  node: /empty priority list/,
  python: /contains no localities/,
};

export function declareLibraryCases(language: GrpcLanguage): void {
  const test = testUnless(missingGrpcClient(language)).serial;

  test(`${language} loses no call in ten blue-green switches, a restart of the host and an outage of the core`, async (t) => {
    const site = await startXdsSite(t);
    const colors = {
      blue: await site.serve('web', 'blue', { tags: ['blue'] }),
      green: await site.serve('web', 'green', { tags: ['green'] }),
    };
    const client = await site.dial(language, 'web');
    await reaches(client, ['blue', 'green']);
    const load = client.load({ delayMs: 20 });
    const goesOnAt = async (color: 'blue' | 'green'): Promise<void> => {
      const before = colors[color].finished;
      await eventually(`calls at ${color}`, () => colors[color].finished > before + 20);
    };
    const switchTo = async (color: 'blue' | 'green'): Promise<void> => {
      await site.must(`service split web ${color}=100 ${color === 'blue' ? 'green' : 'blue'}=0`);
      await goesOnAt(color);
    };

    for (let round = 0; round < 10; round++) await switchTo(round % 2 === 0 ? 'blue' : 'green');
    await site.host.end('SIGTERM');
    await goesOnAt('green');
    await site.startHost();
    await switchTo('blue');
    await site.core.end('SIGKILL');
    await goesOnAt('blue');
    // The host saves a change a moment after it has applied it.
    await eventually('the copy on disk has the split', () => {
      const [header] = gunzipSync(readFileSync(`${site.directory}/host/registry.gz`))
        .toString()
        .split('\n');
      return JSON.parse(header!).routing.join().includes('"blue","percent":100');
    });
    await site.host.end('SIGKILL');
    await site.startHost();
    await goesOnAt('blue');
    await reaches(await site.dial(language, 'web'), ['blue']);
    await site.startCore();
    await switchTo('green');

    t.deepEqual((await load.stop()).errors, []);
    await reaches(client, ['green']);
  });

  test(`${language} takes tags, aliases, ports, priorities, host names and equal addresses`, async (t) => {
    const site = await startXdsSite(t);
    const early = await site.dial(language, 'shop');
    // The delay extends the deadline, because a JVM loads its classes during the first call.
    const [failure] = (await early.call(1, { delayMs: deadlineMs })).errors;
    t.is(failure?.code, 14);
    t.regex(failure!.message, emptyList[language], 'a missing service is an empty list, for which no call waits');
    const spare = await site.serve('web', 'spare', { priority: 5, tags: ['v1.2'] });
    const first = await site.serve('web', 'first', { address: 'localhost' });
    const ports = [
      { name: 'main', port: first.port, isDefault: true },
      { name: 'admin', port: spare.port },
    ];
    await site.put('web', 'twin', { port: first.port, ports });
    await site.put('web', 'portless', {});
    await site.must('service alias set shop web');

    await reaches(early, ['first']);
    await reaches(await site.dial(language, 'v1.2.web'), ['spare']);
    await reaches(await site.dial(language, 'web.admin.port'), ['spare']);
    await reaches(await site.dial(language, 'v1.2.web:50051'), ['spare']);
    await first.stop();
    await reaches(early, ['spare']);
    t.notRegex((await site.run('doctor')).stdout, /the client /);
  });

  test(`${language} obeys a tag header and sticks by a header, and ignores least`, async (t) => {
    const site = await startXdsSite(t);
    for (const id of ['a', 'b']) await site.serve('web', id);
    await site.serve('web', 'canary', { tags: ['canary', 'traefik.http.routers.web.rule=Host(`a`)'] });
    await site.must('service split web canary=0');
    await site.must('service rules set web --tag-header X-Version --balance least');
    const client = await site.dial(language, 'web');

    await reaches(client, ['a', 'b']);
    await reaches(client, ['canary'], ['x-version', 'Canary']);
    await reaches(client, ['a', 'b'], ['x-version', 'unknown']);
    await site.must('service rules set web --balance header:X-User');
    const instancesOf = async (user: string) =>
      Object.keys((await client.call(20, { header: ['x-user', user] })).instances);
    await eventually('a user sticks', async () => (await instancesOf('alice')).length === 1);
    const users = await Promise.all(Array.from({ length: 30 }, (_, at) => instancesOf(`user-${at}`)));
    t.deepEqual([...new Set(users.flat())].sort(), ['a', 'b']);
    const { stdout } = await eventually('the report of use', async () => {
      const explained = await site.must('service rules set web --slow-start 1m').then(() => site.must('explain web'));
      return explained.stdout.includes('do not reach') && explained;
    });
    t.regex(stdout, /these rules do not reach xDS clients on host-a: slow-start\n/);
  });

  if (language !== 'java') {
    test(`${language} avoids an instance at which every call fails`, async (t) => {
      const site = await startXdsSite(t);
      const [, , broken] = [await site.serve('web', 'a'), await site.serve('web', 'b'), await site.serve('web', 'c')];
      const client = await site.dial(language, 'web');
      await reaches(client, ['a', 'b', 'c']);

      broken.status = 13;

      await t.notThrowsAsync(reaches(client, ['a', 'b']));
    });
  }

  test(`a drain waits for the open call of ${language}, and reports show the client`, async (t) => {
    const site = await startXdsSite(t);
    const old = await site.serve('web', 'old');
    const client = await site.dial(language, 'web', '--name billing');
    await reaches(client, ['old']);
    const slow = client.slowCall({ delayMs: 6_000 });
    await eventually('the call is open', () => old.open === 1);
    await site.serve('web', 'new');
    const load = client.load();

    const drain = await site.must('service drain web old');
    await old.stop();

    t.deepEqual(await slow.report(), { instances: { old: 1 }, errors: [] });
    t.regex(drain.stderr, /waiting for 1 request at web\/old from billing \(gRPC .* through host on host-a/);
    t.notRegex(drain.stderr, /cannot vouch/);
    await eventually('the caller', async () => /host-a .* xds /.test((await site.run('service callers web')).stdout));
    const traffic = JSON.parse((await site.must('service traffic web --duration 3s -w json')).stdout);
    t.true(traffic.instances.find(({ id }: { id: string }) => id === 'new').requests > 0);
    t.deepEqual((await load.stop()).errors, []);
  });
}
