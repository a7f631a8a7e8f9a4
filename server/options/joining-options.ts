// Options with which a core node founds or joins a cluster that makes its own certificates.

import { joinOptions } from '../../access/trust/join-options.ts';
import { defineOptions } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';

export const section = 'Joining';
const { flag, text } = rowsIn(section);

export const joiningOptions = defineOptions({
  init: flag(
    'bootstrap a secure cluster with its own CA, which other machines can then join; has no effect on later starts',
  ),
  ...joinOptions,
  address: {
    kind: 'string',
    default: '',
    defaultText: 'the local address that reaches the other machines',
    placeholder: 'ADDR',
    section,
    help: 'with --init or --join: IP address or host name of this node, used in its certificate and in its default listen and advertise URLs',
  },
  'init-dir': text(
    'DIR',
    'with --init: use the CA in DIR (ca.pem, ca-key.pem), and accept the tokens of "rollcall join-token prepare"',
  ),
  'own-host-token': text(
    'FILE',
    'with --init: after the bootstrap, write a join token for "rollcall host" on this machine to FILE; the token is valid for an hour',
  ),
  'joined-file': text(
    'FILE',
    'with --init: refuse to bootstrap an empty cluster if FILE exists; FILE marks a machine that has already belonged to a cluster',
  ),
  'from-backup': text(
    'FILE',
    'with --init and the CA in --init-dir: bootstrap the cluster with the data of this snapshot; has no effect on later starts',
  ),
  'core-nodes': {
    kind: 'list',
    default: undefined,
    placeholder: 'ADDR[:PORT],…',
    section,
    help: 'addresses of all core nodes; the first node bootstraps the cluster unless another node has data, and the others join; needs --init-dir on each node',
  },
  'cert-names': {
    kind: 'list',
    default: undefined,
    placeholder: 'NAME,…',
    section,
    help: "with --init or --join: additional host names and IP addresses (SANs) for this node's certificate, such as the name of a load balancer",
  },
  'replace-ca': flag(
    "with --init, on the only member of a restored cluster: if the private key of the cluster's CA is missing, switch to the CA in --init-dir or to a new CA",
  ),
  'cert-lifetime': {
    kind: 'duration',
    default: undefined,
    defaultText: '2160h',
    minMs: 15_000,
    maxMs: 3650 * 86_400_000,
    section,
    help: 'with --init or --join: how long newly issued certificates are valid; applies to the whole cluster',
  },
});
