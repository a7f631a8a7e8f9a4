// The flags that turn `rollcall sync consul` into a command that runs once. Every start of the
// executable loads this file, so it imports nothing.

const modeFlags = ['copy-keys', 'copy-services', 'remove', 'hand-over'] as const;
export type ConsulMode = (typeof modeFlags)[number];

/** The modes that these arguments name, with one dash or two, with or without `=value`. */
export function consulModesIn(argv: readonly string[]): readonly ConsulMode[] {
  const names = argv.map((argument) => /^--?([^=]*)/.exec(argument)?.[1]);
  return modeFlags.filter((mode) => names.includes(mode));
}
