// Counts the reads of the catalog as uses of services. A read that is answered again and again keeps
// its `ReadUse`, so counting it costs one lookup.

import type { IncomingMessage } from 'node:http';
import { knownCallerOf } from '../../access/acl/host-acls.ts';
import { isOwnUserAgent } from '../../common/http/own-user-agent.ts';
import type { KnownCaller } from '../../registry/records/reports/usage-record.ts';
import type { Program } from '../../registry/usage/api-programs.ts';
import type { Asked } from '../../registry/usage/demands.ts';
import type { HostUsage } from '../../registry/usage/host-usage.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import { type ApiAccess, tokenIn } from './api-access.ts';

/** For one read. The cache starts again when it is full. */
const programsMax = 32;
const agentCharsMax = 200;

export type CountedRequest = Pick<IncomingMessage, 'headers' | 'socket'>;

export class ReadUse {
  readonly #marks = new Map<string, UseMark>();
  readonly #markFor: (program: Program, request: CountedRequest) => UseMark;

  constructor(markFor: (program: Program, request: CountedRequest) => UseMark) {
    this.#markFor = markFor;
  }

  count(request: CountedRequest): void {
    const address = request.socket.remoteAddress;
    const agent = request.headers['user-agent']?.slice(0, agentCharsMax) ?? '';
    if (isOwnUserAgent(agent)) return;
    const key = `${address} ${tokenIn(request.headers)?.slice(0, agentCharsMax)} ${agent}`;
    let mark = this.#marks.get(key);
    if (mark === undefined) {
      if (this.#marks.size >= programsMax) this.#marks.clear();
      mark = this.#markFor({ key, name: /^[\w.-]{1,40}/.exec(agent)?.[0] ?? 'unnamed' }, request);
      this.#marks.set(key, mark);
    }
    mark.set(address);
  }
}

export class ReadUses {
  readonly #usage: HostUsage;
  readonly #access: ApiAccess;

  constructor(usage: HostUsage, access: ApiAccess) {
    this.#usage = usage;
    this.#access = access;
  }

  /** `shape`: equal for requests that differ only in the service. */
  ofService(asked: Omit<Asked, 'caller' | 'how'>, shape: string): ReadUse {
    const { missing, used } = this.#usage.demands({ ...asked, how: 'api' });
    return new ReadUse((program, request) => {
      const caller = this.#identityOf(request);
      const demands = { missing: missing && { ...missing, caller }, used: used && { ...used, caller } };
      return this.#usage.readMark(demands, program, shape);
    });
  }

  /** For a read of all services, of which there are so many. */
  ofList(services: number): ReadUse {
    return new ReadUse((program) => this.#usage.listMark(program, services));
  }

  /** The default token of the host is that of all its clients. */
  #identityOf(request: CountedRequest): KnownCaller | undefined {
    if (!this.#access.hasAcls || tokenIn(request.headers) === undefined) return undefined;
    return knownCallerOf(this.#access.callerOf(request, '').holder);
  }
}
