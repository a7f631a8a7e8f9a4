// `auth enable|disable|status`.

import { isApiError } from '../../common/wire/api/errors.ts';
import {
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthStatusResponse,
  AuthUserGrantRoleRequest,
} from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs, orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';

const root = 'root';

export const authEnable = defineVerb({
  name: 'auth enable',
  usage: '',
  summary: 'turns authentication on',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('auth enable command does not accept any arguments');
    await orExit(enable(session));
    session.out.write('Authentication Enabled\n');
    return 0;
  },
});

/** If the user root lacks the role root, this grants it, like etcdctl. */
async function enable(session: Session): Promise<void> {
  const ask = (): unknown => session.client.authEnable(AuthEnableRequest.create(), session.call());
  try {
    await ask();
  } catch (error) {
    if (!isApiError(error, 'rootRoleNotExist')) throw error;
    await session.client.roleAdd(AuthRoleAddRequest.create({ name: root }), session.call());
    await session.client.userGrantRole(AuthUserGrantRoleRequest.create({ user: root, role: root }), session.call());
    await ask();
  }
}

export const authDisable = defineVerb({
  name: 'auth disable',
  usage: '',
  summary: 'turns authentication off',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('auth disable command does not accept any arguments');
    await askCluster(session, 'authDisable');
    session.out.write('Authentication Disabled\n');
    return 0;
  },
});

export const authStatus = defineVerb({
  name: 'auth status',
  usage: '',
  summary: 'shows whether authentication is on',
  options: noOptions,
  async run({ args, session }) {
    if (args.length !== 0) throw badArgs('auth status command does not accept any arguments');
    const response = await askCluster(session, 'authStatus');
    const text = `Authentication Status: ${response.enabled}\nAuthRevision: ${response.authRevision}`;
    session.printer.plain({ type: AuthStatusResponse, response, text });
    return 0;
  },
});
