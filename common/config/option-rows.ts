// The usual rows of an option table: durations, and settings that are empty or off unless somebody
// sets them. cli/verb.ts has those of client commands.

/** Makes the rows below one heading of --help. A `list` may be repeated, and `items` may not. */
export function rowsIn(section: string) {
  return {
    flag: (help: string) => ({ kind: 'boolean', default: false, section, help }) as const,
    text: (placeholder: string, help: string) => ({ kind: 'string', default: '', placeholder, section, help }) as const,
    duration: (byDefault: string, help: string) => ({ kind: 'duration', default: byDefault, section, help }) as const,
    items: (placeholder: string, help: string) => ({ kind: 'list', default: '', placeholder, section, help }) as const,
    list: (placeholder: string, help: string) =>
      ({ kind: 'list', default: '', repeatable: true, placeholder, section, help }) as const,
  };
}
