// Bugs that are planted on purpose, to show that each invariant of the edge can fail.

import { AclTable } from '../../../access/acl/acl-table.ts';
import { RightsIndexes } from '../../../access/acl/rights-indexes.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { DurableMap } from '../../../common/runtime/disk/durable-map.ts';
import {
  DeleteRangeRequest,
  type Event,
  type KeyValue,
  RequestOp,
} from '../../../common/wire/api/generated/messages.ts';
import { Rotation, type Wish } from '../../../proxy/balance/rotation.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { RoutingTable } from '../../../registry/catalog/routing-table.ts';
import { SilentInstances } from '../../../registry/catalog/silent-instances.ts';
import { UndecidedNames } from '../../../registry/catalog/undecided-names.ts';
import { RegistryCopy } from '../../../registry/follow/registry-copy.ts';
import { Election, type Term } from '../../../registry/keeper/election.ts';
import { FailedHostsDuty } from '../../../registry/keeper/failed-hosts.ts';
import { ForgetDrains } from '../../../registry/keeper/forget-drains.ts';
import { Holds } from '../../../registry/keeper/holds.ts';
import { LeaseWatch } from '../../../registry/keeper/lease-watch.ts';
import { ProbeQueue } from '../../../registry/keeper/probe-queue.ts';
import { ReturnedAgents } from '../../../registry/keeper/returned-agents.ts';
import { ServingRules } from '../../../registry/keeper/serving-rules.ts';
import { PublishedKeys, type Put } from '../../../registry/publish/published-keys.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import { DrainMarks } from '../../../registry/records/drains/drain-marks.ts';
import { drainedPrefix } from '../../../registry/records/drains/drained-instances.ts';
import { type Instance, isServing } from '../../../registry/records/instances/instance.ts';
import { Reserve } from '../../../server/cluster/reserve.ts';
import { LogicalSize } from '../../../server/mvcc/logical-size.ts';
import { Exporter } from '../../../sync/consul/exporter.ts';
import { OwnIdentity } from '../../../sync/consul/own-identity.ts';
import type { Inside, Method, Mutation } from '../../harness/mutation.ts';
import { SimDisk } from './disk.ts';
import { rules } from './rules.ts';
import type { EdgeWorld } from './simulation.ts';
import { otherCluster } from './sources.ts';

export interface EdgeMutation extends Mutation {
  readonly breaks: string;
  /** The only faults of its runs, so that a few seeds are enough. */
  readonly faults: readonly string[];
  /** Needed if fewer than one seed in ten finds the bug without it. */
  readonly world?: EdgeWorld;
}

const waitedForEverMs = 1e9;
const withSyncs: EdgeWorld = { hasSyncs: true, hosts: 1 };
const nothing = (): Method => () => {};

export const edgeMutations: readonly EdgeMutation[] = [
  {
    title: 'a full store has no reserve for discovery',
    breaks: rules.dead,
    faults: [],
    world: { isCareless: true, changes: ['crash'], changeEveryMs: 3_000 },
    target: Reserve,
    member: 'take',
    mutate: () => () => false,
  },
  {
    title: 'history is never compacted early',
    breaks: rules.heals,
    faults: [],
    world: { isCareless: true, hosts: 1 },
    target: LogicalSize,
    member: 'revisionFreeing',
    mutate: nothing,
  },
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
    target: FailedHostsDuty,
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
    member: 'seemIntact',
    mutate: () =>
      async function (this: Inside) {
        const keys = this as unknown as PublishedKeys;
        keys.forget([...keys.all.keys()].filter((key) => key.includes('/nodes/')));
        return false;
      },
  },
  {
    title: 'a mark covers only its own key',
    breaks: rules.drainFollows,
    faults: [],
    world: withSyncs,
    target: DrainMarks,
    member: 'change',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [kv, isSet] = args as unknown as [KeyValue, boolean];
        const value = Buffer.from(`{"since":1,"process":"${/vm-\d/i.exec(String(kv.key))?.[0].toLowerCase()}/nobody"}`);
        return original.call(this, { ...kv, value } as never, isSet as never);
      },
  },
  {
    title: 'a new key inherits no mark',
    breaks: rules.drainFollows,
    faults: [],
    world: withSyncs,
    target: PublishedKeys,
    member: 'put',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const put = args[0] as unknown as Put;
        return original.call(this, { ...put, record: { ...put.record, subject: put.key } } as never);
      },
  },
  {
    title: "readers ignore Consul's maintenance",
    breaks: rules.twin,
    faults: [],
    world: withSyncs,
    target: DrainMarks,
    member: 'see',
    mutate: nothing,
  },
  {
    title: 'the bridge takes the id of another cluster for its own',
    breaks: rules.own,
    faults: [],
    world: withSyncs,
    target: OwnIdentity,
    member: 'ids',
    mutate: (original) =>
      function (this: Inside) {
        return (original.call(this) as string[] | undefined)?.concat(otherCluster);
      },
  },
  {
    title: 'the bridge leaves a service out',
    breaks: rules.converges,
    faults: [],
    world: withSyncs,
    target: Exporter,
    member: 'review',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return String(args[0]) === 'canary' ? undefined : original.apply(this, args);
      },
  },
  {
    title: 'a reader takes the loss of the mode for "off"',
    breaks: rules.closed,
    faults: ['loss of the ACLs', 'damaged file'],
    world: { faultEveryMs: 2_000 },
    target: AclTable,
    member: 'lastMode',
    mutate: () => () => 'off',
  },
  {
    title: 'the index ignores rights',
    breaks: rules.watch,
    faults: [],
    target: RightsIndexes,
    member: 'indexOf',
    mutate: () => (_stamp, read) => (read as { index: number }).index,
  },
  {
    title: 'a new reader does not count the leases',
    breaks: rules.live,
    faults: ['start of a reader at an expiry'],
    world: { changes: ['crash', 'maintenance'], hosts: 3 },
    target: SilentInstances,
    member: 'hasUnseenExpiries',
    mutate: () => () => false,
  },
  {
    title: 'the keeper counts on hidden instances',
    breaks: rules.live,
    faults: ['long partition of agents'],
    world: { hasRules: true, hosts: 2, changes: ['definition'], changeEveryMs: 20_000, faultEveryMs: 12_000 },
    target: ServingRules,
    member: 'splitOf',
    mutate: () => () => [],
  },
  {
    title: 'a retry stays with the tag of its first attempt',
    breaks: rules.split,
    faults: [],
    world: { hasRules: true, hosts: 3 },
    target: Rotation,
    member: 'next',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const next = original.apply(this, args) as ReturnType<Rotation['next']>;
        const [{ tried }] = args as unknown as [Wish];
        return tried.every((load) => load!.instance.tags[0] === next?.instance.tags[0]) ? next : undefined;
      },
  },
  {
    title: 'the saved copy lacks the rules',
    breaks: rules.lastRules,
    faults: ['start of a reader without the core'],
    world: { hasRules: true, hosts: 1, faultEveryMs: 12_000 },
    target: RoutingTable,
    member: 'rows',
    mutate: () => () => [],
  },
];
