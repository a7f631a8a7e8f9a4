// One call of a verb to its cluster, with the command's timeout. A failure ends the command.

import type { RecordKeys, RecordStore, StoredRecord } from '../common/records/record-keys.ts';
import type { Call } from '../common/wire/api/call.ts';
import { type MethodName, methods, type Service } from '../common/wire/api/generated/service.ts';
import type { MessageType } from '../common/wire/protobuf/message-type.ts';
import { ifAllowed, orExit } from './exit-error.ts';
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

/** The cluster of a command, for the declarations of records. Its calls reject as `askCluster` does. */
export function storeOf(session: Session): RecordStore<'range' | 'put' | 'deleteRange' | 'txn'> {
  const service: Pick<Service, 'range' | 'put' | 'deleteRange' | 'txn'> = {
    range: (request, call) => orExit(session.client.range(request, call)),
    put: (request, call) => orExit(session.client.put(request, call)),
    deleteRange: (request, call) => orExit(session.client.deleteRange(request, call)),
    txn: (request, call) => orExit(session.client.txn(request, call)),
  };
  return { service, call: () => session.call() };
}

/** All records of a kind; none if this user may not read them, as with a hand-made role. */
export async function listIfAllowed<T>(session: Session, kind: RecordKeys<T>): Promise<readonly StoredRecord<T>[]> {
  return (await ifAllowed(kind.list(storeOf(session)))) ?? [];
}
