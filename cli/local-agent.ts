// The registry as the agent of this host shows it to a token, for a user without credentials for the
// cluster. The variables are those of Consul's commands. agent-reads.ts decides when a command uses it.

import * as v from 'valibot';
import {
  leaseJson,
  type ReaderFacts,
  rangeJson,
  readerFactsSchema,
  readPaths,
  statusHeader,
} from '../access/acl/command-reads.ts';
import { refusingService } from '../access/acl/visible-registry.ts';
import type { ClusterClient } from '../common/client/cluster-client.ts';
import { readTokenFile } from '../common/consul/consul-options.ts';
import { ownAgentAt } from '../common/consul/own-agent.ts';
import { fetchText } from '../common/http/send-request.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { jsonAs, parseJson } from '../common/runtime/json-in.ts';
import { UsageError } from '../common/runtime/role.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import type { Call } from '../common/wire/api/call.ts';
import { type RangeRequest, RangeRequestSortOrder, type RangeResponse } from '../common/wire/api/generated/messages.ts';
import { ApiError, type Status } from '../common/wire/api/status.ts';
import { type ListedAddress, listedAddressSchema } from '../network/virtual/listed-addresses.ts';
import { ExitError, exitCodes } from './exit-error.ts';

const answerBytesMax = 64 * 1024 * 1024;
const reasonCharsMax = 300;
const defaultTimeoutMs = 5_000;
const tlsVariables = { cacert: 'CONSUL_CACERT', cert: 'CONSUL_CLIENT_CERT', key: 'CONSUL_CLIENT_KEY' };

/** Nothing at the address can read the registry for commands. */
export class NoAgent extends Error {}

/** Its methods reject with NoAgent, with an ExitError if the agent refuses the token, or with the error of the cluster. */
export interface LocalAgent {
  readonly hasToken: boolean;
  facts(call: Call): Promise<ReaderFacts>;
  virtualAddresses(call: Call): Promise<ListedAddress[]>;
  /** It has ranges and the times of leases. Default: the datacenter of the agent. */
  client(datacenter?: string): ClusterClient;
}

type Variables = Readonly<Record<string, string | undefined>>;
type Ask = (path: string, query: Record<string, string>, call: Call) => Promise<string>;

/** Throws a UsageError or StartError for invalid variables. */
export function openLocalAgent(env: Variables): LocalAgent {
  const { authority, path: socketPath, scheme, url } = ownAgentAt(env.CONSUL_HTTP_ADDR ?? '');
  const token =
    readTokenFile('CONSUL_HTTP_TOKEN_FILE', env.CONSUL_HTTP_TOKEN_FILE ?? '') ?? env.CONSUL_HTTP_TOKEN ?? '';
  if (/[^ -~]/.test(token)) throw new UsageError('CONSUL_HTTP_TOKEN: may only have printable ASCII characters');
  const { CONSUL_CACERT: cacert = '', CONSUL_CLIENT_CERT: cert = '', CONSUL_CLIENT_KEY: key = '' } = env;
  const isSecure = scheme === 'https' || /^(1|t|true)$/i.test(env.CONSUL_HTTP_SSL ?? '');
  const files = { cacert, cert, key, insecureSkipTlsVerify: false };
  const tls = isSecure ? readClientTls(files, { flags: tlsVariables }) : undefined;
  const stranger = (): Error =>
    new NoAgent(`the agent at ${url} cannot read the registry for you, which needs Rollcall 0.4.0 or later`);
  const ask: Ask = async (path, query, call) => {
    const { headers, status, text } = await fetchText({
      url: new URL(`${isSecure ? 'https' : 'http'}://${authority}${path}?${new URLSearchParams(query)}`),
      place: socketPath === undefined ? undefined : { path: socketPath },
      headers: token === '' ? {} : { 'x-consul-token': token },
      bytesMax: answerBytesMax,
      timeoutMs: call.timeoutMs ?? defaultTimeoutMs,
      tls,
    }).catch((error: unknown) => {
      const advice = /ECONNREFUSED|ENOENT/.test(messageOf(error))
        ? 'CONSUL_HTTP_ADDR names another'
        : 'it may not reach its cluster';
      throw new NoAgent(`the agent at ${url} does not answer (${messageOf(error)}); ${advice}`, { cause: error });
    });
    if (status === 200) return text;
    if (status === 404) throw stranger();
    const reason = text.trim().slice(0, reasonCharsMax);
    if (headers[statusHeader] !== undefined) throw new ApiError(Number(headers[statusHeader]) as Status, reason);
    const advice = status === 403 ? '; give a token that may read in CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE' : '';
    throw new ExitError(exitCodes.error, `the agent at ${url} answers: ${reason}${advice}`);
  };
  return {
    hasToken: token !== '',
    async facts(call) {
      const facts = jsonAs(readerFactsSchema, await ask(readPaths.facts, {}, call));
      if (facts === undefined) throw stranger();
      return facts;
    },
    virtualAddresses: async (call) => parseJson(v.array(listedAddressSchema), await ask(readPaths.virtual, {}, call)),
    client: (dc) => clientOver((path, query, call) => ask(path, { ...query, ...(dc && { dc }) }, call), url),
  };
}

function clientOver(ask: Ask, url: string): ClusterClient {
  const client: ClusterClient = {
    ...refusingService(() => new Error('the agent only reads the registry for you; run the command as root')),
    range: (request, call) => readRange(ask, request, call),
    leaseTimeToLive: async ({ id }, call) =>
      leaseJson.parse(await ask(readPaths.lease, { id: BigInt.asUintN(64, id).toString(16) }, call)),
    endpoints: [url],
    clusterId: undefined,
    endpointStatus: () => [],
    listedMembers: () => [],
    forEndpoint: () => client,
    inspectEndpoints: async () => {},
    close: async () => {},
  };
  return client;
}

/** The agent may end a page before its limit, so the caller must look at `more`. */
async function readRange(ask: Ask, request: RangeRequest, call: Call): Promise<RangeResponse> {
  const query = {
    key: request.key.toString('hex'),
    end: request.rangeEnd.toString('hex'),
    limit: String(request.limit),
    revision: String(request.revision),
    ...(request.keysOnly && { keys: '' }),
    ...(request.sortOrder === RangeRequestSortOrder.DESCEND && { reverse: '' }),
  };
  return rangeJson.parse(await ask(readPaths.range, query, call));
}
