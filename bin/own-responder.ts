// Finds the addresses and domains of this machine's DNS responder, for `resolver setup`. It loads the
// settings as the responder's unit does. The command's own variables and flags take precedence.

import { existsSync } from 'node:fs';
import type { ResponderFlags } from '../cli/session.ts';
import { hostSettingsPath } from '../cli/settings/host-settings.ts';
import type { Environment } from '../common/config/environment.ts';
import type { Responder } from '../common/config/forwarding-rules.ts';
import { readEnvironmentFile } from '../common/files/environment-file.ts';
import { readUserText } from '../common/files/user-file.ts';
import { codeOf, messageOf } from '../common/runtime/error-text.ts';
import { UsageError } from '../common/runtime/role.ts';
import { responderOf } from '../dns/forwarding.ts';
import { type DnsValues, readSettings } from '../dns/options.ts';
import { type HostValues, valuesOf, withHostFlags } from '../host/options.ts';
import { complain } from './process-shell.ts';
import { loadRoleSettings } from './role-settings.ts';
import { loadRole } from './roles.ts';

/** Throws a UsageError. */
export async function ownResponder({ dnsListen, domain }: ResponderFlags, own: Environment): Promise<Responder> {
  const role = isEnabled('dns') && !isEnabled('host') ? 'dns' : 'host';
  const env = { ...variablesIn(hostSettingsPath), ...variablesIn(`/etc/rollcall/rollcall-${role}.env`), ...own };
  const { values } = loadRoleSettings(role, await loadRole(role), { argv: [], env });
  const stored = role === 'dns' ? (values as DnsValues) : valuesOf('dns', values as HostValues);
  const given = { ...(dnsListen.length > 0 && { listen: dnsListen }), ...(domain.length > 0 && { domain }) };
  try {
    const responder = responderOf(readSettings({ ...stored, ...given }));
    if (responder.addresses.some(({ port }) => port === 0)) throw new UsageError('--listen: the port cannot be 0');
    return responder;
  } catch (error) {
    throw new UsageError(withHostFlags('dns', messageOf(error)), { cause: error });
  }
}

function isEnabled(role: string): boolean {
  return existsSync(`/etc/systemd/system/multi-user.target.wants/rollcall-${role}.service`);
}

function variablesIn(path: string): Environment {
  try {
    return readEnvironmentFile(readUserText(path)).variables;
  } catch (error) {
    if (codeOf(error) === 'EACCES') complain(`Warning: only root may read ${path}, so its settings do not count`);
    else if (codeOf(error) !== 'ENOENT') throw new UsageError(`${path}: ${messageOf(error)}`, { cause: error });
    return {};
  }
}
