// The requests of `rollcall run` to the agent of its host.

import type { EndpointAddress } from '../../common/client/endpoints/endpoint-address.ts';
import { fetchText } from '../../common/http/send-request.ts';
import { printableLine } from '../../common/printable-text.ts';
import { jsonIn } from '../../common/runtime/json-in.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { ClientTls } from '../../common/tls/client-tls.ts';
import { apiEntries, entryTarget, type ShownEntry } from '../../registry/kv/api-entries.ts';
import { filteredHeader } from '../requests/caller.ts';
import { type AgentFacts, type Ending, type RunAnswer, type RunReport, runPath } from '../sources/run-messages.ts';

const timeoutMs = 2_000;
const answerBytesMax = 64 * 1024;
/** The variables of a process have about 2 MiB together. */
const keysBytesMax = 4 * 1024 * 1024;
/** Enough for 100,000 instances. */
const copyBytesMax = 64 * 1024 * 1024;
const reasonCharsMax = 300;

/** The agent has answered, and will answer the same until somebody acts. */
export class AgentRefusal extends Error {}

/** Its methods reject with an AgentRefusal, or with another error if there is no answer. */
export interface LocalAgent {
  readonly url: string;
  facts(): Promise<AgentFacts>;
  announce(report: RunReport): Promise<void>;
  report(wrapper: string, report: RunReport): Promise<RunAnswer>;
  end(wrapper: string, ending: Ending): Promise<void>;
  /** The body of an answer about services, for which the agent may take its time. */
  get(target: string, timeoutMs: number, signal?: AbortSignal): Promise<string>;
  /** Consul's keys below a prefix. It refuses a list of which ACLs have hidden a part. */
  readKeys(prefix: string): Promise<readonly ShownEntry[]>;
}

export interface AgentPlace {
  readonly address: EndpointAddress;
  /** Empty for none. */
  readonly token: string;
  /** Undefined for an address without TLS. */
  readonly tls: ClientTls | undefined;
}

export function localAgent({ address, tls, token }: AgentPlace): LocalAgent {
  const { authority, path: socketPath, url } = address;
  const stranger = (): Error => new AgentRefusal(`${url} is not an agent of Rollcall`);
  const ask = async ({ body, isOfKeys, method, path, ...limits }: Question): Promise<string> => {
    const { headers, status, text } = await fetchText({
      url: new URL(`${tls === undefined ? 'http' : 'https'}://${authority}${path}`),
      place: socketPath === undefined ? undefined : { path: socketPath },
      headers: token === '' ? {} : { 'x-consul-token': token },
      bytesMax: isOfKeys ? keysBytesMax : answerBytesMax,
      method,
      body,
      tls,
      timeoutMs,
      ...limits,
    });
    if (isOfKeys && headers[filteredHeader.toLowerCase()] === 'true')
      throw new AgentRefusal('the token may not read all its keys');
    if (status === 200 || (isOfKeys && status === 404 && text === '')) return text;
    if (status === 404 || status === 405) throw stranger();
    const reason = printableLine(text.trim().slice(0, reasonCharsMax));
    if (reason.startsWith('No path to datacenter')) throw new AgentRefusal(reason);
    if (status >= 500 || status === 408) throw new Error(`HTTP ${status}: ${reason}`);
    const right = limits.bytesMax === undefined ? 'write' : 'read the service';
    const advice =
      status === 403 && !isOfKeys
        ? `; give a token that may ${right} with --agent-token-file or CONSUL_HTTP_TOKEN`
        : '';
    throw new AgentRefusal(`the agent at ${url} refuses it: ${reason}${advice}`);
  };
  const askFacts = async (question: Question): Promise<AgentFacts & { readonly standing?: unknown }> => {
    const answer = jsonIn(await ask(question));
    if (!isMapping(answer) || typeof answer.node !== 'string' || typeof answer.address !== 'string') throw stranger();
    return { ...answer, node: answer.node, address: answer.address, usesCredentials: answer.usesCredentials === true };
  };
  return {
    url,
    facts: () => askFacts({ method: 'GET', path: runPath }),
    announce: async (report) => void (await ask({ method: 'PUT', path: runPath, body: JSON.stringify(report) })),
    async report(wrapper, report) {
      const answer = await askFacts({ method: 'PUT', path: `${runPath}/${wrapper}`, body: JSON.stringify(report) });
      if (!isMapping(answer.standing)) throw stranger();
      return answer as RunAnswer;
    },
    end: async (wrapper, { hasFailed }) =>
      void (await ask({ method: 'DELETE', path: `${runPath}/${wrapper}${hasFailed ? '?failed' : ''}` })),
    get: (path, timeoutMs, signal) => ask({ method: 'GET', path, timeoutMs, signal, bytesMax: copyBytesMax }),
    readKeys: async (prefix) =>
      apiEntries(await ask({ method: 'GET', path: entryTarget(prefix, { recurse: '' }), isOfKeys: true })),
  };
}

interface Question {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly isOfKeys?: boolean;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  readonly bytesMax?: number;
}
