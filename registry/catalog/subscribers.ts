// The listeners that wait for changes of single services: a load balancer, a blocked HTTP query, a
// dashboard page. A batch of changes calls only the listeners of the services that it touches, and
// each of them once.

export class SubscriberLimitError extends Error {
  override readonly name = 'SubscriberLimitError';
}

/** More subscriptions are refused. */
const subscriptionsMax = 100_000;

interface Subscription {
  readonly listener: () => void;
}

export class Subscribers {
  readonly #byLabel = new Map<string, Set<Subscription>>();
  readonly #touched = new Set<string>();
  readonly #max: number;
  #count = 0;

  constructor(max: number = subscriptionsMax) {
    this.#max = max;
  }

  /** Returns a function that ends the subscription. Throws a `SubscriberLimitError`. */
  add(label: string, listener: () => void): () => void {
    if (this.#count >= this.#max) throw new SubscriberLimitError(`more than ${this.#max} subscriptions`);
    const subscription = { listener };
    const others = this.#byLabel.get(label);
    if (others === undefined) this.#byLabel.set(label, new Set([subscription]));
    else others.add(subscription);
    this.#count++;
    return () => this.#remove(label, subscription);
  }

  has(label: string): boolean {
    return this.#byLabel.has(label);
  }

  /** The current batch changes this service. */
  touch(label: string): void {
    if (this.#byLabel.has(label)) this.#touched.add(label);
  }

  /** The current batch may change any service. */
  touchAll(): void {
    for (const label of this.#byLabel.keys()) this.#touched.add(label);
  }

  /** Ends the batch and calls the listeners. They may subscribe and unsubscribe. */
  callTouched(): void {
    if (this.#touched.size === 0) return;
    const called = [...this.#touched].flatMap((label) =>
      [...(this.#byLabel.get(label) ?? [])].map((subscription) => ({ label, subscription })),
    );
    this.#touched.clear();
    for (const { label, subscription } of called) {
      if (this.#byLabel.get(label)?.has(subscription)) subscription.listener();
    }
  }

  #remove(label: string, subscription: Subscription): void {
    const others = this.#byLabel.get(label);
    if (!others?.delete(subscription)) return;
    this.#count--;
    if (others.size === 0) this.#byLabel.delete(label);
  }
}
