// A core node and a host with the xDS port, as real processes, for the tests of direct clients.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import {
  execute,
  memoryDirectory,
  type Output,
  type Running,
  rollcallBin,
  type Scope,
  serverArgs,
  startRollcall,
} from '../../harness/rollcall.ts';
import { type EchoInstance, startEchoInstance } from './echo-instance.ts';
import { type CallReport, type GrpcClient, startGrpcClient } from './grpc-clients.ts';
import type { GrpcLanguage } from './programs.ts';

export type XdsSite = Awaited<ReturnType<typeof startXdsSite>>;

/** `flags` are further ones of the host. */
export async function startXdsSite(t: Scope, flags: readonly string[] = []) {
  const [client, peer, http, xdsPort] = (await freePorts(4)) as [number, number, number, number];
  const [endpoint, directory] = [`http://127.0.0.1:${client}`, memoryDirectory(t)];
  const coreArgs = serverArgs(memoryDirectory(t), { client, peer });
  const hostArgs = [
    ...['host', `--endpoints=${endpoint}`, '--node=host-a', '--advertise=127.0.0.1', `--data-dir=${directory}/host`],
    ...[`--http-addr=127.0.0.1:${http}`, `--xds-listen=127.0.0.1:${xdsPort}`, '--dns=false'],
    ...['--proxy-listen-addr=127.0.0.1:0', ...flags],
  ];
  /** The words of `line` are the arguments. */
  const run = (line: string): Promise<Output> => execute(rollcallBin, [`--endpoints=${endpoint}`, ...line.split(' ')]);
  let files = 0;
  const site = {
    endpoint,
    directory,
    xdsPort,
    api: `http://127.0.0.1:${http}`,
    core: await startRollcall(t, coreArgs),
    host: await startRollcall(t, hostArgs),
    run,
    startCore: async (): Promise<Running> => (site.core = await startRollcall(t, coreArgs)),
    startHost: async (): Promise<Running> => (site.host = await startRollcall(t, hostArgs)),
    /** Rejects if the command fails. */
    async must(line: string): Promise<Output> {
      const output = await run(line);
      if (output.code !== 0) throw new Error(`rollcall ${line} ended with ${output.code}:\n${output.stderr}`);
      return output;
    },
    /** Stores an instance with these fields. */
    async put(service: string, id: string, fields: object): Promise<void> {
      const encoded = (text: string): string => Buffer.from(text).toString('base64');
      const value = encoded(JSON.stringify({ address: '127.0.0.1', ...fields }));
      const body = JSON.stringify({ key: encoded(`/rollcall/services/${service}/${id}`), value });
      const response = await fetch(`${endpoint}/v3/kv/put`, { method: 'POST', body });
      if (!response.ok) throw new Error(await response.text());
    },
    /** Starts an instance that answers with its id, and stores it. */
    async serve(service: string, id: string, fields: object = {}): Promise<EchoInstance> {
      const instance = await startEchoInstance(t, id);
      await site.put(service, id, { port: instance.port, protocol: 'grpc', ...fields });
      return instance;
    },
    /** The path of a file that `xds bootstrap` has printed. */
    async bootstrap(more = ''): Promise<string> {
      const path = join(directory, `xds-${files++}.json`);
      writeFileSync(path, (await site.must(`xds bootstrap --xds-listen=127.0.0.1:${xdsPort} ${more}`.trim())).stdout);
      return path;
    },
    async dial(language: GrpcLanguage, name: string, more = ''): Promise<GrpcClient> {
      return startGrpcClient(t, language, { target: `xds:///${name}`, bootstrapPath: await site.bootstrap(more) });
    },
  };
  return site;
}

/** Resolves when a round of calls reaches exactly these instances, and none fails. */
export async function reaches(
  client: Pick<GrpcClient, 'call'>,
  names: readonly string[],
  header?: [string, string],
): Promise<void> {
  let report: CallReport | undefined;
  await eventually(
    () => `calls reach only ${names}: ${JSON.stringify(report)}`,
    async () => {
      report = await client.call(40, header && { header });
      const { errors, instances } = report;
      return errors.length === 0 && Object.keys(instances).sort().join() === names.toSorted().join();
    },
  );
}
