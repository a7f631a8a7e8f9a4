// Bugs that are planted on purpose, to show that each invariant of the edge can fail.

import { DurableMap } from '../../../agent/store/durable-map.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { DeleteRangeRequest, type Event, RequestOp } from '../../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { DrainMarks } from '../../../registry/catalog/drain-marks.ts';
import { SilentInstances } from '../../../registry/catalog/silent-instances.ts';
import { UndecidedNames } from '../../../registry/catalog/undecided-names.ts';
import { RegistryCopy } from '../../../registry/follow/registry-copy.ts';
import type { Term } from '../../../registry/keeper/election.ts';
import { Election } from '../../../registry/keeper/election.ts';
import { FailedHosts } from '../../../registry/keeper/failed-hosts.ts';
import { ForgetDrains } from '../../../registry/keeper/forget-drains.ts';
import { Holds } from '../../../registry/keeper/holds.ts';
import { LeaseWatch } from '../../../registry/keeper/lease-watch.ts';
import { ProbeQueue } from '../../../registry/keeper/probe-queue.ts';
import { ReturnedAgents } from '../../../registry/keeper/returned-agents.ts';
import { ServingRules } from '../../../registry/keeper/serving-rules.ts';
import { drainedPrefix } from '../../../registry/model/drained-instances.ts';
import { type Instance, isServing } from '../../../registry/model/instance.ts';
import { PublishedKeys } from '../../../registry/publish/published-keys.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import type { Inside, Method, Mutation } from '../../harness/mutation.ts';
import { SimDisk } from './disk.ts';
import { rules } from './rules.ts';
import type { EdgeWorld } from './simulation.ts';

export interface EdgeMutation extends Mutation {
  readonly breaks: string;
  /** The only faults of its runs, so that a few seeds are enough. */
  readonly faults: readonly string[];
  /** Needed if fewer than one seed in ten finds the bug without it. */
  readonly world?: EdgeWorld;
}

const waitedForEverMs = 1e9;
const nothing = (): Method => () => {};

