// `downgrade validate|enable|cancel` (etcdctl 3.5 and newer).

import {
  DowngradeRequestDowngradeAction as Action,
  DowngradeResponse,
} from '../../common/wire/api/generated/messages.ts';
import { askCluster } from '../cluster-call.ts';
import { badArgs } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';

function targetOf(args: readonly string[]): string {
  const [version, ...more] = args;
  if (version === undefined) throw badArgs('TARGET_VERSION not provided');
  if (more.length > 0) throw badArgs('too many arguments');
  if (version === '') throw badArgs('target version not provided');
  return version;
}

async function ask(
  session: Session,
  { word, action, version }: { readonly word: string; readonly action: Action; readonly version: string },
): Promise<number> {
  const response = await askCluster(session, 'downgrade', { action, version });
  const text = `Downgrade ${word} success, cluster version ${response.version}`;
  session.printer.plain({ type: DowngradeResponse, response, text });
  return 0;
}

export const downgradeValidate = defineVerb({
  name: 'downgrade validate',
  usage: 'TARGET_VERSION',
  summary: 'checks whether the cluster can be downgraded',
  options: noOptions,
  run: ({ args, session }) => ask(session, { word: 'validate', action: Action.VALIDATE, version: targetOf(args) }),
});

export const downgradeEnable = defineVerb({
  name: 'downgrade enable',
  usage: 'TARGET_VERSION',
  summary: 'allows members of an older version',
  options: noOptions,
  run: ({ args, session }) => ask(session, { word: 'enable', action: Action.ENABLE, version: targetOf(args) }),
});

export const downgradeCancel = defineVerb({
  name: 'downgrade cancel',
  usage: '',
  summary: 'cancels an enabled downgrade',
  options: noOptions,
  run: ({ session }) => ask(session, { word: 'cancel', action: Action.CANCEL, version: '' }),
});
