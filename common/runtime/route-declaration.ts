// What a role says about each of its HTTP routes: the right that a client needs for it.
// ../port/routes/routes.ts enforces it.

/**
 * - `public`: everybody who can connect.
 * - `read`, `write`: may see, or also change, what this process knows. The port says who may.
 * - `cluster`: the route only makes calls with its client's credentials, and the cluster decides.
 * - `member`: another core node, on the peer port.
 * - `machine`: proves that it has a key. The route compares it with the recorded one, or needs a token.
 */
export type Right = 'public' | 'read' | 'write' | 'cluster' | 'member' | 'machine';

/** A right, with what the guard of the port needs to decide in more detail. */
export interface Access {
  readonly right: Right;
  readonly needs?: unknown;
}

export interface Declaration extends Access {
  /** `ALL` for a handler that tells the methods apart itself. */
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE' | 'ALL';
  /** A pattern of @koa/router. */
  readonly path: string;
}
