// A program that times new TCP connections to several network namespaces, in turns. One thread is both
// client and server, and makes the system calls itself: Node's sockets would cost more than the kernel.
// Its argument is a `CostOrder`. It prints, for each turn, the microseconds of a connection to each server.

import { openSync } from 'node:fs';
import { loadCLibrary } from '../../common/linux/c-library.ts';

export interface CostOrder {
  /** `pid` is a process in the namespace that has the address. */
  readonly servers: readonly { readonly address: string; readonly pid: number }[];
  readonly port: number;
  readonly turns: number;
}

/** Few, so that the scheduler interrupts few turns. */
const connectionsPerTurn = 10;
const [inet, stream] = [2, 1];
const { port, servers, turns } = JSON.parse(process.argv[2]!) as CostOrder;
const library = (await loadCLibrary())!;

function checked(prototype: string): (...args: unknown[]) => number {
  const call = library.call<(...args: unknown[]) => number>(`int ${prototype}`);
  return (...args) => library.check(prototype, call(...args));
}

const setns = checked('setns(int, int)');
const socket = checked('socket(int, int, int)');
const bind = checked('bind(int, void *, int)');
const listen = checked('listen(int, int)');
const connect = checked('connect(int, void *, int)');
const accept = checked('accept(int, void *, void *)');
const close = checked('close(int)');

const home = openSync('/proc/self/ns/net', 'r');
const timers = servers.map(({ address, pid }) => {
  const place = Buffer.alloc(16);
  place.set([inet, 0, port >> 8, port & 255, ...address.split('.').map(Number)]);
  setns(openSync(`/proc/${pid}/ns/net`, 'r'), 0);
  const listener = socket(inet, stream, 0);
  setns(home, 0);
  bind(listener, place, place.length);
  listen(listener, 16);
  return (): number => {
    const startMs = performance.now();
    for (let count = 0; count < connectionsPerTurn; count++) {
      const client = socket(inet, stream, 0);
      connect(client, place, place.length);
      close(accept(listener, null, null));
      close(client);
    }
    return ((performance.now() - startMs) * 1_000) / connectionsPerTurn;
  };
});

console.log(JSON.stringify(Array.from({ length: turns }, () => timers.map((time) => time()))));
