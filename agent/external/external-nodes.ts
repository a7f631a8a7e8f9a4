// Writes the nodes and services that clients register through Consul's catalog API. Another agent
// may change the same node at the same time, so a transaction compares every key that it changes
// with the version on which the change is based.

import { toWrite } from '../../access/acl/rights.ts';
import { retryOnConflict } from '../../common/client/conflicts.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { shellWord } from '../../common/shell-word.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { type RequestOp, TxnRequest, type TxnResponse } from '../../common/wire/api/generated/messages.ts';
import { onlyIf } from '../../common/wire/api/txn.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { forgetNode } from '../../registry/forget-node.ts';
import { type ChangeNote, noteOperation, withOptionalNote } from '../../registry/records/journal/change-note.ts';
import { requestSource } from '../definitions/consul-registration.ts';
import { FieldReader, formatProblem, noEffect, type Problem } from '../definitions/field-reader.ts';
import type { IgnoredFields } from '../definitions/ignored-fields.ts';
import { Refusal } from '../refusal.ts';
import type { Permit } from '../sources/local-needs.ts';
import type { CatalogRoom } from './catalog-room.ts';
import { changeNeeds, namedNeeds, removalNeeds } from './change-needs.ts';
import { changesNode, type ExternalNode, withoutRemoved, withRegistration } from './external-node.ts';
import { readExternalRegistration, readExternalRemoval } from './read-external.ts';
import { type HolderSources, removalProblem } from './running-holder.ts';
import { changeOf, type NodeChange, readStoredNode, type StoredNode } from './stored-node.ts';

/** etcd's default --max-txn-ops is 128. A node with more services takes several transactions. */
const keysPerTransaction = 100;
const attemptsMax = 5;
const callTimeoutMs = 5000;
/** Clients expect to read what they have written. */
const shownWithinMs = 3000;
/** The change of another client may be of a key that the catalog does not have. */
const retryAfterMs = 100;

export interface ExternalNodesOptions extends HolderSources {
  readonly ignored: IgnoredFields;
  readonly room: CatalogRoom;
  /** The catalog shows a change of this node. Its client gets the answer when this resolves. */
  readonly onChanged: (node: string) => Promise<void>;
  readonly registry: {
    current(): Promise<Catalog>;
    /** Resolves when the catalog has this revision of the store, or after `waitMs`. */
    reached(revision: number, waitMs: number): Promise<void>;
    /** For how long the cluster has been unavailable; 0 while it is not. */
    readonly lostForMs: number;
  };
}

export class ExternalNodes {
  readonly #options: ExternalNodesOptions;

  constructor(options: ExternalNodesOptions) {
    this.#options = options;
  }

