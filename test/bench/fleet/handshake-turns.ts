// Lets only some light clients of a process join or renew at the same time. The handshakes of more would take the
// process so long that the leases of its other clients expired, which real hosts do not do to each other.

const holdersMax = 64;

const waiting: (() => void)[] = [];
let holders = 0;

/** Resolves with the function that ends the turn. Calling that again has no effect. */
export async function handshakeTurn(): Promise<() => void> {
  if (holders < holdersMax) holders++;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  let hasEnded = false;
  return () => {
    if (hasEnded) return;
    hasEnded = true;
    const next = waiting.shift();
    if (next === undefined) holders--;
    else next();
  };
}
