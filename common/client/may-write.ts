// Asks the cluster whether the caller may write a key, without writing it.

import type { Call } from '../wire/api/call.ts';
import { unless } from '../wire/api/errors.ts';
import { PutRequest, TxnRequest } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { putWith } from '../wire/api/txn.ts';

/** Rejects if the cluster does not answer, or does not know the caller. */
export async function mayWrite(cluster: Pick<Service, 'txn'>, key: string, call: Call): Promise<boolean> {
  // Permissions are checked for both branches, and only the empty one is carried out.
  const requestPut = PutRequest.create({ key: Buffer.from(key) });
  const request = TxnRequest.create({ failure: [putWith(requestPut)] });
  return (await unless(['permissionDenied'], () => cluster.txn(request, call))) !== undefined;
}
