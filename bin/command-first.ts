// Moves global flags from before a role, a sync or another command of `bin/` to after it, where that
// command reads them. Client verbs find their flags themselves.

/** `commands`: their first words. Returns `argv` if it names none of them after global flags. */
export async function withCommandFirst(
  argv: readonly string[],
  commands: readonly string[],
): Promise<readonly string[]> {
  const isFlag = (word: string | undefined): boolean => word?.startsWith('-') === true && word !== '--';
  const mayNeedIt = isFlag(argv[0])
    ? argv.some((word) => commands.includes(word))
    : argv[0] === 'sync' && isFlag(argv[1]);
  if (!mayNeedIt) return argv;
  const [{ parseFlags }, { globalOptions }] = await Promise.all([
    import('../common/config/flags.ts'),
    import('../cli/settings/global-options.ts'),
  ]);
  const [command, flags]: [string[], string[]] = [[], []];
  let rest = argv;
  do {
    let words: readonly string[];
    try {
      words = parseFlags(globalOptions, rest, 'before-rest').positionals;
    } catch {
      return argv; // The command line reports the flag.
    }
    if (words.length === 0) return argv;
    flags.push(...rest.slice(0, rest.length - words.length));
    command.push(words[0]!);
    rest = words.slice(1);
  } while (command.join() === 'sync');
  return commands.includes(command[0]!) ? [...command, ...flags, ...rest] : argv;
}
