// A program that plays conversations on a machine with virtual addresses, all at once and each both
// ways. Its servers listen on another machine. It prints `playing` when the conversations begin, and
// at the end their results as JSON. SIGUSR2 tells it that no more packets are lost.

import { spawn } from 'node:child_process';
import { resolve4 } from 'node:dns/promises';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { eventually } from '../../harness/eventually.ts';
import { inTime } from '../../harness/next-event.ts';
import { domain } from '../virtual-world.ts';
import type { Played } from './comparison.ts';
import type { Conversation } from './conversation.ts';
import { generate, seconds } from './generator.ts';
import { type Address, Player, type Stage } from './player.ts';

export interface Batch {
  readonly seeds: readonly number[];
  /** The machine of the servers: its address, and the words before a command that runs on it. */
  readonly far: { readonly host: string; readonly prefix: readonly string[] };
}

/** A socket stays in the network namespace in which it was made, so one process can play both sides. */
const listenProgram = `process.on('message', (host) => {
  const server = net.createServer().listen(0, host, () => process.send('', server, () => server.close()));
})`;

const servicesKey = '/rollcall/services';

const { far, seeds } = JSON.parse(process.argv[2]!) as Batch;
const listener = spawn(far.prefix[0]!, [...far.prefix.slice(1), process.execPath, '-e', listenProgram], {
  stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
});
const awaitingSockets: ((socket: unknown) => void)[] = [];
listener.on('message', (_, socket) => awaitingSockets.shift()!(socket));
const stage: Stage = {
  pause: (ms) => setTimeout(ms),
  noLoss: new Promise((resolve) => process.on('SIGUSR2', resolve)),
  moved: () => {},
};

async function listen({ server }: Player): Promise<Address> {
  listener.send(far.host);
  const socket = await inTime('a listening socket', new Promise((resolve) => awaitingSockets.push(resolve)));
  return { host: far.host, port: (server.listen(socket).address() as AddressInfo).port };
}

async function callCore(method: 'put' | 'deleterange', fields: Record<string, string>): Promise<void> {
  const body = JSON.stringify(fields, (name, value) => (name === '' ? value : btoa(value)));
  const response = await fetch(`http://127.0.0.1:2379/v3/kv/${method}`, { method: 'POST', body });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
}

/** Registers a service with this one instance, and resolves with its virtual address. */
async function register(service: string, { host, port }: Address): Promise<Address> {
  await callCore('put', { key: `${servicesKey}/${service}/1`, value: JSON.stringify({ address: host, port }) });
  const name = `${service}.virtual.${domain}`;
  return { host: await eventually(name, async () => (await resolve4(name))[0]), port };
}

async function prepare(conversation: Conversation): Promise<() => Promise<Played>> {
  const players = { direct: new Player(conversation, stage), virtual: new Player(conversation, stage) };
  const plain = await listen(players.direct);
  const named = await register(`seed-${conversation.seed}`, await listen(players.virtual));
  return async () => {
    const [direct, virtual] = await Promise.all([players.direct.play(plain), players.virtual.play(named)]);
    return { conversation, direct, virtual };
  };
}

const plays = await Promise.all(seeds.map((seed) => prepare(generate(seed, seconds))));
listener.disconnect();
console.log('playing');
const played = await Promise.all(plays.map((play) => play()));
await callCore('deleterange', { key: `${servicesKey}/`, range_end: `${servicesKey}0` });
console.log(JSON.stringify(played));
