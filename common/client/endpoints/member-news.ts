// What somebody else says the member list is. While a client has the same list, it need not read
// the list again and again. The news is only a hint: endpoints always come from the cluster itself.

import type { Member } from '../../wire/api/generated/messages.ts';

/** Equal for lists that mean the same to a client. */
export function memberListText(members: readonly Member[]): string {
  const lines = members.map(({ id, isLearner, clientUrls }) =>
    [id.toString(16), isLearner ? 'learner' : 'voter', ...clientUrls].join(' '),
  );
  return lines.sort().join('\n');
}

export class MemberNews {
  /** A `memberListText`; undefined while nobody announces changes. */
  text: string | undefined;
  readonly #listeners = new Set<() => void>();

  set(text: string | undefined): void {
    if (text === this.text) return;
    this.text = text;
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }
}
