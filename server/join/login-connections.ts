// Accepts the certificate of a `rollcall login` only while its user exists, and closes its connections when that ends.
// Some calls need no user, and a certificate alone would go on allowing those.

import type { X509Certificate } from 'node:crypto';
import { messageOf } from '../../common/runtime/error-text.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';

export interface Connection {
  destroy(): void;
  once(event: 'close', listener: () => void): void;
}

export class LoginConnections {
  /** Replaced when the node is open; nobody connects before. It asks the majority for a user that it does not know. */
  isUser = async (_name: string): Promise<boolean> => false;
  /** With the name of its user. */
  readonly #open = new Map<Connection, string>();

  /** Why the certificate is refused, in a sentence about it. */
  async objection(certificate: X509Certificate, socket: Connection): Promise<string | undefined> {
    const user = commonNameOf(certificate) ?? '';
    this.#open.set(socket, user);
    socket.once('close', () => this.#open.delete(socket));
    return this.isUser(user).then(
      (isUser) => (isUser ? undefined : `its login "${user}" has ended`),
      (error: unknown) => `it cannot be checked now: ${messageOf(error)}`,
    );
  }

  /** These users have been deleted. */
  end(users: ReadonlySet<string>): void {
    for (const [socket, user] of this.#open) if (users.has(user)) socket.destroy();
  }
}
