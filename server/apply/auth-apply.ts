// Applies the changes of users and roles that are in the log, and the tokens that were issued.

import { apiError } from '../../common/wire/api/errors.ts';
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
} from '../../common/wire/api/generated/messages.ts';
import { decode } from '../../common/wire/protobuf/codec.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import { type AuthCommand, AuthCommandKind, AuthenticateCommand } from '../commands/generated/commands.ts';

export type AcceptToken = (command: AuthenticateCommand) => void;

export function applyAuth(store: AuthStore, { kind, request }: AuthCommand, acceptToken: AcceptToken): void {
  switch (kind) {
    case AuthCommandKind.ENABLE:
      store.enable();
      break;
    case AuthCommandKind.DISABLE:
      store.disable();
      break;
    case AuthCommandKind.AUTHENTICATE:
      acceptToken(valid(store, decode(AuthenticateCommand, request)));
      break;
    case AuthCommandKind.USER_CHANGE_PASSWORD:
      store.changePassword(decode(AuthUserChangePasswordRequest, request));
      break;
    case AuthCommandKind.USER_ADD:
      store.addUser(decode(AuthUserAddRequest, request));
      break;
    case AuthCommandKind.USER_DELETE:
      store.deleteUser(decode(AuthUserDeleteRequest, request).name);
      break;
    case AuthCommandKind.USER_GRANT_ROLE:
      store.grantRole(decode(AuthUserGrantRoleRequest, request));
      break;
    case AuthCommandKind.USER_REVOKE_ROLE:
      store.revokeRole(decode(AuthUserRevokeRoleRequest, request));
      break;
    case AuthCommandKind.ROLE_ADD:
      store.addRole(decode(AuthRoleAddRequest, request).name);
      break;
    case AuthCommandKind.ROLE_DELETE:
      store.deleteRole(decode(AuthRoleDeleteRequest, request).role);
      break;
    case AuthCommandKind.ROLE_GRANT_PERMISSION:
      store.grantPermission(decode(AuthRoleGrantPermissionRequest, request));
      break;
    case AuthCommandKind.ROLE_REVOKE_PERMISSION:
      store.revokePermission(decode(AuthRoleRevokePermissionRequest, request));
      break;
    default:
      throw new Error(`the log holds a change of users of a kind that this version does not know: ${kind}`);
  }
}

/** The password may have been changed after it was checked. */
function valid(store: AuthStore, command: AuthenticateCommand): AuthenticateCommand {
  if (!store.enabled) throw apiError('authNotEnabled');
  if (store.revision !== command.revision) throw apiError('authOldRevision');
  return { ...command, tokenDigest: Buffer.from(command.tokenDigest) };
}
