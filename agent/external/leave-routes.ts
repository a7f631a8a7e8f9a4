// Consul's agent/leave and agent/force-leave: a host removes itself, or a script says that another is gone.
// A host that is said to be gone may in fact run, so force-leave never removes what a lease still keeps.

import { toWrite } from '../../access/acl/rights.ts';
import { writes } from '../../access/acl/route-needs.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { forgetNode, markAsLeft, wasMember } from '../../registry/forget-node.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { Refusal } from '../refusal.ts';
import type { ApiAccess } from '../requests/api-access.ts';
import { callerOf } from '../requests/caller.ts';
import { clientText } from '../requests/client-text.ts';
import { asked } from '../requests/kv-answers.ts';
import { answerDone } from '../requests/text-answers.ts';
import type { ExternalNodesOptions } from './external-nodes.ts';

const timeoutMs = 5_000;
/** A host that has just left, or just failed, is in no list until the keeper has written that. */
const looks = { count: 3, pauseMs: 1_000 } as const;
/** Clients expect to read what they have written. */
const shownWithinMs = 3_000;

export interface LeaveRoutesOptions extends RoleEnvironment, Pick<ExternalNodesOptions, 'node' | 'registry'> {
  readonly access: Pick<ApiAccess, 'isAdministrator'>;
  readonly service: Service;
  /** Removes the registrations of this host. Never rejects. */
  readonly deregister: () => Promise<void>;
}

export function addLeaveRoutes(router: Routes, options: LeaveRoutesOptions): void {
  const { access, deregister, leave, log, node } = options;
  router.put(
    '/v1/agent/leave',
    writes(() => [toWrite('agent', node)]),
    async (context) => {
      if (leave === undefined) throw new Refusal(400, 'this process cannot leave; send it SIGINT');
      if (!(await access.isAdministrator(context.req, toWrite('agent', node)))) {
        throw new Refusal(
          403,
          "Permission denied: only root, the host's own user, or a client with a token may stop this host",
        );
      }
      log.warn('leaving, as a client has asked', { by: clientText(context) });
      // A script may switch the machine off as soon as it has the answer.
      await deregister();
      answerDone(context);
      leave();
    },
  );
  router.put('/v1/agent/force-leave/:node', writes('per change'), async (context) => {
    callerOf(context).permit(toWrite('operator'));
    await asked(() => forceLeave(context.params.node ?? '', options));
    answerDone(context);
  });
}

async function forceLeave(name: string, options: LeaveRoutesOptions): Promise<void> {
  const { clock, node, registry, service } = options;
  const call = (): Call => outgoingCall({ timeoutMs });
  const refuse = (error: unknown): never => {
    if (!isApiError(error, 'permissionDenied')) throw error;
    const advice = `as root, run "rollcall node forget NODE", or allow it with "rollcall auth setup --keeper ${node}"`;
    throw new Refusal(403, `Permission denied: only keepers may remove another node; ${advice}`);
  };
  // As in Consul, a host that runs stays.
  if (name.toLowerCase() === node.toLowerCase()) return;
  for (let look = 1; look <= looks.count; look++) {
    const catalog = await registry.current();
    const [failed, listed, { revision }] = [catalog.failed.node(name), catalog.node(name), catalog];
    if (failed !== undefined) {
      await forgetNode(service, failed.name, call).catch(refuse);
      await registry.reached(revision + 1, shownWithinMs);
      return;
    }
    if (listed?.external !== undefined && !listed.external.isCopy) {
      throw new Refusal(404, `the node ${quoted(name)} has no agent; remove it with /v1/catalog/deregister`);
    }
    const isLive = listed !== undefined && listed.external === undefined;
    if (isLive && (await markAsLeft(service, listed.name, call).catch(refuse))) return;
    const isLast = look === looks.count;
    if (isLast && (await wasMember(service, name, { call, wallMs: clock.wallMs() }))) return;
    if (!isLast) await sleep(clock, looks.pauseMs);
  }
  throw new Refusal(404, `No node found with name ${quoted(name)}`);
}
