// What the protocol handler of a connection tells the port, which closes idle connections when it
// has too many (../port/listener/connection-table.ts).

/**
 * `waiting`: no complete request has arrived yet. `idle`: between requests. `serving`: anything
 * else.
 */
export type Activity = 'waiting' | 'idle' | 'serving';

/** The protocol handler of a connection, which knows its state. */
export interface Occupant {
  readonly activity: Activity;
  /** Closes the connection; called only while it is not being served. */
  close(): void;
}
