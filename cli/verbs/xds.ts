// `xds bootstrap`: prints the file with which a gRPC program finds the xDS port of its host (gRFC A27).

import { formatHostPort } from '../../common/config/host-port.ts';
import { readTokenFile } from '../../common/consul/consul-options.ts';
import { usageError } from '../service-arguments.ts';
import { defineVerb, textFlag, type Verb } from '../verb.ts';

export const xdsBootstrap: Verb = {
  ...defineVerb({
    name: 'xds bootstrap',
    usage: '[flags]',
    summary: 'prints the bootstrap file with which a gRPC program gets instances from this host',
    details:
      'Give the path of the file to the program in GRPC_XDS_BOOTSTRAP. It can then dial xds:///NAME or xds:///TAG.NAME.',
    options: {
      'xds-listen': {
        kind: 'address',
        default: '127.0.0.1:8502',
        section: 'Flags',
        help: 'the address that the host has in --xds-listen',
      },
      name: textFlag('', 'NAME', 'the name of the program in the messages of drains and of doctor'),
      'token-file': textFlag('', 'FILE', 'file with an ACL token for the program, which the output then contains'),
    },
    async run({ args, values, session }) {
      if (args.length > 0) throw usageError('xds bootstrap takes no argument; one file serves for all services');
      const { host, path, port } = values.xdsListen;
      if (path === undefined && port === 0) throw usageError('--xds-listen: give the port at which the host listens');
      const token = readTokenFile('--token-file', values.tokenFile);
      const isEverywhere = ['', '0.0.0.0', '::'].includes(host);
      const server = {
        server_uri:
          path === undefined ? formatHostPort({ host: isEverywhere ? '127.0.0.1' : host, port }) : `unix:${path}`,
        channel_creds: [{ type: 'insecure' }],
        server_features: ['xds_v3'],
      };
      // gRPC for Node.js needs an id and a locality. Libraries print the id in their errors, so it has no secret.
      const node = { id: values.name, locality: {}, ...(token && { metadata: { token } }) };
      session.out.write(`${JSON.stringify({ xds_servers: [server], node }, null, 2)}\n`);
      return 0;
    },
  }),
  isOffline: true,
};
