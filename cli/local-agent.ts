// The agent of this host, and the registry as it shows that to a token, for a user without credentials for the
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
import type { ClusterClient } from '../common/client/cluster-client.ts';
import type { EndpointAddress } from '../common/client/endpoints/endpoint-address.ts';
import { refusingService } from '../common/client/refusing-service.ts';
import { readTokenFile } from '../common/consul/consul-options.ts';
import { ownAgentAt } from '../common/consul/own-agent.ts';
import { secretPath } from '../common/files/secret-path.ts';
import { fetchText } from '../common/http/send-request.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { jsonAs, parseJson } from '../common/runtime/json-in.ts';
import { UsageError } from '../common/runtime/role.ts';
import { readClientTls } from '../common/tls/client-tls.ts';
import type { Call } from '../common/wire/api/call.ts';
import { type RangeRequest, RangeRequestSortOrder, type RangeResponse } from '../common/wire/api/generated/messages.ts';
import { ApiError, type Status } from '../common/wire/api/status.ts';
import { type ListedAddress, listedAddressSchema } from '../network/virtual/listed-addresses.ts';
import { ExitError, exitCodes, NoAgent } from './exit-error.ts';

const answerBytesMax = 64 * 1024 * 1024;
const reasonCharsMax = 300;
const defaultTimeoutMs = 5_000;
const filteredHeader = 'x-consul-results-filtered-by-acls';
/** The routes of the dashboard refuse in JSON. */
const pageRefusal = v.object({ message: v.string() });
const tlsVariables = { cacert: 'CONSUL_CACERT', cert: 'CONSUL_CLIENT_CERT', key: 'CONSUL_CLIENT_KEY' };

/** Its methods reject with NoAgent, with an ExitError if the agent refuses the token, or with the error of the cluster. */
export interface LocalAgent {
  readonly hasToken: boolean;
  /** Resolves for the status 200, and for 404 with an empty text. It is never retried. */
  request(request: AgentRequest): Promise<AgentAnswer>;
  facts(call: Call): Promise<ReaderFacts>;
  virtualAddresses(call: Call): Promise<ListedAddress[]>;
  /** It has ranges and the times of leases. Default: the datacenter of the agent. */
  client(datacenter?: string): ClusterClient;
}

export interface AgentRequest {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The path and the query, which are sent as they are. */
  readonly target: string;
  readonly body?: Buffer | string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface AgentAnswer {
  readonly isFound: boolean;
  readonly text: string;
  /** For a blocking query. */
  readonly index: number;
  /** ACLs have hidden a part. The agent does not say so to a client without a token. */
  readonly isFiltered: boolean;
}

type Variables = Readonly<Record<string, string | undefined>>;
type Ask = (path: string, query: Record<string, string>, call: Call) => Promise<string>;

/** Throws a UsageError or StartError for invalid variables. */
export function openLocalAgent(env: Variables, named?: EndpointAddress): LocalAgent {
  const { authority, path: socketPath, scheme, url } = named ?? ownAgentAt(env.CONSUL_HTTP_ADDR ?? '');
  const token =
    readTokenFile('CONSUL_HTTP_TOKEN_FILE', secretPath(env.CONSUL_HTTP_TOKEN_FILE ?? '')) ??
    env.CONSUL_HTTP_TOKEN ??
    '';
  if (/[^ -~]/.test(token)) throw new UsageError('CONSUL_HTTP_TOKEN: may only have printable ASCII characters');
  const { CONSUL_CACERT: cacert = '', CONSUL_CLIENT_CERT: cert = '', CONSUL_CLIENT_KEY: key = '' } = env;
  const isSecure = scheme === 'https' || /^(1|t|true)$/i.test(env.CONSUL_HTTP_SSL ?? '');
  const files = { cacert, cert, key, insecureSkipTlsVerify: false };
  const tls = isSecure ? readClientTls(files, { flags: tlsVariables }) : undefined;
  const stranger = (): Error => new NoAgent(`the agent at ${url} is not one of Rollcall`);
  const request: LocalAgent['request'] = async ({ timeoutMs = defaultTimeoutMs, ...rest }) => {
    const { headers, status, text } = await fetchText({
      ...rest,
      url: new URL(`${isSecure ? 'https' : 'http'}://${authority}`),
      place: socketPath === undefined ? undefined : { path: socketPath },
      headers: token === '' ? {} : { 'x-consul-token': token },
      bytesMax: answerBytesMax,
      timeoutMs,
      tls,
    }).catch((error: unknown) => {
      const isAbsent = /ECONNREFUSED|ENOENT/.test(messageOf(error));
      const advice = isAbsent
        ? `${named ? '--agent' : 'CONSUL_HTTP_ADDR'} names another`
        : 'it may not reach its cluster';
      throw new NoAgent(`the agent at ${url} does not answer (${messageOf(error)}); ${advice}`, { cause: error });
    });
    const [index, isFiltered] = [Number(headers['x-consul-index']) || 0, headers[filteredHeader] === 'true'];
    const refusal = status === 200 ? undefined : jsonAs(pageRefusal, text)?.message;
    if (status === 200 || (status === 404 && refusal === undefined)) {
      return { isFound: status === 200, text: status === 200 ? text : '', index, isFiltered };
    }
    const reason = (refusal ?? text).trim().slice(0, reasonCharsMax);
    if (headers[statusHeader] !== undefined) throw new ApiError(Number(headers[statusHeader]) as Status, reason);
    const may = rest.method === undefined ? 'read' : 'write';
    const isOfToken = status === 403 && !reason.includes('--kv');
    const advice = isOfToken ? `; give a token that may ${may} in CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE` : '';
    throw new ExitError(exitCodes.error, `the agent at ${url} answers: ${reason}${advice}`);
  };
  const ask: Ask = async (path, query, { timeoutMs }) => {
    const { isFound, text } = await request({ target: `${path}?${new URLSearchParams(query)}`, timeoutMs });
    if (!isFound) throw stranger();
    return text;
  };
  return {
    request,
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
