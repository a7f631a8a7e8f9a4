// Tells the requests of our own checks and commands from those of applications. They count as no use of a service.

/** `rollcall-agent` of HTTP checks, `rollcall` of gRPC checks, and `rollcall/VERSION` of commands and the bridge. */
const ownUserAgent = /^rollcall(?:-agent$|\/|$)/;

export function isOwnUserAgent(value: string): boolean {
  return ownUserAgent.test(value);
}

/** `fields` has names and values in turn. */
export function hasOwnUserAgent(fields: readonly string[]): boolean {
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at]!;
    if (name.length === 10 && name.toLowerCase() === 'user-agent') return isOwnUserAgent(fields[at + 1]!);
  }
  return false;
}
