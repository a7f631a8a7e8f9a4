// Version 0.1 knows users and roles, but neither passwords nor permissions: it would serve
// everyone, and end up with other data than the rest. So passwords, and enabling
// authentication, must wait until every member runs a later version. Those that are connected are
// asked; members of version 0.1 do not answer. One that is away must not keep an operator from
// securing the cluster: the handshake judges it when it comes back.

import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { AuthStore } from './auth-store.ts';

/** Under this name, members answer whether they know authentication. */
export const authQuestionName = 'knowsAuthentication';

const nothing = Buffer.alloc(0);

export interface MembersKnowAuthOptions {
  readonly store: AuthStore;
  /** The other members that are connected. */
  readonly others: () => readonly { readonly id: bigint; readonly name: string }[];
  readonly ask: (member: bigint, name: string, body: Buffer) => Promise<Buffer>;
}

export async function membersKnowAuth({ store, others, ask }: MembersKnowAuthOptions): Promise<void> {
  // From then on, the handshake between members refuses version 0.1.
  if (store.enabled) return;
  const unknown = await Promise.all(
    others().map(async ({ id, name }) => {
      const answer = await ask(id, authQuestionName, nothing).catch(() => undefined);
      return answer === undefined ? [name || id.toString(16)] : [];
    }),
  );
  const silent = unknown.flat();
  if (silent.length === 0) return;
  const text = `rollcall: every member must run a version that knows authentication, and these did not confirm it: ${silent.join(', ')}`;
  throw new ApiError(Status.FAILED_PRECONDITION, text);
}
