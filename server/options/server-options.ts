// The option table of a core node: every flag of etcd 3.3 to 3.6, grouped by topic.
//
// To add an option: add its row to the file of its topic, and read its value in server-config.ts,
// which also checks which options can be combined. If the core node needs it, add it to
// `NodeSettings` (server/node/core-node-options.ts); it is passed on from there. Then run `npm run
// generate`, which updates the samples in deploy/.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { foreignOptions } from '../../registry/catalog/foreign-options.ts';
import { clusteringOptions } from './clustering.ts';
import { compatibleOptions } from './compatible.ts';
import { dashboardOptions } from './dashboard.ts';
import { joiningOptions } from './joining-options.ts';
import { memberOptions } from './member.ts';
import { proxyModeOptions } from './proxy-mode.ts';
import { securityOptions } from './security.ts';

export const options = defineOptions({
  ...memberOptions,
  ...joiningOptions,
  ...clusteringOptions,
  ...proxyModeOptions,
  ...securityOptions,
  ...dashboardOptions,
  ...foreignOptions,
  ...compatibleOptions,
});

export type ServerValues = OptionValues<typeof options>;
