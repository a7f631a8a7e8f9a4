// What the access log says about a request, in any version of HTTP and in gRPC. Every path gets into the
// log through this file, which takes the secrets out of it. Pure.

import { maskUrl } from '../../common/runtime/mask-urls.ts';
import type { AccessRecord } from '../access-log.ts';
import { traceIdOf } from './header-fields.ts';

interface LoggedRequest {
  readonly kind: 'http' | 'grpc';
  readonly client: string | undefined;
  readonly method?: string;
  readonly host: string | undefined;
  readonly path: string;
  /** A number in HTTP, and a text in gRPC. */
  readonly status: number | string | undefined;
}

export function recordOf(request: LoggedRequest, traceparent: string | undefined): AccessRecord {
  const traceId = traceIdOf(traceparent);
  return { ...request, path: maskUrl(request.path), ...(traceId && { traceId }) };
}
