// All suites, in the order in which they run.

import type { Suite } from './suite.ts';
import { acls } from './suites/acls.ts';
import { agent } from './suites/agent.ts';
import { breadth } from './suites/breadth.ts';
import { bridge } from './suites/bridge.ts';
import { calls } from './suites/calls.ts';
import { checkPerf } from './suites/check-perf.ts';
import { clients } from './suites/clients.ts';
import { cluster } from './suites/cluster.ts';
import { dns } from './suites/dns.ts';
import { failover } from './suites/failover.ts';
import { fleet } from './suites/fleet.ts';
import { health } from './suites/health.ts';
import { intentions } from './suites/intentions.ts';
import { keys } from './suites/keys.ts';
import { kubernetes } from './suites/kubernetes.ts';
import { lease } from './suites/lease.ts';
import { machine } from './suites/machine.ts';
import { memory } from './suites/memory.ts';
import { mixed } from './suites/mixed.ts';
import { proxy } from './suites/proxy.ts';
import { httpRoute, tcpRoute } from './suites/routes.ts';
import { rules } from './suites/rules.ts';
import { secured } from './suites/secured.ts';
import { single } from './suites/single.ts';
import { sites } from './suites/sites.ts';
import { sizes } from './suites/sizes.ts';
import { steady } from './suites/steady.ts';
import { storeOfOne, storeOfThree } from './suites/store.ts';
import { turnover } from './suites/turnover.ts';
import { usage } from './suites/usage.ts';
import { virtual } from './suites/virtual.ts';
import { virtualPath } from './suites/virtual-path.ts';
import { watch } from './suites/watch.ts';
import { xds } from './suites/xds.ts';

export const suites: readonly Suite[] = [
  single,
  secured,
  cluster,
  storeOfOne,
  storeOfThree,
  keys,
  sizes,
  clients,
  checkPerf,
  failover,
  watch,
  lease,
  proxy,
  tcpRoute,
  httpRoute,
  virtualPath,
  virtual,
  rules,
  xds,
  calls,
  dns,
  sites,
  kubernetes,
  bridge,
  acls,
  intentions,
  usage,
  health,
  agent,
  breadth,
  machine,
  memory,
  mixed,
  steady,
  turnover,
  fleet,
];
