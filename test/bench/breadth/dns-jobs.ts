// Jobs of DNS. Each question has a socket of its own, as those of a stub resolver have.

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { buildQuery } from '../../dns/harness/build-query.ts';
import { address, buildReply } from '../../dns/harness/build-reply.ts';
import { decodeMessage } from '../../dns/harness/decode-message.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { expanded, type Job, job, numberOf, run, type Step, until } from './job.ts';

/** `question` is a transport, a type and a name. The answer must have at least `least` records. */
function lookUp(question: string, least: number | string, peer = question): Step {
  return async (turn) => {
    const [transport, type, name] = expanded(turn.system.isOurs ? question : peer, turn).split(' ');
    const query = buildQuery(name!, { type: type!, recursionDesired: true, edns: { udpOctets: 1232 } });
    const answer = await (transport === 'tcp' ? overTcp : overUdp)(query, turn.system.place.ports.dns);
    const records = answer.readUInt16BE(6);
    assert(records >= numberOf(least, turn), `${name} has only ${records} records`);
  };
}

async function overUdp(query: Buffer, port: number): Promise<Buffer> {
  await using socket = createSocket('udp4');
  socket.send(query, port, '127.0.0.1');
  return (await nextEvent(socket, 'message'))[0];
}

async function overTcp(query: Buffer, port: number): Promise<Buffer> {
  const socket = connect(port, '127.0.0.1');
  socket.write(Buffer.concat([Buffer.of(0, query.length), query]));
  let received = Buffer.alloc(0);
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= 2 + received.readUInt16BE(0)) break;
  }
  return received.subarray(2);
}

/** The name server for all other domains, which has an address for any name. */
const serveRecursor: Step = async ({ system, cleanup }) => {
  const socket = createSocket('udp4', (query, { port }) => {
    const name = decodeMessage(query).question!.split(/\.? /)[0]!;
    socket.send(buildReply(query, { answer: [[name, 'A', 60, address('127.0.0.9')]] }), port, '127.0.0.1');
  });
  cleanup.teardown(() => socket[Symbol.asyncDispose]());
  await nextEvent(socket.bind(system.place.ports.recursor, '127.0.0.1'), 'listening');
};

const alias = lookUp('udp A basket.service.consul', 3, 'udp A query-1.query.consul');
const hasAlias = [run('service alias set basket svc-2', '', { peer: '' }), until(alias)];

export const dnsJobs: readonly Job[] = [
  job('dns: A over TCP', lookUp('tcp A svc-$i.service.consul', 5), { count: 100 }),
  job('dns: A of big over TCP', lookUp('tcp A big.service.consul', 'big'), { count: 5, grows: true }),
  job('dns: SRV of big over TCP', lookUp('tcp SRV big.service.consul', 'half'), { count: 5, grows: true }),
  job('dns: A of big over UDP', lookUp('udp A big.service.consul', 3), { count: 5 }),
  job('dns: A of a tag', lookUp('udp A v1.svc-$i.service.consul', 2), { count: 100 }),
  job('dns: A of a node', lookUp('udp A node-$i.node.consul', 1), { count: 50 }),
  job('dns: reverse lookup', lookUp('udp PTR 1$i.0.2.127.in-addr.arpa', 1), { count: 20 }),
  job('dns: a prepared query', lookUp('udp A query-1.query.consul', 3), { count: 200 }),
  job('dns: an alias, which is a query in Consul', alias, { count: 200, before: hasAlias }),
  job('dns: recursion for new names', lookUp('udp A n$n.example.test', 1), { count: 1_000, before: [serveRecursor] }),
];
