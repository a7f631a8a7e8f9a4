// The calls that locks and elections make to a Service on behalf of a longer call. They use its
// credentials, but not its cancellation or deadline: a step that has begun is always finished, so
// that its caller knows what must be undone.

import type { Call } from '../../common/wire/api/call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';

export type InnerService = Pick<Service, 'range' | 'txn' | 'deleteRange' | 'watch' | 'leaseGrant' | 'leaseRevoke'>;

export function innerCall({ metadata, peer, certificateName }: Call): Call {
  return { metadata, certificateName, timeoutMs: undefined, peer, cancelled: false, onCancel: () => {} };
}
