// Keeps an agent from registering anything in the cluster of another datacenter.

import { storeWithin } from '../common/records/record-keys.ts';
import { type RoleEnvironment, StartError } from '../common/runtime/role.ts';
import { Task } from '../common/runtime/tasks/task.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { datacenterRefusal } from '../registry/sites/own-datacenter.ts';

const timeoutMs = 5_000;
/** The registrations of the last agent wait for it, and their lease is running out. */
const retry = { minMs: 100, maxMs: 1_000 } as const;

/** At most one of the two resolves, as soon as the cluster has answered. */
export interface DatacenterCheck {
  readonly accepted: Promise<void>;
  readonly refused: Promise<Error>;
  close(): Promise<void>;
}

export function checkDatacenter(service: Service, datacenter: string, environment: RoleEnvironment): DatacenterCheck {
  const [accepted, refused] = [Promise.withResolvers<void>(), Promise.withResolvers<Error>()];
  const run = async (): Promise<void> => {
    const refusal = await datacenterRefusal(storeWithin(service, timeoutMs), datacenter);
    if (refusal === undefined) accepted.resolve();
    else refused.resolve(new StartError(refusal));
  };
  const task = new Task(environment, { name: "read the name of the cluster's datacenter", run, retry });
  task.want();
  return { accepted: accepted.promise, refused: refused.promise, close: async () => void task.stop() };
}
