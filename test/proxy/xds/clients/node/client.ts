// The client for @grpc/grpc-js. ../README.md describes its commands.

import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { register } from '@grpc/grpc-js-xds';

const timeoutMs = 5_000;

register();
const channel = new Client(process.argv[2]!, credentials.createInsecure());
/** The calls that each run has not started yet. */
const callsLeft = new Map<number, number>();

function call(delayMs: number, [header, value]: readonly string[]): Promise<string | ServiceError> {
  const metadata = new Metadata();
  if (header !== undefined) metadata.set(header, value!);
  return new Promise((resolve) => {
    channel.makeUnaryRequest(
      '/test.Echo/Who',
      (text: string) => Buffer.from(text),
      (bytes) => bytes.toString(),
      String(delayMs),
      metadata,
      { deadline: Date.now() + timeoutMs + delayMs },
      (error, name) => resolve(error ?? name!),
    );
  });
}

async function run(words: readonly string[]): Promise<void> {
  const [id = 0, count = 0, callers = 0, delayMs = 0, pauseMs = 0] = words.map(Number);
  const instances: Record<string, number> = {};
  const errors = new Map<string, { code: number; message: string; count: number }>();
  callsLeft.set(id, count);
  const keepCalling = async (): Promise<void> => {
    while (callsLeft.get(id)! > 0) {
      callsLeft.set(id, callsLeft.get(id)! - 1);
      const result = await call(delayMs, words.slice(5));
      if (typeof result === 'string') instances[result] = (instances[result] ?? 0) + 1;
      else {
        const key = `${result.code} ${result.details}`;
        errors.set(key, { code: result.code, message: result.details, count: (errors.get(key)?.count ?? 0) + 1 });
      }
      if (pauseMs > 0) await sleep(pauseMs);
    }
  };
  await Promise.all(Array.from({ length: callers }, keepCalling));
  console.log(JSON.stringify({ id, instances, errors: [...errors.values()] }));
}

console.log(JSON.stringify({ ready: true }));
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...words] = line.split(' ');
  if (command === 'run') void run(words);
  else if (command === 'stop') callsLeft.set(Number(words[0]), 0);
  else throw new Error(`unknown command: ${command}`);
}
process.exit(0);
