// One call of a verb to its cluster, with the command's timeout. A failure ends the command.

import type { Call } from '../common/wire/api/call.ts';
import { type MethodName, methods, type Service } from '../common/wire/api/generated/service.ts';
import type { MessageType } from '../common/wire/protobuf/message-type.ts';
import { orExit } from './exit-error.ts';
import type { Session } from './session.ts';

type UnaryName = { [Name in MethodName]: Parameters<Service[Name]>[1] extends Call ? Name : never }[MethodName];

/** Absent fields get protobuf's defaults. Rejects with an ExitError whose cause is the cluster's error. */
export function askCluster<Name extends UnaryName>(
  session: Session,
  name: Name,
  fields: Partial<Parameters<Service[Name]>[0]> = {},
): Promise<Awaited<ReturnType<Service[Name]>>> {
  const request = (methods[name].request as MessageType<unknown>).create(fields);
  return orExit(session.client[name](request as never, session.call()) as Awaited<ReturnType<Service[Name]>>);
}
