// Tells the requests of our own checks and commands from those of applications. They count as no use of a service.

/** `rollcall-agent` of HTTP checks, `rollcall` of gRPC checks, and `rollcall/VERSION` of commands and the bridge. */
const ownUserAgent = /^rollcall(?:-agent$|\/|$)/;

export function isOwnUserAgent(value: string): boolean {
  return ownUserAgent.test(value);
}
