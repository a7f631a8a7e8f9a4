// The real Hasher: a thread of its own, started when the first password arrives. bcrypt keeps a
// processor busy for a tenth of a second, which neither the event loop nor libuv's four threads,
// shared with RocksDB, can spare.

import { Worker } from 'node:worker_threads';
import { moduleBeside } from '../../common/runtime/module-beside.ts';
import type { PasswordReply, PasswordRequest } from './password-worker.ts';
import type { Hasher } from './passwords.ts';

export function passwordThread(): Hasher {
  let worker: Worker | undefined;
  const ask = (request: PasswordRequest): Promise<PasswordReply> => {
    worker ??= new Worker(moduleBeside(import.meta.url, 'password-worker.ts'), { name: 'passwords', execArgv: [] });
    const asked = worker;
    return new Promise((resolve, reject) => {
      const over = (): void => {
        asked.off('message', done);
        asked.off('error', failed);
        asked.off('exit', ended);
      };
      const done = (reply: PasswordReply): void => {
        over();
        resolve(reply);
      };
      const failed = (error: Error): void => {
        over();
        worker = undefined;
        reject(error);
      };
      const ended = (): void => failed(new Error('the thread that hashes passwords has ended'));
      asked.on('message', done);
      asked.on('error', failed);
      asked.on('exit', ended);
      asked.postMessage(request);
    });
  };
  return {
    hash: async (password, cost) => (await ask({ password, cost })) as string,
    matches: async (password, hashed) => (await ask({ password, hashed })) as boolean,
    close: async () => {
      await worker?.terminate();
    },
  };
}
