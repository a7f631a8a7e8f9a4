// Finds out before a registration is acknowledged whether the cluster would refuse it. The token of the
// host does not tell alone, because an operator may have granted more.

import { isApiError } from '../../common/api/errors.ts';
import { PutRequest, RequestOp, TxnRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { instancePrefix } from '../../registry/model/instance-slot.ts';

const timeoutMs = 2_000;

/** False if the cluster does not answer in time: an outage must not fail a registration. */
export async function deniesService(cluster: Pick<Service, 'txn'>, node: string, service: string): Promise<boolean> {
  // Permissions are checked for both branches, and only the empty one is carried out.
  const requestPut = PutRequest.create({ key: Buffer.from(instancePrefix(service, node)) });
  const request = TxnRequest.create({ failure: [RequestOp.create({ requestPut })] });
  try {
    await cluster.txn(request, outgoingCall({ timeoutMs }));
    return false;
  } catch (error) {
    return isApiError(error, 'permissionDenied');
  }
}
