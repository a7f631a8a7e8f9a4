// Adapter: the machine on which `resolver setup` runs.

import { connect } from 'node:net';
import type { HostPort } from '../../common/config/host-port.ts';
import { lookUpHost } from '../../common/host/look-up-host.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { lateLibraries } from '../../common/runtime/late-libraries.ts';
import type { System } from './connect.ts';
import { readMachine } from './machine-facts.ts';

const answerMs = 2_000;

export const realSystem: System = {
  isRoot: process.getuid?.() === 0,
  read: readMachine,
  run: runTool,
  lookUp: lookUpHost,
  askOverTcp,
};

/** Node's resolver uses TCP only after a truncated answer. */
async function askOverTcp({ host, port }: HostPort, name: string): Promise<readonly string[]> {
  const { Packet } = lateLibraries.dns2();
  const query = new Packet();
  query.header.rd = 1;
  query.questions.push(new Packet.Question(name, Packet.TYPE.A, Packet.CLASS.IN));
  const message = query.toBuffer();
  const socket = connect({ host, port, signal: AbortSignal.timeout(answerMs) });
  // Each message follows its length (RFC 1035 section 4.2.2).
  socket.write(Buffer.concat([Buffer.of(message.length >> 8, message.length & 255), message]));
  let received = Buffer.alloc(0);
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= 2 && received.length - 2 >= received.readUInt16BE())
      return Packet.parse(received.subarray(2)).answers.flatMap(({ address }) => address ?? []);
  }
  throw new Error('the connection has ended without an answer');
}
