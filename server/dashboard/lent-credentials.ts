// The credentials with which a core node reads the registry for its dashboard: those of the client
// that was last allowed to read all of it. So the dashboard needs no user of its own, and nobody
// sees more through it than over the API. It writes only with those of the client that asks.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Call } from '../../common/wire/api/call.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { ClientRights } from '../../dashboard/traffic-looks.ts';

type Credentials = Pick<Call, 'metadata' | 'certificateName' | 'localUser'>;

export class LentCredentials {
  #latest: Credentials = { metadata: new Map() };

  /** The client with this call may read the whole registry. */
  lend({ metadata, certificateName, localUser }: Call): void {
    this.#latest = { metadata, certificateName, localUser };
  }

  /** `service` with these credentials, for reading and watching. */
  over(service: Service): Service {
    return {
      ...service,
      range: (request, call) => service.range(request, added(this.#latest, call)),
      watch: (call, out) => service.watch(added(this.#latest, call), out),
    };
  }
}

/** `service` with the credentials of one client, for the calls of a look at traffic. */
export function rightsOf({ metadata, certificateName, localUser }: Credentials, service: Service): ClientRights {
  const own = (call: Call): Call => added({ metadata, certificateName, localUser }, call);
  return {
    id: JSON.stringify([certificateName, localUser, ...metadata]),
    service: {
      ...service,
      put: (request, call) => service.put(request, own(call)),
      watch: (call, out) => service.watch(own(call), out),
      leaseGrant: (request, call) => service.leaseGrant(request, own(call)),
      leaseKeepAlive: (call, out) => service.leaseKeepAlive(own(call), out),
      leaseRevoke: (request, call) => service.leaseRevoke(request, own(call)),
    },
  };
}

/** The call as that of a user of this node. */
export function callAs(localUser: string, peer: string): Call {
  return added({ metadata: new Map(), localUser }, outgoingCall({ peer }));
}

function added({ metadata, certificateName, localUser }: Credentials, call: Call): Call {
  return {
    metadata: new Map([...metadata, ...call.metadata]),
    certificateName,
    localUser,
    timeoutMs: call.timeoutMs,
    peer: call.peer,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}
