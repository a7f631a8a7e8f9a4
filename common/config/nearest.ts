// "Did you mean": finds the known name closest to a mistyped one.

/** Commands and flags that delete data, end access, take instances out or skip a safety check. */
const destructiveWords = /(?:^| )(?:del|deregister|forget|drain|retire|release|disable|disarm|compaction|rotate|yes)$/;
/** These also count as a part of a name: `revoke-role`, `ETCD_FORCE_NEW_CLUSTER`. */
const destructiveParts = /(?:^|[ _-])(?:revoke|remove|delete|restore|purge|prune|force|replace|drop)(?:$|[ _-])/i;

export function isDestructive(name: string): boolean {
  return destructiveWords.test(name) || destructiveParts.test(name);
}

/**
 * The closest of `names`, if the number of edits is at most a third of the word's length (but at
 * least two); otherwise undefined. The first one wins a tie. A destructive name is never a guess.
 */
export function nearestName(word: string, names: Iterable<string>): string | undefined {
  let best: string | undefined;
  // An edit of every character is no similarity.
  let bestDistance = Math.min(word.length, Math.max(2, Math.floor(word.length / 3)) + 1);
  for (const name of names) {
    if (Math.abs(name.length - word.length) >= bestDistance) continue;
    const distance = editDistance(word, name);
    if (distance < bestDistance) {
      best = name;
      bestDistance = distance;
    }
  }
  return best === undefined || isDestructive(best) ? undefined : best;
}

/** Longer words are not names, and would take long to compare. */
const wordCharsMax = 255;

/**
 * At most `max` of `names`: first those that are close as in `nearestName`, the closest first, then
 * those that contain the word or are contained in it (`web` and `web-frontend`).
 */
export function nearestNames(word: string, names: Iterable<string>, max: number): string[] {
  if (word === '' || word.length > wordCharsMax) return [];
  const wanted = word.toLowerCase();
  const editsMax = Math.max(2, Math.floor(word.length / 3));
  const ranked: { readonly name: string; readonly rank: number }[] = [];
  for (const name of names) {
    const known = name.toLowerCase();
    const edits = Math.abs(known.length - wanted.length) > editsMax ? editsMax + 1 : editDistance(wanted, known);
    const isPart = known !== '' && (known.includes(wanted) || wanted.includes(known));
    // An edit of every character is no similarity.
    if (edits <= editsMax && edits < Math.max(wanted.length, known.length)) ranked.push({ name, rank: edits });
    else if (isPart) ranked.push({ name, rank: editsMax + Math.abs(known.length - wanted.length) });
  }
  ranked.sort((a, b) => a.rank - b.rank || (a.name < b.name ? -1 : 1));
  return ranked.slice(0, max).map(({ name }) => name);
}

/**
 * Optimal string alignment: insertions, deletions, replacements and swaps of neighboring characters
 * cost one each.
 */
export function editDistance(a: string, b: string): number {
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let i = 1; i <= a.length; i++) {
    const current = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      let distance = Math.min(previous[j]! + 1, current[j - 1]! + 1, replaced);
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) {
        distance = Math.min(distance, beforePrevious[j - 2]! + 1);
      }
      current.push(distance);
    }
    beforePrevious = previous;
    previous = current;
  }
  return previous[b.length]!;
}
