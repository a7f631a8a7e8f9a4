// `node test/dns/dns2-trial.ts`: the measurements and experiments behind the section on dns2 in
// DEPENDENCIES.md. Run it again when dns2 has a new version. It uses only sockets on loopback that
// it has opened itself, and takes about half a minute.

import { createSocket } from 'node:dgram';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createTCPServer, Packet, TCPClient, UDPClient } from 'dns2';
import { MessageWriter } from '../../dns/wire/message-writer.ts';
import { nameFromText } from '../../dns/wire/name.ts';
import { Rcode, RecordType } from '../../dns/wire/protocol.ts';
import { Query } from '../../dns/wire/query-reader.ts';
import { nextEvent } from '../harness/next-event.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { manyInstances, TestZone } from './harness/zone-view.ts';

await enterOwnNetwork();

const name = 'web.service.rollcall.internal';
const client = { transport: 'tcp', address: '127.0.0.1' } as const;
const patienceMs = 2_000;
const zone = new TestZone({ registry: manyInstances('web', 8) });

function queryFor(type: number): Buffer {
  const packet = new Packet();
  packet.questions.push(new Packet.Question(name, type, Packet.CLASS.IN));
  return packet.toBuffer();
}

function processorMs(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** The median of five rounds, in microseconds of processor time for one call. A sixth round warms up. */
function microseconds(calls: number, work: () => unknown): string {
  const round = (): void => {
    for (let call = 0; call < calls; call++) work();
  };
  const [, ...rounds] = Array.from({ length: 6 }, () => processorMs(round));
  return `${((rounds.sort((a, b) => a - b)[2]! * 1000) / calls).toFixed(1)} µs`;
}

/** Both codecs read the same query and write the same eight SRV records. Nothing is cached. */
function compareCodecs(): void {
  const query = queryFor(RecordType.SRV);
  const { answers } = Packet.parse(zone.respond(query, client)!);
  const records = answers.map(({ ttl, priority = 0, weight = 0, port = 0, target = '' }) => ({
    name: nameFromText(name),
    type: RecordType.SRV,
    ttl,
    data: { kind: 'srv', priority, weight, port, target: nameFromText(target) } as const,
  }));
  const [reader, writer] = [new Query(), new MessageWriter()];
  const ours = (): Buffer => {
    reader.read(query);
    const question = { name: reader.name, type: reader.type };
    writer.begin(question, Rcode.NOERROR, { octetsMax: 1232, pointsToAnswers: true });
    for (const record of records) writer.append('answer', record);
    return Buffer.from(writer.finish(), 'latin1');
  };
  const theirs = (): Buffer => {
    const response = Packet.createResponseFromRequest(Packet.parse(query));
    response.answers = answers;
    return response.toBuffer();
  };
  const readQuery = [microseconds(200_000, () => reader.read(query)), microseconds(2_000, () => Packet.parse(query))];
  console.log(`read a query: ours ${readQuery[0]}, dns2 ${readQuery[1]}`);
  console.log(`and write its response: ours ${microseconds(50_000, ours)}, dns2 ${microseconds(500, theirs)}`);
  console.log(`octets of that response: ours ${ours().length}, dns2 ${theirs().length}`);
}

async function listening(server: Server): Promise<number> {
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function framed(message: Buffer): Buffer {
  return Buffer.concat([Buffer.of(message.length >> 8, message.length & 0xff), message]);
}

/** The first response on a connection of its own; undefined if the server closes it instead. */
async function responseTo(port: number, message: Buffer): Promise<Buffer | undefined> {
  const socket = connect({ port, host: '127.0.0.1', signal: AbortSignal.timeout(60_000) }).end(framed(message));
  const [chunk] = await socket.toArray();
  return chunk?.subarray(2);
}

/** dns2's server hands over only the decoded query, so our responder gets it encoded again. */
async function tryServer(): Promise<void> {
  const server = createTCPServer((request, send) => void send(zone.respond(request.toBuffer(), client)!));
  const port = await listening(server);
  const plain = queryFor(RecordType.A);
  const cookie = Buffer.from('00002904d000000000000c000a00080102030405060708', 'hex');
  const messages = {
    'with a cookie': Buffer.concat([plain, cookie]).fill(1, 11, 12),
    'with a dot inside a label': Buffer.from(plain.toString('latin1').replace('\x03web\x07', '\x0bweb.'), 'latin1'),
    'whose last record is cut off': Buffer.concat([plain, cookie.subarray(0, 5)]).fill(1, 11, 12),
    'of 12 octets that announces 262,140 records': Buffer.alloc(12).fill(0xff, 4),
  };
  const summary = (response: Buffer | undefined): string =>
    response === undefined ? 'none' : `rcode ${response[3]! & 0x0f} in ${response.length} octets`;
  for (const [what, message] of Object.entries(messages)) {
    const before = process.cpuUsage();
    const theirs = summary(await responseTo(port, message));
    const ms = Math.round(process.cpuUsage(before).user / 1000);
    console.log(`a query ${what}: ours ${summary(zone.respond(message, client))}, dns2 ${theirs} after ${ms} ms`);
  }
  server.close();
}

async function trySlowReader(): Promise<void> {
  let accepted: Socket | undefined;
  const server = createTCPServer((_, send) => void send(Buffer.alloc(60_000)));
  server.on('connection', (socket: Socket) => {
    accepted = socket;
  });
  const socket = connect(await listening(server), '127.0.0.1').pause();
  socket.write(Buffer.concat(Array(1_000).fill(framed(queryFor(RecordType.A)))));
  await sleep(patienceMs);
  console.log(`1,000 responses of 60 kB that nobody reads: dns2 holds ${accepted?.writableLength} octets`);
  socket.destroy();
  server.close();
}

async function tryClients(): Promise<void> {
  const outcome = (asked: Promise<unknown>): Promise<string> =>
    Promise.race([asked.then(String, String), sleep(2 * patienceMs, 'still waiting')]);
  const closed = createSocket('udp4');
  await nextEvent(closed.bind(0, '127.0.0.1'), 'listening');
  const { port } = closed.address();
  closed.close();
  console.log(`a closed UDP port: ${await outcome(UDPClient({ dns: '127.0.0.1', port, timeout: patienceMs })(name))}`);
  const silent = createServer((socket) => void socket.unref());
  const overTcp = TCPClient({ dns: '127.0.0.1', port: await listening(silent) });
  console.log(`a silent TCP server: ${await outcome(overTcp(name))}`);
}

compareCodecs();
await tryServer();
await trySlowReader();
await tryClients();
// Nothing can close the connection of dns2's TCP client.
process.exit();
