import { readFile, writeFile } from 'node:fs/promises';
import test from 'ava';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { ClusterFile, parseCluster } from '../../../server/proxy-mode/cluster-file.ts';
import { eventually } from '../../harness/eventually.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { refusal } from '../bootstrap/world.ts';

const known = {
  peerUrls: ['http://10.0.0.1:2380'],
  clientUrls: ['http://10.0.0.1:2379'],
  clusterId: 0xef37ad9dc622a7c4n,
  settings: ['http://10.0.0.9:2380'],
};

test('a proxy remembers its cluster in the place and format of etcd', async (t) => {
  const dataDir = temporaryDirectory(t);
  const log = new RecordingLogger();
  const file = await ClusterFile.open(dataDir, { clock: realClock, random: seededRandom(1), log });
  t.is(file.last, undefined);
  t.is(file.path, `${dataDir}/proxy/cluster`);
  file.save({ ...known, clientUrls: [] });
  file.save(known);
  await eventually('the file is written', async () => {
    const text = await readFile(file.path, 'utf8').catch(() => '{}');
    return (JSON.parse(text) as { ClientURLs?: string[] }).ClientURLs?.length === 1;
  });
  t.deepEqual((JSON.parse(await readFile(file.path, 'utf8')) as { PeerURLs: unknown }).PeerURLs, known.peerUrls);
  t.deepEqual((await ClusterFile.open(dataDir, { clock: realClock, random: seededRandom(1), log })).last, known);
  t.deepEqual(log.texts, []);
});

test('the file of an etcd proxy is read', (t) => {
  t.deepEqual(parseCluster('{"PeerURLs":["http://10.0.0.1:2380","https://10.0.0.2:2380"]}'), {
    peerUrls: ['http://10.0.0.1:2380', 'https://10.0.0.2:2380'],
    clientUrls: [],
    clusterId: undefined,
    settings: undefined,
  });
});

test('a damaged file is reported and ignored', async (t) => {
  const dataDir = temporaryDirectory(t);
  const { path } = await ClusterFile.open(dataDir, {
    clock: realClock,
    random: seededRandom(1),
    log: new RecordingLogger(),
  });
  for (const text of ['', '{', 'null', '[]', '{"PeerURLs":7}', '{"PeerURLs":["no url"]}', '{"PeerURLs":[{}]}']) {
    await writeFile(path, text);
    const log = new RecordingLogger();
    t.is((await ClusterFile.open(dataDir, { clock: realClock, random: seededRandom(1), log })).last, undefined, text);
    t.is(log.of('warn', 'cannot read the saved URLs of the members; ignoring them').length, 1, text);
  }
});

test('a data directory that cannot be written is refused with one line', async (t) => {
  const file = `${temporaryDirectory(t)}/file`;
  await writeFile(file, '');
  t.regex(
    await refusal(() =>
      ClusterFile.open(file, { clock: realClock, random: seededRandom(1), log: new RecordingLogger() }),
    ),
    /^StartError: the directory .*\/file\/proxy cannot be written: [^\n]*$/,
  );
});
