// Why a login fails. The text is for the log, the client and `acl explain`, so it never has the JWT.

export type LoginCheck =
  'method' | 'format' | 'algorithm' | 'keys' | 'signature' | 'time' | 'issuer' | 'audience' | 'claims' | 'rules';

export class LoginRefusal extends Error {
  override readonly name = 'LoginRefusal';
  /** `keys`: the issuer did not provide its keys, so the JWT may well be valid. */
  readonly check: LoginCheck;

  constructor(check: LoginCheck, message: string) {
    super(message);
    this.check = check;
  }
}

const shownCharsMax = 100;

/** A value from a JWT, short enough for a line of the log. */
export function shownClaim(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > shownCharsMax ? `${text.slice(0, shownCharsMax)}…` : text;
}
