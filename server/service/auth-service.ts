// The Auth calls: users, roles, and clients that authenticate. Changes go through the log.
// Passwords are hashed and checked here, before anything is proposed, so that the log has only
// hashes and applying stays fast.

import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { addressOf, proxiedPeers } from '../../common/wire/api/caller-path.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import {
  AuthDisableRequest,
  AuthEnableRequest,
  type AuthenticateRequest,
  AuthenticateResponse,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  type AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  type ResponseHeader,
  type User,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type Codec, encode } from '../../common/wire/protobuf/codec.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import type { Waiter } from '../auth/password-queue.ts';
import type { Attempt, Passwords } from '../auth/passwords.ts';
import type { Tokens } from '../auth/tokens.ts';
import { rootName } from '../auth/user-ranges.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import { AuthCommandKind, AuthenticateCommand, type Command } from '../commands/generated/commands.ts';
import type { Callers, Check } from './callers.ts';
import type { ClientName, Clients } from './client-limits.ts';
import type { Headers } from './headers.ts';
import type { ReadTurns } from './read-turns.ts';

export type AuthCalls = Extract<keyof Service, `auth${string}` | `user${string}` | `role${string}`>;

export interface AuthParts {
  readonly store: AuthStore;
  readonly callers: Callers;
  readonly passwords: Passwords;
  readonly tokens: Tokens;
  readonly headers: Headers;
  /** Like Replica's: completes once a read of the applied state is linearizable. */
  readonly linearize: () => MaybePromise<void>;
  readonly propose: (command: Command) => Promise<object>;
  readonly turns: ReadTurns;
  readonly clients: Pick<Clients, 'nameOf'>;
}

/** How often a password is checked again because users or roles changed meanwhile. */
const checksMax = 10;

const everyone: Check = () => {};
const root: Check = (permissions, requester) => permissions.root(requester);

/** All Auth calls. As in etcd, they need a majority, even those that only read. */
export function authCalls(parts: AuthParts): Pick<Service, AuthCalls> {
  const { store, callers, headers, linearize, turns } = parts;
  const read = <Request, Response>(
    checkOf: (request: Request) => Check,
    make: (header: ResponseHeader, request: Request) => Response,
  ) => {
    return async (request: Request, call: Call): Promise<Response> => {
      await linearize();
      return callers.read(call, checkOf(request), () => turns.begin(call, () => make(headers.now(), request)));
    };
  };
  /** Every change is answered with a header and nothing else. */
  const change = <Request>(kind: AuthCommandKind, codec: Codec<Request>) => {
    return async (request: Request, call: Call): Promise<{ header: ResponseHeader | undefined }> => {
      const command = { ...emptyCommand, auth: { kind, request: encode(codec, request) } };
      return headers.complete((await callers.propose(command, call)) as AuthUserAddResponse);
    };
  };
  const enable = change(AuthCommandKind.ENABLE, AuthEnableRequest);
  const addUser = change(AuthCommandKind.USER_ADD, AuthUserAddRequest);
  const changePassword = change(AuthCommandKind.USER_CHANGE_PASSWORD, AuthUserChangePasswordRequest);
  /** A user may look at itself, and at its own roles. */
  const rootOr = (isOwn: (user: string) => boolean): Check => {
    return (permissions, requester) => {
      if (requester === undefined || !isOwn(requester.user)) permissions.root(requester);
    };
  };
  return {
    authStatus: read(
      () => everyone,
      (header) => AuthStatusResponse.create({ header, enabled: store.enabled, authRevision: store.revision }),
    ),
    authEnable: enable,
    authDisable: change(AuthCommandKind.DISABLE, AuthDisableRequest),
    authenticate: (request, call) => authenticate(parts, request, call),
    userAdd: async (request, call) => {
      const hasPassword = request.name !== '' && request.options?.noPassword !== true;
      const hashedPassword = hasPassword ? await hashed(parts, request.password, call) : '';
      return addUser({ ...request, password: '', hashedPassword }, call);
    },
    userGet: read(
      ({ name }) => rootOr((user) => user === name),
      (header, { name }) => AuthUserGetResponse.create({ header, roles: store.user(name).roles }),
    ),
    userList: read(
      () => root,
      (header) => AuthUserListResponse.create({ header, users: store.userNames() }),
    ),
    userDelete: change(AuthCommandKind.USER_DELETE, AuthUserDeleteRequest),
    userChangePassword: async (request, call) => {
      // As in etcd, no password at all means that the user cannot authenticate any more.
      const hashedPassword = request.password === '' ? '' : await hashed(parts, request.password, call);
      return changePassword({ ...request, password: '', hashedPassword }, call);
    },
    userGrantRole: change(AuthCommandKind.USER_GRANT_ROLE, AuthUserGrantRoleRequest),
    userRevokeRole: change(AuthCommandKind.USER_REVOKE_ROLE, AuthUserRevokeRoleRequest),
    roleAdd: change(AuthCommandKind.ROLE_ADD, AuthRoleAddRequest),
    roleGet: read(
      ({ role }) => rootOr((user) => store.find(user)?.roles.includes(role) ?? false),
      (header, { role }) => AuthRoleGetResponse.create({ header, perm: store.permissionsOf(role) }),
    ),
    roleList: read(
      () => root,
      (header) => AuthRoleListResponse.create({ header, roles: store.roleNames() }),
    ),
    roleDelete: change(AuthCommandKind.ROLE_DELETE, AuthRoleDeleteRequest),
    roleGrantPermission: change(AuthCommandKind.ROLE_GRANT_PERMISSION, AuthRoleGrantPermissionRequest),
    roleRevokePermission: change(AuthCommandKind.ROLE_REVOKE_PERMISSION, AuthRoleRevokePermissionRequest),
  };
}

