// What proxies report about available instances, in words.

import { type InstanceState, stateOfLetter } from '../../../registry/overview/instance-state.ts';
import type { ProxyErrors, ServiceRow } from '../../../registry/overview/rows.ts';
import { line, short } from './shown-text.ts';

/** `passing, but 3 of 4 hosts see errors: 52 % 5xx` */
export function errorsText(state: InstanceState, { text }: ProxyErrors): string {
  return `${state === 'passing' ? state : 'available'}, but ${line(text)}`;
}

/** `web-2 is passing, but 3 of 4 hosts see errors: 52 % 5xx`; empty without errors. */
export function errorsSentence({ errors = [], ids, states }: ServiceRow): string {
  const [first] = errors;
  if (first === undefined) return '';
  const more = errors.length - 1;
  const others = more === 0 ? '' : `; ${more} more ${more === 1 ? 'instance has' : 'instances have'} errors`;
  return `${short(ids[first.index]!, 40)} is ${errorsText(stateOfLetter(states[first.index]!), first)}${others}`;
}
