// Lists that are replaced instead of changed, and mostly have one item or none: the attempts of a request,
// and its connections. V8 gives an array room for 17 items at its first `push`, spread or `filter`. Pure.

export const none: readonly never[] = [];

export function withItem<T>(list: readonly T[], item: T): readonly T[] {
  return list.length === 0 ? [item] : [...list, item];
}

export function withoutItem<T>(list: readonly T[], item: T): readonly T[] {
  return list.length === 1 && list[0] === item ? none : list.filter((other) => other !== item);
}
