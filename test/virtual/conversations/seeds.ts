// Which conversations a test plays: ROLLCALL_TEST_CONVERSATIONS of them, from the seed
// ROLLCALL_TEST_SEED on. A seed means the same conversation whatever the two numbers are.

export function chosenSeeds(countDefault: number): number[] {
  const first = wholeNumber('ROLLCALL_TEST_SEED', 1);
  return Array.from({ length: wholeNumber('ROLLCALL_TEST_CONVERSATIONS', countDefault) }, (_, index) => first + index);
}

export function inBatches(seeds: readonly number[], size: number): number[][] {
  return Array.from({ length: Math.ceil(seeds.length / size) }, (_, at) => seeds.slice(at * size, (at + 1) * size));
}

export const replayHint = 'ROLLCALL_TEST_SEED=N ROLLCALL_TEST_CONVERSATIONS=1 plays one of them again';

function wholeNumber(name: string, fallback: number): number {
  const given = process.env[name] ?? String(fallback);
  if (!/^\d{1,10}$/.test(given)) throw new Error(`${name} must be a whole number, not "${given}"`);
  return Number(given);
}
