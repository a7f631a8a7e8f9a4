// The HTTP/1.1 and HTTP/2 sides that serve one Service with its routes: gRPC, JSON and WebSocket.

import type { Declaration } from '../../runtime/route-declaration.ts';
import { RangeResponse } from '../../wire/api/generated/messages.ts';
import { type MethodName, methods } from '../../wire/api/generated/service.ts';
import type { LargeAnswers } from '../../wire/api/large-answers.ts';
import type { Method } from '../../wire/api/method.ts';
import { WatchResponseCodec } from '../../wire/api/watch-response-codec.ts';
import type { MethodStats } from '../../wire/grpc/method-stats.ts';
import type { StreamHandler, UnaryHandler } from '../../wire/grpc/route.ts';
import { createGrpcServer, type GrpcServer, type GrpcServerOptions } from '../../wire/grpc/server.ts';
import { serverLimits } from '../../wire/http2/limits.ts';
import { orSelfEncoded } from '../../wire/protobuf/self-encoded.ts';
import { createGateway, type GatewayOptions, jsonBytesMax, maxRequestBytesDefault } from '../gateway/gateway.ts';
import { healthHandler, healthMethods } from '../operations/grpc-health.ts';
import { reflectionMethods, serveReflection } from '../operations/grpc-reflection.ts';
import type { HealthChecks } from '../operations/operations-routes.ts';
import { HttpSide } from './http-side.ts';
import { http2Side } from './http2-side.ts';

export interface ServiceSidesOptions extends GatewayOptions, Pick<GrpcServerOptions, 'onInputWait'> {
  readonly stats: (method: Method) => MethodStats;
  readonly largeAnswers: LargeAnswers;
  /** For gRPC's health service. Absent: neither that nor reflection is served. */
  readonly health: HealthChecks | undefined;
  readonly concurrentStreamsMax?: number;
}

export interface ServiceSides {
  readonly http: HttpSide;
  readonly http2: GrpcServer;
  readonly declarations: readonly Declaration[];
}

export function serviceSides(options: ServiceSidesOptions): ServiceSides {
  const { browsers, clock, health, largeAnswers, log, maxRequestBytes, stats } = options;
  const gateway = createGateway(options);
  const http2 = createGrpcServer({
    stats,
    largeAnswers,
    methods: [
      ...servedMethods(),
      ...(health === undefined ? [] : [...Object.values(healthMethods), ...reflectionMethods]),
    ],
    implement: implementation(options),
    onInputWait: options.onInputWait,
    refusal: (head) => browsers.callRefusal(head),
    clock,
    ...(maxRequestBytes === undefined ? {} : { maxRequestBytes }),
    http2: {
      concurrentStreamsMax: Math.min(options.concurrentStreamsMax ?? Infinity, serverLimits.concurrentStreamsMax),
    },
    handlerFailed: (error, path) =>
      log.error('a call failed unexpectedly', {
        where: path,
        error: error instanceof Error ? error.stack : String(error),
      }),
    fallback: http2Side({
      handle: (request, response) => gateway.handle(request, response),
      clock,
      bodyBytesMax: jsonBytesMax(maxRequestBytes ?? maxRequestBytesDefault),
    }),
  });
  return { http: new HttpSide(gateway, clock, log), http2, declarations: gateway.declarations };
}

/**
 * Every method of the service. Watch responses are encoded once for many watchers, and range
 * responses may encode themselves.
 */
function servedMethods(): Method[] {
  const range: Method = { ...methods.range, response: orSelfEncoded(RangeResponse) } as unknown as Method;
  const watch: Method = { ...methods.watch, response: new WatchResponseCodec() } as unknown as Method;
  return Object.values<Method>({ ...methods, range, watch });
}

function implementation({
  service,
  health,
  clock,
}: ServiceSidesOptions): (method: Method) => UnaryHandler | StreamHandler | undefined {
  // Reports that the server is serving only while there is a leader, so that probes move traffic
  // away. etcd always reports it.
  const ofHealth = healthHandler(() => health?.hasLeader() === true, clock);
  return (method) => {
    const handler = ofHealth(method);
    if (handler !== undefined) return handler;
    if (reflectionMethods.includes(method)) return serveReflection;
    // The table says which kind each method is, but its rows have lost their types.
    const own: unknown = service[method.name as MethodName].bind(service);
    return own as UnaryHandler | StreamHandler;
  };
}
