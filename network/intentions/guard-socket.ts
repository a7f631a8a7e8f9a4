// Adapter: the Unix socket between a host and its guard. The host sends one line of JSON, and gets one
// back. The owner and the mode of the socket decide who may be the host.

import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import { namespaceOf } from '../../common/linux/processes.ts';
import { readBootId } from '../../common/runtime/disk/boot-id.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { parseJson } from '../../common/runtime/json-in.ts';
import { releaseRefusal } from '../../common/version.ts';
import { type GuardStatus, guardStatusSchema, messageBytesMax, openMark, type Plan } from './plan.ts';

const answerMsMax = 15_000;
const absences: readonly unknown[] = ['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE'];

export interface GuardRequest {
  readonly kernelId: string;
  readonly plan?: Plan | undefined;
}

export type GuardAnswer = GuardStatus | { readonly error: string };

/** Names this boot and this network namespace. Empty on other systems than Linux. */
export function readKernelId(): string {
  const network = namespaceOf('self', 'net');
  return network === undefined ? '' : `${readBootId()} ${network}`;
}

/** Each side sends its next message only after it has got one. */
export async function* messagesOf(socket: Socket): AsyncGenerator<string> {
  let text = '';
  for await (const chunk of socket.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk;
    if (text.length > messageBytesMax) throw new Error(`a message has more than ${messageBytesMax} bytes`);
    if (!chunk.endsWith('\n')) continue;
    yield text;
    text = '';
  }
}

/** The `GuardLink` of a real host. */
export class GuardClient {
  readonly #path: string;
  readonly #kernelId = readKernelId();
  #connection: { readonly socket: Socket; readonly answers: AsyncGenerator<string> } | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  async ask(plan?: Plan): Promise<GuardStatus | undefined> {
    // The guard may have restarted since the last call.
    const mayBeStale = this.#connection !== undefined;
    if (!mayBeStale && !existsSync(this.#path)) return undefined;
    try {
      return await this.#exchange(plan);
    } catch (error) {
      const wasClosed = this.#connection === undefined;
      this.close();
      if (wasClosed) return undefined;
      if (codeOf(error) === 'EACCES')
        throw new Error(`start it with --host-user ${process.getuid?.()}, so that this host may use ${this.#path}`);
      if (!absences.includes(codeOf(error))) throw error;
      return mayBeStale ? this.ask(plan) : undefined;
    }
  }

  isOpen(): boolean {
    return existsSync(join(dirname(this.#path), openMark));
  }

  close(): void {
    this.#connection?.socket.destroy();
    this.#connection = undefined;
  }

  async #exchange(plan: Plan | undefined): Promise<GuardStatus> {
    if (this.#connection === undefined) {
      const socket: Socket = connect(this.#path).on('timeout', () => socket.destroy(new Error('it does not answer')));
      this.#connection = { socket, answers: messagesOf(socket) };
    }
    const { answers, socket } = this.#connection;
    socket
      .setTimeout(answerMsMax)
      .write(`${JSON.stringify({ kernelId: this.#kernelId, plan } satisfies GuardRequest)}\n`);
    const { done, value } = await answers.next();
    socket.setTimeout(0);
    if (done) throw Object.assign(new Error('it has ended'), { code: 'EPIPE' });
    const answer = parseJson(v.union([v.object({ error: v.string() }), guardStatusSchema]), value);
    if ('error' in answer) throw new Error(answer.error);
    // Such a guard would ignore parts of the plan.
    if (answer.knowsVia !== true) throw new Error(releaseRefusal(undefined));
    return answer;
  }
}