/** Only for callers that may set passwords: hashing is expensive. */
async function hashed(parts: AuthParts, password: string, call: Call): Promise<string> {
  await parts.callers.admit(call, root);
  return Buffer.from(await parts.passwords.hash(password, passwordTurn(call, parts.clients.nameOf(call), ''))).toString(
    'base64',
  );
}

/**
 * Checks a password before that matters. Once authentication is enabled, all clients log in at the
 * same time. Passwords that are known by then take no work, so no lease expires meanwhile.
 */
function checkAhead(passwords: Passwords, attempt: Attempt): void {
  // The call is over by then.
  const waiter = { path: attempt.waiter.path, cancelled: false };
  passwords.matches({ ...attempt, waiter }).catch(() => {
    // Too much else to do: the password is checked when its owner logs in.
  });
}

async function authenticate(
  parts: AuthParts,
  { name, password }: AuthenticateRequest,
  call: Call,
): Promise<AuthenticateResponse> {
  const { store, passwords, tokens, headers, linearize, propose } = parts;
  const waiter = passwordTurn(call, parts.clients.nameOf(call), name);
  for (let checks = 1; ; checks++) {
    await linearize();
    const [hashed, decoy] = [name, rootName].map((user) => passwordOf(store.find(user)));
    if (!store.enabled) {
      if (hashed !== undefined) checkAhead(passwords, { user: name, password, hashed, decoy, waiter });
      throw apiError('authNotEnabled');
    }
    const { revision } = store;
    if (!(await passwords.matches({ user: name, password, hashed, decoy, waiter }))) throw apiError('authFailed');
    const { token, announcement } = await tokens.issue(name, revision);
    if (announcement === undefined) return AuthenticateResponse.create({ header: headers.now(), token });
    const auth = { kind: AuthCommandKind.AUTHENTICATE, request: encode(AuthenticateCommand, announcement) };
    try {
      const { header } = headers.complete((await propose({ ...emptyCommand, auth })) as AuthUserAddResponse);
      return AuthenticateResponse.create({ header, token });
    } catch (error) {
      if (!isApiError(error, 'authOldRevision') || checks === checksMax) throw error;
    }
  }
}

function passwordOf(user: User | undefined): string | undefined {
  return user === undefined || user.options?.noPassword || user.password.length === 0
    ? undefined
    : user.password.toString('latin1');
}

/**
 * Finds out with whom a call takes turns for the thread that hashes passwords. Behind a proxy are many clients, so its
 * turn is divided among the addresses that it names. `client` makes the call; `user` is the name for which it has a
 * password, if any.
 */
function passwordTurn(call: Call, client: ClientName, user: string): Waiter {
  return {
    path: [client, ...proxiedPeers(call).map(addressOf), `password of ${user}`],
    get cancelled() {
      return call.cancelled;
    },
  };
}