export const edgeMutations: readonly EdgeMutation[] = [
  {
    title: 'the disk acknowledges writes that it drops',
    breaks: rules.kept,
    faults: ['kill'],
    target: SimDisk,
    member: 'write',
    mutate: nothing,
  },
  {
    title: 'every lost registration counts as removed',
    breaks: rules.kept,
    faults: ['deleted registrations'],
    target: DurableMap,
    member: 'hasRemoved',
    mutate: () => () => true,
  },
  {
    title: 'readers never save their copy',
    breaks: rules.answers,
    faults: ['kill', 'partition'],
    target: RegistryCopy,
    member: 'keep',
    mutate: nothing,
  },
  {
    title: 'removals are not saved',
    breaks: rules.gone,
    faults: ['kill'],
    target: DurableMap,
    member: 'set',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return args[1] === undefined ? Promise.resolve() : original.apply(this, args);
      },
  },
  {
    title: 'an agent that restarts revokes its lease',
    breaks: rules.live,
    faults: ['SIGTERM'],
    target: Registrar,
    member: 'handOver',
    mutate: () => Registrar.prototype.stop as unknown as Method,
  },
  {
    title: 'readers do not wait for the keeper',
    breaks: rules.live,
    faults: ['long partition of agents'],
    target: SilentInstances,
    member: 'changes',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const events = original.apply(this, args) as Event[];
        return [...events, ...(this as unknown as SilentInstances).waited(waitedForEverMs, false)];
      },
  },
  {
    title: 'held instances are not probed',
    breaks: rules.dead,
    faults: ['long loss of a host'],
    target: ProbeQueue,
    member: 'add',
    mutate: nothing,
  },
  {
    title: 'readers confirm a drain that they ignore',
    breaks: rules.drain,
    faults: [],
    target: DrainMarks,
    member: 'applyTo',
    mutate: () => (_key, instance) => instance,
  },
  {
    title: 'a new keeper removes the marks of drained instances',
    breaks: rules.drain,
    faults: ['change of keeper'],
    target: ForgetDrains,
    member: 'handle',
    mutate: (original) =>
      async function (this: Inside, ...args: never[]) {
        const term = args[1] as unknown as Term;
        const requestDeleteRange = DeleteRangeRequest.create({ ...prefixRange(drainedPrefix()) });
        if (this.mutatedTerm !== term) await term.write([RequestOp.create({ requestDeleteRange })]);
        this.mutatedTerm = term;
        return original.apply(this, args);
      },
  },
  {
    title: 'the keeper counts drained instances',
    breaks: rules.live,
    faults: ['long partition of agents'],
    world: { hosts: 2, changes: ['lasting drain'], changeEveryMs: 2_000, faultEveryMs: 12_000 },
    target: ServingRules,
    member: 'standingOf',
    mutate: () => (instance) => (isServing(instance as Instance) ? 'always' : 'never'),
  },
  {
    title: 'the keeper overlooks that the other agents are silent too',
    breaks: rules.live,
    faults: ['long partition of agents'],
    world: { hosts: 3, changes: ['definition'], changeEveryMs: 8_000, faultEveryMs: 12_000 },
    target: LeaseWatch,
    member: 'fadingAmong',
    mutate: () => async () => 0,
  },
  {
    title: 'an agent that is back does not end its holds',
    breaks: rules.gone,
    faults: ['long partition of agents'],
    world: { hosts: 3, changes: ['removal', 'definition'], changeEveryMs: 1_000, faultEveryMs: 12_000 },
    target: ReturnedAgents,
    member: 'isBack',
    mutate: () => () => false,
  },
  {
    title: 'the keeper gives up a hold when the core refuses a call',
    breaks: rules.live,
    faults: ['busy core at an expiry'],
    world: { hosts: 3, changes: ['definition'] },
    target: Holds,
    member: 'begin',
    mutate: (original) =>
      function (this: Inside, losses: never) {
        // One attempt asks once for the call, and once for each loss.
        let answersLeft = 1 + (losses as unknown[]).length;
        return original.call(this, losses, (() => answersLeft-- > 0) as never);
      },
  },
  {
    title: 'a reader that starts denies a service that is about to be held',
    breaks: rules.live,
    faults: ['start of a reader at an expiry'],
    target: UndecidedNames,
    member: 'has',
    mutate: () => () => false,
  },
  {
    title: 'the keeper lists no failed hosts',
    breaks: rules.failed,
    faults: ['long loss of a host'],
    target: FailedHosts,
    member: 'handle',
    mutate: () => async () => {},
  },
  {
    title: 'readers do not notice that the keeper is gone',
    breaks: rules.keeper,
    faults: ['change of keeper'],
    target: Election,
    member: 'see',
    mutate: nothing,
  },
  {
    title: 'the index of a service stays',
    breaks: rules.watch,
    faults: [],
    target: Catalog,
    member: 'serviceRevision',
    mutate: () => () => 1,
  },
  {
    title: 'readers miss changes of nodes',
    breaks: rules.agree,
    faults: ['kill'],
    target: Catalog,
    member: 'apply',
    mutate: (original) =>
      function (this: Inside, ...[layout, events, revision]: never[]) {
        const others = (events as unknown as Event[]).filter(({ kv }) => !kv?.key.includes('/nodes/'));
        return original.call(this, layout!, others as never, revision!);
      },
  },
  {
    title: 'each audit writes the records again',
    breaks: rules.idle,
    faults: [],
    target: PublishedKeys,
    member: 'audit',
    mutate: () =>
      async function (this: Inside) {
        const keys = this as unknown as PublishedKeys;
        keys.forget([...keys.all.keys()].filter((key) => key.includes('/nodes/')));
        return false;
      },
  },
];
