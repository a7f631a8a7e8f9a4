// Bugs that are planted on purpose, to show that each invariant of intentions can fail.

import { DeniedCallers } from '../../../../network/intentions/denied-callers.ts';
import type { KnownService } from '../../../../network/intentions/facts.ts';
import { Gate } from '../../../../network/intentions/gate.ts';
import { HostIntentions } from '../../../../network/intentions/host-intentions.ts';
import { HostMemory } from '../../../../network/intentions/host-memory.ts';
import { type Gathered, Knowledge, type LocalFacts } from '../../../../network/intentions/knowledge.ts';
import { KnownServices } from '../../../../network/intentions/known-services.ts';
import { ReportedGuards } from '../../../../network/intentions/reported-guards.ts';
import type { Inside, Mutation } from '../../../harness/mutation.ts';
import { intentionRules as rules } from './rules.ts';
import type { IntentionsFocus } from './simulation.ts';

export interface IntentionMutation extends Mutation, Required<IntentionsFocus> {
  readonly breaks: string;
}

function withResult<T>(change: (result: T) => T): Mutation['mutate'] {
  return (original) =>
    function (this: Inside, ...args) {
      return change(original.apply(this, args) as T);
    };
}

function withKnown(change: (known: KnownService) => Partial<KnownService>): Omit<Mutation, 'title'> {
  const mutate = withResult<ReturnType<KnownServices['update']>>((result) => ({
    ...result,
    services: result.services.map((known) => ({ ...known, ...change(known) })),
  }));
  return { target: KnownServices, member: 'update', mutate };
}

function withMachine(change: (machine: Gathered['machine']) => Partial<Gathered['machine']>): Omit<Mutation, 'title'> {
  const mutate = withResult<Gathered>((it) => ({ ...it, machine: { ...it.machine, ...change(it.machine) } }));
  return { target: Knowledge, member: 'gather', mutate };
}

export const intentionMutations: readonly IntentionMutation[] = [
  {
    title: 'a receiver admits only the first record of a caller',
    breaks: rules.admits,
    faults: [],
    changes: ['intention'],
    ...withKnown(({ callers }) => ({ callers: callers?.slice(0, 1) })),
  },
  {
    title: 'a receiver admits a machine that does not filter yet',
    breaks: rules.denies,
    faults: ['partition'],
    changes: ['intention', 'move'],
    ...withKnown(({ callers }) => ({ callers: callers?.map((it) => ({ ...it, isWhole: true })) })),
  },
  {
    title: 'a new instance does not wait for its callers',
    breaks: rules.awaits,
    faults: [],
    changes: ['move'],
    target: ReportedGuards,
    member: 'choose',
    mutate: (original) =>
      function (this: Inside, effects: object, ...rest: never[]) {
        return original.call(this, { ...effects, awaited: [] } as never, ...rest);
      },
  },
  {
    title: 'a filter from before a revocation counts again',
    breaks: rules.denies,
    faults: ['partition'],
    changes: ['intention'],
    target: KnownServices,
    member: 'denialsOf',
    mutate: () => () => new Map(),
  },
  {
    title: 'a host replaces a plan that is newer than its saved knowledge',
    breaks: rules.keeps,
    faults: ['unreadable disk', 'kill'],
    changes: ['intention'],
    target: HostIntentions,
    member: 'mayReplace',
    mutate: () => () => true,
  },
  {
    title: 'a host has no containers until the engine has listed them',
    breaks: rules.keeps,
    faults: ['kill'],
    changes: ['intention', 'container'],
    target: Knowledge,
    member: 'gather',
    mutate: (original) =>
      function (this: Inside, local: LocalFacts, ...rest: never[]) {
        return original.call(this, { ...local, containers: local.containers ?? [] } as never, ...rest);
      },
  },
  {
    title: 'a host does not read its saved intentions',
    breaks: rules.denies,
    faults: ['kill'],
    changes: ['intention'],
    target: HostMemory,
    member: 'read',
    mutate: () => async () => undefined,
  },
  {
    title: 'the proxy lets every client pass',
    breaks: rules.denies,
    faults: [],
    changes: ['intention'],
    target: Gate,
    member: 'refusalOf',
    mutate: () => () => undefined,
  },
  {
    title: 'a registration can have port 22',
    breaks: rules.spares,
    faults: [],
    changes: ['intention', 'false port'],
    ...withMachine(() => ({ reserved: [] })),
  },
  {
    title: 'the latest registration gets a port',
    breaks: rules.spares,
    faults: [],
    changes: ['intention', 'false port'],
    ...withMachine(({ claims }) => ({ claims: claims.map((it) => ({ ...it, isLate: false })).reverse() })),
  },
  {
    title: 'a host does not notice that a port has lingered long enough',
    breaks: rules.converges,
    faults: [],
    changes: ['move'],
    ...withMachine(({ claims }) => ({ claims: claims.map((it) => ({ ...it, goneMs: undefined })) })),
  },
  {
    title: 'each report has newer times',
    breaks: rules.idle,
    faults: [],
    changes: ['move'],
    target: DeniedCallers,
    member: 'all',
    mutate: withResult<{ lastMs: number }[]>((all) => {
      for (const sighting of all) sighting.lastMs++;
      return all;
    }),
  },
];