  /**
   * Both methods resolve when the catalog shows the change. They reject with a Refusal. `by`: for
   * the journal.
   */
  async register(body: unknown, by: string, permit: Permit): Promise<void> {
    const ignored: Problem[] = [];
    const registration = readBody(body, readExternalRegistration, ignored);
    const named = [registration.service?.id ?? '', ...registration.checks.map(({ serviceId }) => serviceId)];
    const subject = { name: registration.name, ids: new Set(named) };
    await this.#change(subject, noteBy(by, this.#options.node, false), (before) => {
      permit(...namedNeeds(before, registration));
      const outcome = withRegistration(before, registration, this.#options.clock.wallMs());
      if ('problem' in outcome) throw new Refusal(outcome.isOfAgent ? 409 : 400, outcome.problem);
      permit(...changeNeeds(registration.name, { before, after: outcome.after }));
      this.#options.ignored.log({ node: registration.name }, [...ignored, ...outcome.ignored.map(setByAgent)]);
      return outcome.after;
    });
  }

  async deregister(body: unknown, by: string, permit: Permit): Promise<void> {
    const ignored: Problem[] = [];
    const removal = readBody(body, readExternalRemoval, ignored);
    this.#options.ignored.log({ node: removal.name }, ignored);
    if (removal.serviceId === undefined && removal.checkId === undefined) {
      await this.#forget(removal.name, (name) => permit(toWrite('node', name)));
    }
    const ids = removal.serviceId === undefined ? undefined : new Set([removal.serviceId]);
    await this.#change({ name: removal.name, ids }, noteBy(by, this.#options.node, true), async (before) => {
      const orElse = toWrite('node', before.node?.name ?? removal.name);
      permit(...removalNeeds(before, removal).map((need) => ({ ...need, orElse })));
      const problem = await removalProblem(this.#options, before, removal).catch((error) =>
        this.#refuse(error, { name: removal.name, sides: [before] }),
      );
      if (problem !== undefined) throw new Refusal(409, problem);
      return withoutRemoved(before, removal, this.#options.clock.wallMs());
    });
  }

  /** Removes a host from the lists if it has failed. `vet` gets its own name. */
  async #forget(name: string, vet: (name: string) => void): Promise<void> {
    const { registry, service } = this.#options;
    const catalog = await registry.current();
    const node = catalog.failed.node(name);
    vet(node?.name ?? catalog.node(name)?.name ?? name);
    if (node === undefined) return;
    const { revision } = catalog;
    await forgetNode(service, node.name, () => outgoingCall({ timeoutMs: callTimeoutMs })).catch((error) =>
      refuseWith(error, `only keepers may forget a failed node; as root, run: rollcall node forget ${node.name}`),
    );
    await registry.reached(revision + 1, shownWithinMs);
  }

  /** `ids`: the instances that the change names. The others are read only if the node changes, which they inherit from. */
  async #change(
    { name, ids }: { readonly name: string; readonly ids: ReadonlySet<string> | undefined },
    note: ChangeNote,
    change: (before: StoredNode) => MaybePromise<ExternalNode>,
  ): Promise<void> {
    const { registry, room, service } = this.#options;
    const exhausted = (): Error => new Refusal(500, `Node: ${name} is being changed by others; try again`);
    await retryOnConflict({ attemptsMax, exhausted }, async () => {
      const catalog = await registry.current();
      const plan = async (only?: ReadonlySet<string>) => {
        const before = await readStoredNode(service, catalog, name, only).catch((error) =>
          this.#refuse(error, { name }),
        );
        return { before, after: await change(before) };
      };
      const part = await plan(ids);
      const isEnough = ids === undefined || !changesNode(part) || catalog.membersOn(name).length === 0;
      const { after, before } = isEnough ? part : await plan();
      const parts = changeOf(before, after);
      // Without the cluster, nobody knows whether it is still so.
      if (parts.success.length === 0 && registry.lostForMs > 0) this.#refuse('it is not reachable', { name });
      const write = async (): Promise<boolean> => {
        const { revision, succeeded } = await this.#write(parts, note).catch((error) =>
          this.#refuse(error, { name, sides: [before, after] }),
        );
        await registry.reached(revision, succeeded ? shownWithinMs : retryAfterMs);
        return succeeded;
      };
      const succeeded = await room.counted({ operations: parts.success, before: [before], catalog }, write, Boolean);
      if (succeeded && parts.success.length > 0) await this.#options.onChanged(before.node?.name ?? name);
      return succeeded || undefined;
    });
  }

  async #write(
    { compare, overrides, success }: NodeChange,
    note: ChangeNote,
  ): Promise<{ succeeded: boolean; revision: number }> {
    let revision = 0;
    for (let start = 0; start < success.length; start += keysPerTransaction) {
      const end = start + keysPerTransaction;
      const parts = { compare: compare.slice(start, end), success: success.slice(start, end), overrides };
      const { header, succeeded } = await this.#call(parts, noteOperation(this.#options.node, note));
      revision = header?.revision ?? 0;
      if (!succeeded) return { succeeded, revision };
    }
    return { succeeded: true, revision };
  }

  #call({ compare, overrides, success }: NodeChange, note: RequestOp): Promise<TxnResponse> {
    return withOverridesAndNote(overrides, note, (notes) =>
      this.#options.service.txn(
        TxnRequest.create({ compare: [...compare], success: [...success, ...notes] }),
        outgoingCall({ timeoutMs: callTimeoutMs }),
      ),
    );
  }

  /** `sides`: the node before and after the change, whose services the right has to cover. */
  #refuse(error: unknown, { name, sides = [] }: { name: string; sides?: readonly ExternalNode[] }): never {
    const services = new Set(sides.flatMap(({ instances }) => [...instances.values()].map(({ service }) => service)));
    const flags = [
      ['--agent', this.#options.node],
      ['--external-nodes', name],
      ['--services', [...services].join()],
    ];
    const words = flags.filter(([, value]) => value !== '').map(([flag, value]) => `${flag} ${shellWord(value!)}`);
    const advice = `to allow it: rollcall auth setup ${words.join(' ')}`;
    return refuseWith(error, `the user of this agent may not write the keys of that node; ${advice}`);
  }
}

/** Calls `change` with as many of the optional operations as the cluster takes. */
export function withOverridesAndNote<Result>(
  overrides: readonly RequestOp[],
  note: RequestOp | undefined,
  change: (optional: readonly RequestOp[]) => MaybePromise<Result>,
): Promise<Result> {
  const together = overrides.length > 1 ? onlyIf([], ...overrides) : overrides[0];
  return withOptionalNote(note, (notes) => withOptionalNote(together, (kept) => change([...kept, ...notes])));
}

/** A change has the state of the instance as its cause, a deletion has none. */
export function noteBy(by: string, node: string, isRemoval: boolean): ChangeNote {
  return { by, why: isRemoval ? `deregistered over the HTTP API of the agent on ${node}` : '' };
}

export function setByAgent(field: string): Problem {
  return noEffect({ source: requestSource, line: undefined, field }, 'the agent of the node sets it');
}

/** Throws a Refusal. `ignored` collects the fields without effect. */
export function readBody<T>(
  body: unknown,
  parse: (body: unknown, reader: FieldReader) => T | undefined,
  ignored: Problem[] = [],
): T {
  const reader = new FieldReader(requestSource, { ignored });
  const parsed = parse(body, reader);
  if (parsed === undefined) throw new Refusal(400, reader.problems.map(formatProblem).join('\n'));
  return parsed;
}

function refuseWith(error: unknown, adviceIfDenied: string): never {
  const message = messageOf(error);
  const isDenied = /permission denied/.test(message);
  const advice = isDenied ? `; ${adviceIfDenied}` : '';
  throw new Refusal(isDenied ? 403 : 500, `the cluster did not accept the change: ${message}${advice}`);
}
