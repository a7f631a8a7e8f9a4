// What the dashboard of a host may do with keys: the same as a client of /v1/kv with the same token.

import type { BodyReader } from '../common/port/gateway/request-body.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import type { KeyPort, TokenRights } from '../dashboard/key-door.ts';
import type { HostAcls } from '../registry/acl/host-acls.ts';
import type { ConsulUpstream } from './forward/consul-upstream.ts';
import { Refusal } from './refusal.ts';
import { type Caller, callerOf } from './requests/caller.ts';
import { withoutKvRight } from './requests/kv-answers.ts';

export interface AgentKeysOptions {
  readonly node: string;
  readonly bodies: BodyReader;
  readonly acls: HostAcls | undefined;
  readonly upstream?: ConsulUpstream | undefined;
}

export function agentKeys({ acls, bodies, node, upstream }: AgentKeysOptions): KeyPort {
  const rightsOf = async (caller: Caller): Promise<TokenRights> => {
    await caller.whenKnown();
    const view = caller.view();
    return {
      sees: (need) => view.sees(need),
      may: (need) => acls?.rules.mode !== 'enforce' || caller.may(need),
      permit(needs) {
        const denial = caller.denial(...needs);
        if (denial !== undefined) throw new ApiError(Status.PERMISSION_DENIED, denial);
      },
    };
  };
  return {
    bodies,
    host: {
      isForwarding: upstream !== undefined,
      withoutRight: withoutKvRight(node),
      rightsOf: (context) =>
        rightsOf(callerOf(context)).catch((error: unknown) => {
          if (!(error instanceof Refusal)) throw error;
          throw new ApiError(error.status === 403 ? Status.PERMISSION_DENIED : Status.UNAVAILABLE, error.message);
        }),
    },
  };
}
