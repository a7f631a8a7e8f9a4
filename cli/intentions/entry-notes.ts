// Where an intention, or allowing or revoking one entry, does less than an operator expects. Pure.

import { contains, memberTest, parseNetwork } from '../../common/host/network.ts';
import { guardAdvice, type ReviewedIntention } from '../../network/intentions/refusals.ts';
import { type GuardRecords, noReport } from '../../network/intentions/review.ts';
import type { GuardReport } from '../../registry/records/intentions/guard-records.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import { listed } from '../format/columns.ts';
import { firstLines } from '../format/first-lines.ts';
import { guardOf } from './guard-state.ts';

export interface AllowedCaller {
  readonly list: 'callers' | 'networks';
  /** Its one spelling. */
  readonly text: string;
}

/** The other entries by which a caller or network that is not listed passes nevertheless. */
export function stillPassingNotes(
  { list, text }: AllowedCaller,
  records: GuardRecords,
  intention: Intention,
): string[] {
  const allowed = records.callers.filter(({ name }) => intention.callers.includes(name));
  if (list === 'callers') {
    const nodes = records.callers.filter(({ name }) => name === text).map(({ node }) => node);
    const ways = nodes.flatMap((node) =>
      otherWays(text, records.reports.get(node) ?? noReport, intention).map((way) => ({ node, way })),
    );
    return [...new Set(ways.map(({ way }) => way))].map(
      (way) => `${text} on ${listed(ways.filter((it) => it.way === way).map(({ node }) => node))} still passes ${way}`,
    );
  }
  const [network, isWithin] = [parseNetwork(text)!, memberTest([text])];
  const others = intention.networks.map((other) => parseNetwork(other)!);
  const callers = new Set(allowed.filter(({ addresses }) => addresses.some(isWithin)).map(({ name }) => name));
  return [
    ...others
      .filter((other) => contains(other, network))
      .map((other) => `${text} still passes by the network ${other.text}`),
    ...others
      .filter((other) => contains(network, other))
      .map((other) => `${other.text} is listed itself, so it still passes`),
    ...[...callers].map((name) => `the caller ${name} still passes from ${text}`),
  ];
}

function otherWays(caller: string, { addresses, callers }: GuardReport, intention: Intention): string[] {
  const { containers = [], users = [] } = callers.find(({ name }) => name === caller) ?? {};
  const sharing = callers.filter(
    (it) =>
      it.isWhole ||
      it.users.some((user) => users.includes(user)) ||
      it.containers.some((each) => containers.includes(each)),
  );
  const networksOf = (sources: readonly string[]) => intention.networks.filter((it) => sources.some(memberTest([it])));
  return [
    ...sharing
      .filter(({ name }) => intention.callers.includes(name))
      .map(({ isWhole, name }) => `as ${name}${isWhole ? ', which is the whole machine' : ''}`),
    ...networksOf([...addresses, ...containers]).map((network) => `by the network ${network}`),
    ...networksOf(['127.0.0.1']).map((network) => `by ${network}, at instances on its own machine`),
  ];
}

/** Why hosts cannot make these callers what their declarations say. */
export function obstacleNotes(callers: readonly string[], { reports }: GuardRecords): readonly string[] {
  const notes = [...reports].flatMap(([node, { obstacles = [] }]) =>
    obstacles.flatMap((it) => (callers.includes(it.caller) ? `${it.caller} on ${node}: ${it.text}; ${it.advice}` : [])),
  );
  return firstLines(notes);
}

/** What no guard can know: the receiver trusts the filter of a machine, which covers only the addresses of instances. */
export function limitNotes({ intention, records, service }: Omit<ReviewedIntention, 'owners'>): string[] {
  const allowed = records.callers.filter(({ name }) => intention.callers.includes(name));
  const whole = new Set(allowed.flatMap(({ isWhole, node }) => (isWhole ? node : [])));
  const receivers = new Set(records.places.flatMap((it) => (it.service === service ? it.node : [])));
  const nodes = new Set(allowed.map(({ node }) => node));
  const partial = [...nodes].filter((node) => !whole.has(node) && !(receivers.size === 1 && receivers.has(node)));
  const way = `through a load balancer or NAT on another machine that leads to ${service} and keeps the client's address`;
  return partial.length === 0 ? [] : [`every program on ${listed(partial)} can get in ${way}`];
}

/** The hosts on which an allowed caller is not admitted, because nothing there tells programs apart. */
export function unfilteredNotes(caller: string, records: GuardRecords): string[] {
  const bare = records.callers.filter(
    ({ isWhole, name, node }) => name === caller && !isWhole && guardOf(records, node) === 'none',
  );
  const hosts = listed(bare.map(({ node }) => node));
  return bare.length === 0
    ? []
    : [`${caller} on ${hosts} is a user or a container, so it passes only with a guard; run ${guardAdvice} there`];
}
