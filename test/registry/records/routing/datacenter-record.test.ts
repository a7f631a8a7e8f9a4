// The size of the record of a linked datacenter.

import test from 'ava';
import { datacenterRecords } from '../../../../registry/records/routing/datacenter-record.ts';

function parsedWith(authorities: number) {
  const pems = (count: number) => `${'x'.repeat(700)}\n`.repeat(count);
  const link = { secret: 's', certificate: pems(8), trusted: pems(authorities), signer: 'a' };
  const record = { name: 'far', urls: ['https://10.0.0.1:2379'], clusterId: '1', lanAddresses: false, link };
  return datacenterRecords.read(datacenterRecords.format(record), 'far');
}

test('a link stays readable through many rotations of the CA, but its size has a limit', (t) => {
  t.true('value' in parsedWith(64));
  t.regex(parsedWith(200).problem, /more than 131072/);
});
