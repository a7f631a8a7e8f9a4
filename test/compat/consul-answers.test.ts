// The answers of a real Consul 1.14.5, recorded call by call (consul-answers.jsonl): the agent must
// give the same. The file has typical parameters and odd ones; differences that are intended are in
// docs/reference/consul.md and not in the file. Each call may depend on those before it.
//
// The file begins with the requests of fabio 1.6.3, because building fabio takes too long for CI.
//
// Of an answer counts the status, and the body if it is JSON or a success. Left out: indexes,
// hashes, and fields that only Consul's service mesh and Enterprise edition use. `NODE`, `NODEID`,
// `UUID` and `<s>` stand for names and ids that differ in each run.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';

interface Call {
  /** Method and path. */
  readonly call: string;
  readonly body?: unknown;
  /** The name under which later calls use the `ID` in the answer: `{s}`. */
  readonly saves?: string;
  readonly status: number;
  readonly answer?: unknown;
}

/** An expression for `health/service/api`, and the ids of the instances; null if refused. */
interface Filter {
  readonly filter: string;
  readonly ids: readonly string[] | null;
}

const source = join(import.meta.dirname, '..', '..', 'test', 'compat', 'consul-answers.jsonl');
const lines = readFileSync(source, 'utf8').trimEnd().split('\n');
const recorded = lines.map((line) => JSON.parse(line) as Call | Filter);
const calls = recorded.filter((each) => 'call' in each);
const filters = recorded.filter((each) => 'filter' in each);

const leftOut = new Set(['CreateIndex', 'ModifyIndex', 'ContentHash']);

/** `texts`: what stands for what. */
function comparable(value: unknown, texts: ReadonlyMap<string, string>): unknown {
  if (typeof value === 'string') {
    let text = value;
    for (const [from, to] of texts) text = text.replaceAll(from, to);
    return text.replace(/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'UUID');
  }
  if (Array.isArray(value)) return value.map((each) => comparable(each, texts));
  if (typeof value !== 'object' || value === null) return value;
  // Consul probes later, so its check has no output yet.
  const isProbe = 'Type' in value && value.Type === 'http';
  const fields = Object.entries(value).filter(([name]) => !leftOut.has(name) && !(isProbe && name === 'Output'));
  return Object.fromEntries(fields.map(([name, each]) => [comparable(name, texts), comparable(each, texts)]));
}

test('the agent answers as Consul 1.14.5 did', async (t) => {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  const flags = ['--endpoints', `http://127.0.0.1:${client}`, '--http-addr', '127.0.0.1:0', '--advertise', '127.0.0.1'];
  const agent = await startRollcall(t, ['agent', ...flags, '--node', 'recorded-node']);
  const base = `http://127.0.0.1:${new URL(await agent.readyUrl()).port}`;
  const ask = async (method: string, path: string, body?: unknown) => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(base + path, { method, ...(body === undefined ? {} : { body: text }) });
    const answer = await response.text();
    const isJson = response.headers.get('content-type')?.startsWith('application/json') ?? false;
    return { status: response.status, answer: isJson ? (JSON.parse(answer) as unknown) : answer };
  };
  const self = (await ask('GET', '/v1/agent/self')).answer as { readonly Config: { readonly NodeID: string } };
  const texts = new Map([
    ['recorded-node', 'NODE'],
    [self.Config.NodeID, 'NODEID'],
  ]);
  const saved = new Map<string, string>();
  for (const { answer, body, call, saves, status } of calls) {
    const [method = '', path = ''] = call.split(' ');
    const got = await ask(
      method,
      path.replace(/\{(\w+)\}/g, (_, name: string) => saved.get(name) ?? ''),
      body,
    );
    if (saves !== undefined) {
      const { ID } = got.answer as { readonly ID: string };
      saved.set(saves, ID);
      texts.set(ID, `<${saves}>`);
    }
    const title = `${call} ${JSON.stringify(body) ?? ''}`;
    t.is(got.status, status, title);
    if (answer !== undefined) t.deepEqual(comparable(got.answer, texts), comparable(answer, texts), title);
    if (!call.endsWith('/v1/catalog/register')) continue;
    for (const { filter, ids } of filters) {
      const found = await ask('GET', `/v1/health/service/api?filter=${encodeURIComponent(filter)}`);
      const rows = found.status === 200 ? (found.answer as { readonly Service: { readonly ID: string } }[]) : undefined;
      t.deepEqual(rows?.map(({ Service }) => Service.ID) ?? null, ids && [...ids], filter);
    }
  }
});
