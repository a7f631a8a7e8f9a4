// `acl enable` and `acl disable`: whether hosts enforce the ACLs.

import { anonymousToken, modeTexts } from '../../access/acl/acl-records.ts';
import { type AclTable, isExpired } from '../../access/acl/acl-table.ts';
import { seesNothing } from '../../access/acl/sight.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, noOptions } from '../verb.ts';
import { changeAcls, checkUsage, printOutcome } from './cluster-acls.ts';
import { hasLinks } from './token-links.ts';

const anonymousWarning =
  'Warning: under ACLs, a host without --acl-default-token-file finds no service in DNS; "rollcall doctor" lists such hosts';

export const aclEnable = defineVerb({
  name: 'acl enable',
  usage: '[--log-only] [--force]',
  summary: 'makes all hosts deny what no rule allows',
  options: {
    'log-only': flag('hosts deny nothing, and report what they would deny; see "rollcall acl status"'),
    force: flag('enforces the ACLs even if no token has any rights'),
  },
  async run({ args, session, values: { force, logOnly } }) {
    checkUsage(session, args);
    const table = await setMode(session, logOnly ? 'log-only' : 'enforce', (table) => {
      const wallMs = session.clock.wallMs();
      if (logOnly || force || table.all('tokens').some((token) => hasLinks(token) && !isExpired(token, wallMs))) return;
      const advice = 'run "rollcall acl import" or "rollcall acl bootstrap" first, or add --force';
      throw new ExitError(exitCodes.error, `no token has any rights, so every request would be denied; ${advice}`);
    });
    const anonymous = table.get('tokens', anonymousToken.id);
    if (anonymous === undefined || seesNothing(table.rightsOf(anonymous, ''))) session.out.complain(anonymousWarning);
    return 0;
  },
});

export const aclDisable = defineVerb({
  name: 'acl disable',
  usage: '',
  summary: 'turns ACLs off, and keeps the policies and tokens',
  options: noOptions,
  async run({ args, session }) {
    checkUsage(session, args);
    await setMode(session, 'off');
    return 0;
  },
});

/** Also `off` is stored: without a mode, hosts assume that the cluster has lost its ACLs. */
async function setMode(session: Session, mode: AclMode, check?: (table: AclTable) => void): Promise<AclTable> {
  const { table } = await changeAcls(session, (table) => {
    check?.(table);
    return { table, batches: [[{ mode }]] };
  });
  printOutcome(session, modeTexts[mode], { mode });
  return table;
}
