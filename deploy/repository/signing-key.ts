// A key in the maintainer's keyring. Its secret part stays with GnuPG, so it may have a passphrase or be on a token.

import { run } from './programs.ts';

export class SigningKey {
  readonly fingerprint: string;
  /** The day on which the key, or the subkey that signs for it, expires first. Such as 2030-12-31. */
  readonly expires: string | undefined;

  /** `name` is anything by which gpg finds a key. Throws unless exactly one secret key has it. */
  constructor(name: string) {
    const listed = run('gpg', ['--with-colons', '--list-secret-keys', '--', name]).split('\n');
    const records = listed.map((line) => line.split(':'));
    const fingerprints = records.filter((_, index) => records[index - 1]?.[0] === 'sec').map((fields) => fields[9]!);
    if (fingerprints.length !== 1) {
      throw new Error(`several keys match "${name}"; give --key one of ${fingerprints.join(', ')}`);
    }
    this.fingerprint = fingerprints[0]!;
    // gpg signs with the newest subkey that is valid, can sign and has its secret. Its doc/DETAILS has the fields.
    const usable = records.filter((it) => it[0] === 'ssb' && !/[deir#]/.test(it[1]! + it[14]) && it[11]!.includes('s'));
    const signers = [records.find(([type]) => type === 'sec'), usable.sort((a, b) => Number(b[5]) - Number(a[5]))[0]];
    const seconds = Math.min(...signers.map((fields) => Number(fields?.[6]) || Infinity));
    this.expires = seconds < Infinity ? new Date(seconds * 1000).toISOString().slice(0, 10) : undefined;
  }

  publicKey(): string {
    return run('gpg', ['--armor', '--export-options=export-minimal', '--export', this.fingerprint]);
  }

  /** Writes to `output` the text of `file` together with its signature, or only the signature. */
  sign(how: 'clearsign' | 'detach-sign', file: string, output: string): void {
    const options = ['--armor', '--digest-algo=SHA512', `--local-user=${this.fingerprint}`, `--output=${output}`];
    run('gpg', [...options, `--${how}`, file]);
  }
}
