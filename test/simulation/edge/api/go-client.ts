// Sessions, locks and semaphores that behave like those of Consul's Go client, as of Consul 1.16.3: the
// same requests, pauses and retries, and no timeouts. jobs.ts decides who uses them, and when.

import type { Reply, Request } from './memory-port.ts';

const lockFlags = 0x2ddccbc058a50c18n;
const semaphoreFlags = 0xe0f69a2baa414de0n;
const waitTime = 'wait=15000ms';
/** The pause of a contender that meets a lock delay. */
const lockRetryMs = 5_000;
const renewRetryMs = 1_000;
/** That of `consul lock`. */
const monitorRetryMs = 1_000;

/** A program beside a host. Once it has ended, its promises never settle. */
export interface Program {
  ask(method: Request['method'], path: string, content?: string | object): Promise<Reply>;
  sleep(ms: number): Promise<void>;
  nowMs(): number;
}

interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Session?: string;
  readonly ModifyIndex: number;
}

/** A lock or a semaphore, as one session uses it. */
export interface Claim {
  /** The key that the session locks. */
  readonly key: string;
  /** Resolves with true when it is held, and with false after an error. */
  acquire(): Promise<boolean>;
  /** Resolves with the reason when it may be lost, or after the next answer once `isWanted` is false. */
  monitor(retries: number, isWanted: () => boolean): Promise<string>;
  release(): Promise<unknown>;
}

/** Resolves when the session is gone or no longer wanted, or when no renewal has succeeded for a whole TTL. */
export async function renewPeriodically(
  program: Program,
  { id, isWanted, ttlMs }: { readonly id: string; readonly ttlMs: number; readonly isWanted: () => boolean },
): Promise<void> {
  let [pauseMs, renewedMs] = [ttlMs / 2, program.nowMs()];
  while (program.nowMs() - renewedMs <= ttlMs) {
    await program.sleep(pauseMs);
    if (!isWanted()) return;
    const { status } = await program.ask('PUT', `session/renew/${id}`);
    if (status === 404) return;
    if (status === 200) renewedMs = program.nowMs();
    pauseMs = status === 200 ? ttlMs / 2 : renewRetryMs;
  }
}

export function lock(program: Program, { key, session }: { readonly key: string; readonly session: string }): Claim {
  const path = `kv/${key}?`;
  return {
    key,
    async acquire() {
      for (let index = 0; ;) {
        const found = await read(program, `${path}${waitTime}`, index);
        if (found.pairs === undefined) return false;
        const holder = found.pairs[0]?.Session;
        if (holder === session) return true;
        index = found.index;
        if (holder !== undefined) continue;
        const { status, text } = await program.ask('PUT', `${path}acquire=${session}&flags=${lockFlags}`);
        if (status !== 200 || JSON.parse(text)) return status === 200;
        const again = await read(program, `${path}${waitTime}`, 0);
        if (again.pairs === undefined) return false;
        index = again.pairs[0]?.Session === undefined ? 0 : again.index;
        if (index === 0) await program.sleep(lockRetryMs);
      }
    },
    monitor: monitorOf(program, path, (pairs) => pairs[0]?.Session === session),
    release: () => program.ask('PUT', `${path}release=${session}&flags=${lockFlags}`),
  };
}

export function semaphore(
  program: Program,
  { limit, prefix, session }: { readonly prefix: string; readonly limit: number; readonly session: string },
): Claim {
  const [key, listKey, path] = [`${prefix}/${session}`, `${prefix}/.lock`, `kv/${prefix}?recurse&`];
  const listIn = (pairs: readonly Pair[]): Pair | undefined => pairs.find(({ Key }) => Key === listKey);
  const holdersIn = (pairs: readonly Pair[]): string[] => {
    const list = listIn(pairs)?.Value;
    return list ? Object.keys(JSON.parse(atob(list)).Holders) : [];
  };
  const liveHoldersIn = (pairs: readonly Pair[]): string[] =>
    holdersIn(pairs).filter((holder) => pairs.some(({ Session }) => Session === holder));
  const write = (holders: readonly string[], pairs: readonly Pair[]): Promise<Reply> =>
    program.ask('PUT', `kv/${listKey}?cas=${listIn(pairs)?.ModifyIndex ?? 0}&flags=${semaphoreFlags}`, {
      Limit: limit,
      Holders: Object.fromEntries(holders.map((holder) => [holder, true])),
    });
  return {
    key,
    async acquire() {
      const entered = await program.ask('PUT', `kv/${key}?acquire=${session}&flags=${semaphoreFlags}`);
      if (entered.status !== 200 || !JSON.parse(entered.text)) return false;
      for (let index = 0; ;) {
        const found = await read(program, `${path}${waitTime}`, index);
        if (found.pairs === undefined) return false;
        const holders = liveHoldersIn(found.pairs);
        if (holders.length >= limit) {
          index = found.index;
          continue;
        }
        const { status, text } = await write([...holders, session], found.pairs);
        if (status !== 200 || JSON.parse(text)) return status === 200;
      }
    },
    monitor: monitorOf(program, path, (pairs) => liveHoldersIn(pairs).includes(session)),
    async release() {
      for (;;) {
        const { pairs } = await read(program, `kv/${listKey}?`, 0);
        if (pairs === undefined) return;
        const holders = holdersIn(pairs);
        if (!holders.includes(session)) break;
        const { status, text } = await write(
          holders.filter((holder) => holder !== session),
          pairs,
        );
        if (status !== 200) return;
        if (JSON.parse(text)) break;
      }
      await program.ask('DELETE', `kv/${key}`);
    },
  };
}

function monitorOf(program: Program, path: string, isHeld: (pairs: readonly Pair[]) => boolean): Claim['monitor'] {
  return async (retries, isWanted) => {
    for (let [index, retriesLeft] = [0, retries]; isWanted();) {
      const found = await read(program, `${path}consistent`, index);
      if (found.pairs !== undefined) {
        if (!isHeld(found.pairs)) break;
        [index, retriesLeft] = [found.index, retries];
        continue;
      }
      const isRetryable = found.status === 500 || found.status === 0;
      if (!isRetryable || retriesLeft-- === 0) return `status ${found.status} ${found.text}`;
      await program.sleep(monitorRetryMs);
      index = 0;
    }
    return 'it is no longer the holder';
  };
}

/** `pairs` is undefined after an error. */
async function read(program: Program, path: string, index: number): Promise<Reply & { pairs: Pair[] | undefined }> {
  const reply = await program.ask('GET', index === 0 ? path : `${path}&index=${index}`);
  if (reply.status === 404) return { ...reply, pairs: [] };
  return { ...reply, pairs: reply.status === 200 ? JSON.parse(reply.text) : undefined };
}
