// `auth passwords`: shows or changes whether clients with a password need a certificate as well.

import { changeRecords } from '../../access/join/end-access.ts';
import { passwordsRecord } from '../../registry/records/access/join-records.ts';
import { badArgs, orExit } from '../exit-error.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { joinStore, readJoinRecords } from './cluster-records.ts';

export const authPasswords = defineVerb({
  name: 'auth passwords',
  usage: '[on | off]',
  summary: 'shows or sets whether a password is enough on the client port of a cluster that was started with --init',
  details:
    'While it is on, a client without a certificate may log in over TLS. Turning it off closes the connections of\n' +
    'those clients. A core node with --client-cert-auth always demands a certificate.',
  options: noOptions,
  async run({ args: [wanted, ...more], session }) {
    if (more.length > 0 || ![undefined, 'on', 'off'].includes(wanted))
      throw badArgs('auth passwords takes "on", "off", or nothing');
    const records = await readJoinRecords(session);
    const isOn = wanted === undefined ? records.has(passwordsRecord.key()) : wanted === 'on';
    if (wanted !== undefined) {
      await orExit(
        changeRecords(joinStore(session), [passwordsRecord.key()], () => ({
          writes: { [passwordsRecord.key()]: isOn ? {} : undefined },
        })),
      );
    }
    session.out.write(
      isOn ? 'on: a user with a password needs no certificate\n' : 'off: every client needs a certificate\n',
      { isOn },
    );
    return 0;
  },
});
