// Options that determine how a core node becomes a member of a cluster: etcd's "Clustering" flags.
// server/bootstrap interprets them.

import { defineOptions } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';

const section = 'Clustering';
const { duration, flag, items, text } = rowsIn(section);

const discovery = { kind: 'string', default: '', section } as const;
const discoveryFile = { ...discovery, placeholder: 'FILE' } as const;
const pings = {
  kind: 'duration',
  section,
  hidden: true,
  status: 'ignored',
  because: 'the client decides when to ping the discovery service',
  fileBare: 'ns',
} as const;

export const clusteringOptions = defineOptions({
  'advertise-client-urls': {
    kind: 'url-list',
    default: undefined,
    defaultText: 'http://localhost:2379',
    section,
    help: 'client URLs that this member advertises to clients and other members; required with --listen-client-urls',
  },
  'initial-advertise-peer-urls': {
    kind: 'url-list',
    default: undefined,
    defaultText: 'http://localhost:2380',
    section,
    help: 'peer URLs that this member advertises to the other members',
  },
  'initial-cluster': {
    ...text(
      'NAME=URL,…',
      'names and peer URLs of the members of a new cluster; ignored by a member that already has data',
    ),
    defaultText: '<name>=<initial-advertise-peer-urls>',
  },
  'initial-cluster-token': {
    kind: 'string',
    default: 'etcd-cluster',
    placeholder: 'WORD',
    section,
    help: 'token that distinguishes clusters with the same URLs; the cluster id and the member ids are derived from the token',
  },
  'initial-cluster-state': {
    kind: 'enum',
    values: ['new', 'existing'],
    default: 'new',
    section,
    help: 'new: bootstrap the cluster that --initial-cluster lists; existing: join that cluster, which is already running',
  },
  single: {
    kind: 'enum',
    values: ['yes', 'no'],
    default: 'yes',
    section,
    help: 'whether a node without data may bootstrap a single-member cluster when its settings name no cluster',
  },
  'strict-reconfig-check': {
    kind: 'boolean',
    default: true,
    section,
    help: 'refuse membership changes that would lose the quorum',
  },
  'force-new-cluster': flag(
    'remove all other members from a cluster that has lost its majority for good; acts once, and again only after a start without it',
  ),
  'corrupt-check-time': {
    kind: 'duration',
    fileBare: 'ns',
    default: '1h',
    section,
    aliases: ['experimental-corrupt-check-time'],
    help: 'how often the members compare the hashes of their data to detect corruption; 0s means never',
  },
  'auto-compaction-mode': {
    kind: 'enum',
    values: ['periodic', 'revision'],
    default: 'periodic',
    section,
    help: 'whether --auto-compaction-retention is a time or a number of revisions',
  },
  'auto-compaction-retention': {
    kind: 'string',
    default: undefined,
    defaultText: 'auto',
    placeholder: 'SPAN',
    section,
    help: 'how much history to keep: a duration (a bare number is hours) or a number of revisions; 0 keeps everything; auto keeps an hour (less if the store is filling up), or everything in revision mode',
  },
  'pre-vote': {
    kind: 'boolean',
    default: true,
    section,
    hidden: true,
    status: 'ignored',
    because: 'pre-votes are always on',
    help: 'ask before an election whether it could be won',
  },
  'initial-election-tick-advance': {
    kind: 'boolean',
    default: true,
    section,
    hidden: true,
    status: 'ignored',
    because: 'it always is: the only member of a cluster leads at once, others soon after they have found one another',
    help: 'start with an election timeout that has almost passed',
  },
  'max-learners': {
    kind: 'integer',
    default: 1,
    min: 0,
    aliases: ['experimental-max-learners'],
    section,
    help: 'limit of learners (members that do not vote yet)',
  },
  discovery: {
    ...discovery,
    placeholder: 'URL',
    help: 'URL at a discovery service (v2 keys API) through which the members find each other',
  },
  'discovery-srv': { ...discovery, placeholder: 'DOMAIN', help: 'DNS domain whose SRV records name the members' },
  'discovery-srv-name': {
    ...discovery,
    placeholder: 'WORD',
    help: 'with --discovery-srv: look up SRV names with this suffix, such as _etcd-server-WORD._tcp',
  },
  'discovery-srv-resolver': text('HOST:PORT', "name server for --discovery-srv (default: the system's)"),
  'discovery-fallback': {
    kind: 'enum',
    values: ['proxy', 'exit'],
    default: 'proxy',
    section,
    help: 'whether this node runs as a proxy or exits if the cluster that --discovery finds is already full',
  },
  'discovery-proxy': { ...discovery, placeholder: 'URL', help: 'HTTP proxy for requests to --discovery' },
  'discovery-endpoints': items('URL,…', 'client URLs of the cluster that serves discovery (v3 protocol)'),
  'discovery-token': { ...discovery, placeholder: 'WORD', help: 'name of the new cluster at the discovery service' },
  'discovery-request-timeout': { ...duration('5s', 'timeout of a request to the discovery service'), fileBare: 'ns' },
  'discovery-dial-timeout': { ...duration('2s', 'timeout for connecting to the discovery service'), fileBare: 'ns' },
  'discovery-keepalive-time': { ...pings, default: '2s', help: 'pings to the discovery service' },
  'discovery-keepalive-timeout': { ...pings, default: '6s', help: 'answers to those pings' },
  'discovery-insecure-transport': {
    kind: 'boolean',
    default: true,
    section,
    help: 'use plaintext for --discovery-endpoints that have no scheme',
  },
  'discovery-insecure-skip-tls-verify': flag('accept any certificate of --discovery-endpoints (for tests)'),
  'discovery-cacert': { ...discoveryFile, help: 'CA for the certificates of --discovery-endpoints' },
  'discovery-cert': { ...discoveryFile, help: 'client certificate for --discovery-endpoints' },
  'discovery-key': { ...discoveryFile, help: 'private key of --discovery-cert' },
  'discovery-user': {
    ...discovery,
    placeholder: 'NAME[:PASSWORD]',
    help: 'user at --discovery-endpoints, if that cluster has authentication',
  },
  'discovery-password': {
    ...discovery,
    placeholder: 'PASSWORD',
    help: 'password of --discovery-user; an environment variable or --config-file is safer',
  },
});
