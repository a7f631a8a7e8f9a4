// The clients of one service at one process. Some ask now and then. One waits in a blocking query:
// it takes another answer only if it is notified and the index is greater than that of its own.

import type { HostAcls } from '../../../access/acl/host-acls.ts';
import { seenWith } from '../../../access/acl/sight.ts';
import type { Query } from '../../../registry/resolve/resolution.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';
import { atPort, wholeService } from '../../../registry/resolve/selector.ts';
import { demand } from '../journal.ts';
import type { Timeline } from '../timeline.ts';
import { secret } from './acl-operator.ts';
import { type Answer, answerOf, isSame, type Known, textOf } from './answer.ts';
import { metricsPort, readMs, rules } from './rules.ts';

export interface WatcherParts {
  /** Of the machine. */
  readonly name: string;
  readonly timeline: Timeline;
  readonly resolver: Resolver;
  readonly query: Query;
  /** If given, the clients have a token. */
  readonly acls?: HostAcls;
}

export class Watcher {
  /** The slots that any client has got. */
  readonly returned = new Set<string>();
  readonly #parts: WatcherParts;
  /** The answer of the blocking query. Undefined after an error: it then asks without an index. */
  #own: Known | undefined;
  /** The latest answer that any client got. */
  #latest: Known | undefined;
  #pendingSinceMs: number | undefined;
  /** The blocking query was notified while the answer was pending, and waits for that. */
  #isWaiting = false;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    parts.resolver.subscribe(parts.query, () => this.#take(this.#answer()));
    parts.acls?.onChange(() => this.#take(this.#answer()));
  }

  /** Also checks that each changed answer has a greater index. */
  ask(): Answer {
    const { timeline } = this.#parts;
    const answer = this.#answer();
    if (answer.kind === 'pending') {
      this.#pendingSinceMs ??= timeline.nowMs;
      const isLate = timeline.nowMs - this.#pendingSinceMs > readMs;
      return isLate ? { kind: 'error', why: 'its client has given up waiting' } : answer;
    }
    this.#pendingSinceMs = undefined;
    if (answer.kind === 'error') return answer;
    if (this.#parts.acls === undefined) this.#checkPort(answer);
    for (const slot of answer.returned) this.returned.add(slot);
    const latest = this.#latest ?? answer;
    this.#latest = answer;
    const isInOrder = answer.index > latest.index || (answer.index === latest.index && isSame(answer, latest));
    demand(isInOrder, () => this.#broken(`went from ${show(latest)} to ${show(answer)}`));
    return answer;
  }

  /** Between two events, when every notification has been delivered. */
  check(current: Answer): void {
    if (!('index' in current)) return;
    if (this.#own === undefined || this.#isWaiting) this.#take(current);
    const own = this.#own!;
    demand(isSame(own, current), () => this.#broken(`still has ${show(own)}, not ${show(current)}`));
  }

  #answer(): Answer {
    const { acls, query, resolver } = this.#parts;
    if (acls === undefined) return answerOf(resolver, query);
    const rights = acls.holderOf(secret)?.rights;
    if (rights === undefined) return { kind: 'error', why: 'the token is unknown' };
    const answer = answerOf(resolver, { ...query, selector: seenWith(query.selector ?? wholeService, rights) });
    return 'index' in answer
      ? { ...answer, index: acls.indexOf(secret, { subject: query.service, index: answer.index }) }
      : answer;
  }

  /** The instances with a port `metrics` have it with one number. */
  #checkPort({ datacenter, index, listed, returned }: Known): void {
    const { query, resolver } = this.#parts;
    if (
      (this.#latest !== undefined && index === this.#latest.index) ||
      !listed.some(({ ports }) => ports !== undefined)
    )
      return;
    const named = answerOf(resolver, {
      ...query,
      datacenter,
      selector: atPort(query.selector ?? wholeService, 'metrics'),
    });
    if (!('returned' in named)) return;
    const wanted = listed.flatMap(({ ports, slot }) => (ports !== undefined && returned.includes(slot) ? slot : []));
    const isRight =
      String(wanted.sort()) === String(named.returned.toSorted()) &&
      named.listed.every(({ port }) => port === metricsPort);
    demand(
      isRight,
      () => `${rules.ports}: ${query.service} at ${this.#parts.name} has ${textOf(named)}, not ${wanted}`,
    );
  }

  #take(answer: Answer): void {
    this.#isWaiting = answer.kind === 'pending';
    if (answer.kind === 'error') this.#own = undefined;
    else if (answer.kind !== 'pending' && answer.index > (this.#own?.index ?? -1)) this.#own = answer;
  }

  #broken(what: string): string {
    const { name, query } = this.#parts;
    return `${rules.watch}: ${query.service} in ${query.datacenter ?? 'any datacenter'} at ${name} ${what}`;
  }
}

function show(answer: Known): string {
  return `${textOf(answer)} at index ${answer.index}`;
}
