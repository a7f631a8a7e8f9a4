// `--namespace`: the clients of the proxy see only the keys with a prefix, and do not see the
// prefix itself, as with etcd's grpc-proxy. Unlike there, this includes locks and elections. Calls
// about the whole cluster (members, maintenance, users and roles, leases) pass unchanged.

import type { OpenStream } from '../../common/client/service-stream.ts';
import { when, withChange, withSend } from '../../common/wire/api/call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { NamespaceKeys } from './namespace-keys.ts';

export function namespaceService(service: Service, prefix: string): Service {
  if (prefix === '') return service;
  const keys = new NamespaceKeys(Buffer.from(prefix));
  return {
    ...service,
    range: (request, call) => when(service.range(keys.addToRange(request), call), (answer) => keys.stripRange(answer)),
    put: (request, call) => when(service.put(keys.addToKey(request), call), (answer) => keys.stripPut(answer)),
    deleteRange: (request, call) =>
      when(service.deleteRange(keys.addToRange(request), call), (answer) => keys.stripDelete(answer)),
    txn: (request, call) => when(service.txn(keys.addToTxn(request), call), (answer) => keys.stripTxn(answer)),
    rangeStream: translated(service.rangeStream, {
      request: (request) => keys.addToRange(request),
      response: (response) => ({
        ...response,
        rangeResponse: response.rangeResponse && keys.stripRange(response.rangeResponse),
      }),
    }),
    watch: translated(service.watch, {
      request: (request) =>
        request.createRequest === undefined
          ? request
          : { ...request, createRequest: keys.addToInterval(request.createRequest) },
      response: (response) =>
        response.events.length === 0 ? response : { ...response, events: keys.stripEvents(response.events) },
    }),
    leaseTimeToLive: (request, call) =>
      when(service.leaseTimeToLive(request, call), (answer) => ({ ...answer, keys: keys.own(answer.keys) })),
    lock: (request, call) =>
      when(service.lock({ ...request, name: keys.add(request.name) }, call), (answer) => ({
        ...answer,
        key: keys.strip(answer.key),
      })),
    unlock: (request, call) => service.unlock(keys.addToKey(request), call),
    campaign: (request, call) =>
      when(service.campaign({ ...request, name: keys.add(request.name) }, call), (answer) => ({
        ...answer,
        leader: keys.stripLeader(answer.leader),
      })),
    proclaim: (request, call) => service.proclaim({ ...request, leader: keys.addToLeader(request.leader) }, call),
    resign: (request, call) => service.resign({ ...request, leader: keys.addToLeader(request.leader) }, call),
    leader: (request, call) =>
      when(service.leader({ ...request, name: keys.add(request.name) }, call), (answer) => ({
        ...answer,
        kv: keys.stripKv(answer.kv),
      })),
    observe: translated(service.observe, {
      request: (request) => ({ ...request, name: keys.add(request.name) }),
      response: (response) => ({ ...response, kv: keys.stripKv(response.kv) }),
    }),
  };
}

interface Translation<Request, Response> {
  readonly request: (request: Request) => Request;
  readonly response: (response: Response) => Response;
}

function translated<Request, Response>(
  open: OpenStream<Request, Response>,
  { request, response }: Translation<Request, Response>,
): OpenStream<Request, Response> {
  return (call, out) => {
    const translatedOut = withSend(out, (message) => out.send(response(message)));
    return withChange(open(call, translatedOut), request);
  };
}
