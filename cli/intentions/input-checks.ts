// What the commands for intentions refuse before they change anything: words that name nobody, names that
// the cluster does not know, and a cluster without joining.

import { nearestNames } from '../../common/config/nearest.ts';
import { parseNetwork } from '../../common/host/network.ts';
import { authorityRecord } from '../../registry/records/access/join-records.ts';
import { callerRecords } from '../../registry/records/intentions/guard-records.ts';
import { parseAllowedNetwork } from '../../registry/records/intentions/intention.ts';
import { labelOfService, quoted } from '../../registry/records/names/dns-label.ts';
import { storeOf } from '../cluster-call.ts';
import { failure, ifAllowed } from '../exit-error.ts';
import { readAnySpelling } from '../reads/all-layouts.ts';
import { readGuardRecords } from '../reads/guard-read.ts';
import { similarServices, suggestion } from '../reads/known-names.ts';
import { readServiceNames } from '../reads/registry-read.ts';
import { serviceNameOf, usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { type AllowedCaller, obstacleNotes } from './entry-notes.ts';
import { readIntention } from './intention-record.ts';

const suggestionsMax = 3;

/** The label of the service. */
export function serviceOf(args: readonly string[], verb: string): string {
  const [word = ''] = args;
  if (word.includes('*')) throw usageError('intentions have no wildcards: name one service');
  if (parseNetwork(word)) throw usageError(`${word} is an address, but ${verb} needs the name of a service there`);
  return labelOfService(serviceNameOf(args, verb));
}

export function entryAndService(args: readonly string[], verb: string): readonly [AllowedCaller, string] {
  if (args.length !== 2) throw usageError(`${verb} needs two arguments: a caller or a network, and then the service`);
  return [entryOf(args[0]!), serviceOf(args.slice(1), verb)];
}

export function entryOf(word: string): AllowedCaller {
  if (/[:/]|^\d+(\.|$)|\.\d+\./.test(word)) {
    const parsed = parseAllowedNetwork(word);
    if ('problem' in parsed) throw usageError(parsed.problem);
    return { list: 'networks', text: parsed.value };
  }
  if (word.includes('*'))
    throw usageError(
      'intentions have no wildcards: name one caller or network; a service without an intention admits everybody',
    );
  if (!/^\w[\w.-]*$/.test(word)) throw usageError(`${quoted(word)} is neither the name of one caller nor a network`);
  return { list: 'callers', text: labelOfService(word) };
}

/** A user who may not read the CA passes, because root has given that user the right to intentions. */
export async function requireJoining(session: Session): Promise<void> {
  const isMissing = await ifAllowed(authorityRecord.getRaw(storeOf(session)).then((stored) => stored === undefined));
  if (!isMissing) return;
  const cause = 'this cluster does not use joining, so any client could claim to be any caller';
  throw failure(
    `${cause}; intentions need core nodes of Rollcall, one of them started with --init (docs/reference/security.md)`,
  );
}

export async function requireService(session: Session, service: string): Promise<void> {
  if ((await readIntention(session, service)) || (await readAnySpelling(session, service)).length > 0) return;
  const similar = await similarServices(session, service);
  throw failure(`service "${service}" does not exist (--force creates its intention in advance)${similar}`);
}

export async function readDeclaredCallers(session: Session): Promise<ReadonlySet<string>> {
  return new Set(Array.from((await callerRecords.revisions(storeOf(session))).keys(), (name) => name.split('/')[0]!));
}

/** Warns of a caller that no host declares. Rejects if it is no service either, unless it `isAccepted`. */
export async function checkCaller(session: Session, caller: string, isAccepted: boolean): Promise<void> {
  const declared = await readDeclaredCallers(session);
  if (declared.has(caller) || obstacleNotes([caller], await readGuardRecords(session)).length > 0) return;
  const cause = `no host declares the caller "${caller}"`;
  const advice = `start it with "rollcall run --uses" or the SDK, or add ${caller}=USER to --callers (ROLLCALL_HOST_CALLERS) on its host, or ${caller} for the whole machine`;
  const services = isAccepted ? [] : (await readServiceNames(session)).map(labelOfService);
  if (!isAccepted && !services.includes(caller)) {
    const similar = suggestion(nearestNames(caller, new Set([...declared, ...services]), suggestionsMax));
    throw failure(`${cause}: ${advice} (--force allows it in advance)${similar}`);
  }
  session.out.complain(`Warning: ${cause}, so this admits nobody yet; ${advice}`);
}
