// Server reflection as tools use it: grpc-js requests the descriptors, protobufjs reads them, and
// the client created from them makes a call.

import { credentials, loadPackageDefinition, makeClientConstructor, status } from '@grpc/grpc-js';
import { fromJSON, loadFileDescriptorSetFromBuffer } from '@grpc/proto-loader';
import test, { type ExecutionContext } from 'ava';
import { healthMethods } from '../../../../common/port/operations/grpc-health.ts';
import { methods } from '../../../../common/wire/api/generated/service.ts';
import { startServer } from '../gateway/gateway-server.ts';

/** The messages as protobufjs reads them, from a separate description. */
const described = {
  nested: {
    Request: {
      oneofs: { question: { oneof: ['file', 'symbol', 'extension', 'extensionsOf', 'services'] } },
      fields: {
        host: { type: 'string', id: 1 },
        file: { type: 'string', id: 3 },
        symbol: { type: 'string', id: 4 },
        extension: { type: 'Extension', id: 5 },
        extensionsOf: { type: 'string', id: 6 },
        services: { type: 'string', id: 7 },
      },
    },
    Extension: { fields: { type: { type: 'string', id: 1 }, number: { type: 'int32', id: 2 } } },
    Response: {
      fields: {
        host: { type: 'string', id: 1 },
        request: { type: 'Request', id: 2 },
        files: { type: 'Files', id: 4 },
        extensions: { type: 'Extensions', id: 5 },
        services: { type: 'Services', id: 6 },
        error: { type: 'Refusal', id: 7 },
      },
    },
    Files: { fields: { descriptors: { rule: 'repeated', type: 'bytes', id: 1 } } },
    Extensions: { fields: { type: { type: 'string', id: 1 }, numbers: { rule: 'repeated', type: 'int32', id: 2 } } },
    Services: { fields: { services: { rule: 'repeated', type: 'Service', id: 1 } } },
    Service: { fields: { name: { type: 'string', id: 1 } } },
    Refusal: { fields: { code: { type: 'int32', id: 1 }, message: { type: 'string', id: 2 } } },
    Reflection: {
      methods: {
        Info: { requestType: 'Request', requestStream: true, responseType: 'Response', responseStream: true },
      },
    },
  },
};

interface Answer {
  host?: string;
  request: Record<string, unknown>;
  files?: { descriptors: Buffer[] };
  extensions?: { type: string };
  services?: { services: { name: string }[] };
  error?: { code: number; message: string };
}

type Duplex = NodeJS.EventEmitter & { write(message: object): void; end(): void };

/** Sends questions one after the other on one stream. */
function ask(t: ExecutionContext, port: number, version: string, questions: readonly object[]): Promise<Answer[]> {
  const { Reflection } = fromJSON(described as never, { defaults: false }) as unknown as {
    Reflection: { Info: object };
  };
  const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
  const Client = makeClientConstructor({ info: { ...Reflection.Info, path } } as never, 'Reflection');
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  t.teardown(() => client.close());
  const stream = (client as unknown as { info(): Duplex }).info();
  const answers: Answer[] = [];
  return new Promise((resolve, reject) => {
    stream.on('data', (answer: Answer) => answers.push(answer));
    stream.on('error', reject);
    stream.on('end', () => resolve(answers));
    for (const question of questions) stream.write(question);
    stream.end();
  });
}

/** A FileDescriptorSet is a list of files under field 1. */
function descriptorSet(descriptors: readonly Buffer[]): Buffer {
  const parts = descriptors.flatMap((descriptor) => {
    const length: number[] = [];
    let rest = descriptor.length;
    for (; rest > 127; rest >>>= 7) length.push((rest & 127) | 128);
    return [Buffer.from([10, ...length, rest]), descriptor];
  });
  return Buffer.concat(parts);
}

for (const version of ['v1', 'v1alpha']) {
  test(`${version} lists every service of the port`, async (t) => {
    const { port } = await startServer(t);
    const [answer] = await ask(t, port, version, [{ host: 'h', services: '' }]);
    const served = [...Object.values(methods), ...Object.values(healthMethods)].map(({ path }) => path.split('/')[1]!);
    const names = new Set([
      ...served,
      'grpc.reflection.v1.ServerReflection',
      'grpc.reflection.v1alpha.ServerReflection',
    ]);
    t.deepEqual(
      answer!.services!.services.map(({ name }) => name),
      [...names].sort(),
    );
    t.deepEqual([answer!.host, answer!.request], ['h', { host: 'h', services: '' }]);
  });
}

test('a client created only from the descriptors can make all kinds of calls', async (t) => {
  const { port } = await startServer(t);
  const [answer] = await ask(t, port, 'v1', [{ symbol: 'etcdserverpb.KV' }]);
  const definition = loadFileDescriptorSetFromBuffer(descriptorSet(answer!.files!.descriptors), { longs: String });
  // biome-ignore lint/suspicious/noExplicitAny: packages and clients are made at run time.
  const loaded = loadPackageDefinition(definition) as any;
  const client = new loaded.etcdserverpb.KV(`127.0.0.1:${port}`, credentials.createInsecure());
  t.teardown(() => client.close());
  const call = <T>(method: string, request: object): Promise<T> =>
    new Promise((resolve, reject) =>
      client[method](request, (error: Error | null, found: T) => (error === null ? resolve(found) : reject(error))),
    );
  await call('put', { key: Buffer.from('k'), value: Buffer.from('v'), lease: '9223372036854775807' });
  const { kvs } = await call<{ kvs: { key: Buffer; value: Buffer; lease: string }[] }>('range', {
    key: Buffer.from('k'),
    sortTarget: 'MOD',
  });
  t.deepEqual(
    kvs.map(({ key, value, lease }) => [key.toString(), value.toString(), lease]),
    [['k', 'v', '9223372036854775807']],
  );
});

test('every file and every symbol is found; what is not there is NOT_FOUND', async (t) => {
  const { port } = await startServer(t);
  const answers = await ask(t, port, 'v1', [
    { file: 'rpc.proto' },
    { symbol: 'etcdserverpb.KV.Range' },
    { symbol: 'v3lockpb.LockRequest.lease' },
    { symbol: 'etcdserverpb.Compare.CompareResult' },
    { symbol: 'grpc.health.v1.Health' },
    { symbol: 'grpc.reflection.v1alpha.ServerReflection' },
    { extensionsOf: 'etcdserverpb.PutRequest' },
    { file: 'nothing.proto' },
    { symbol: 'etcdserverpb.Nothing' },
    { extensionsOf: 'Nothing' },
    { extension: { type: 'etcdserverpb.PutRequest', number: 100 } },
    { host: 'asks for nothing' },
  ]);
  t.deepEqual(
    answers.map(({ files, extensions, error }) => files?.descriptors.length ?? extensions?.type ?? error?.code),
    [3, 3, 4, 3, 1, 1, 'etcdserverpb.PutRequest', 5, 5, 5, 5, status.INVALID_ARGUMENT],
  );
  t.is(answers[8]!.error!.message, 'no symbol etcdserverpb.Nothing');
});
