// `rollcall virtual maintain`: the process of rollcall-virtual.service. It is no client verb, because it
// runs for as long as the machine does, and the code of all verbs would stay in its memory.

import { loadOptions } from '../common/config/load-options.ts';
import { kernelChanges } from '../common/linux/kernel-changes.ts';
import { netlinkChannels } from '../common/linux/netlink.ts';
import { stderrLogger } from '../common/log-lines.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { type RunningRole, StartError } from '../common/runtime/role.ts';
import type { TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { checkPrivilege, hasChain, listTable, loadScript, readNftVersion } from '../network/nft/nft.ts';
import { tableWatch } from '../network/nft/table-watch.ts';
import { restoreBridge } from '../network/virtual/bridge.ts';
import { hasBridge, readSetup } from '../network/virtual/network-tools.ts';
import { table } from '../network/virtual/ruleset.ts';
import { TableRepair } from '../network/virtual/table-repair.ts';
import { restoreTranslations } from '../network/virtual/translations.ts';
import type { RunContext } from './process-shell.ts';
import { supervise } from './supervise.ts';

const help = `rollcall virtual maintain - restores the rules for virtual addresses after a reload of the firewall; needs root

Usage: rollcall virtual maintain

It runs until it is stopped, and follows the last "rollcall virtual setup". The unit rollcall-virtual runs both.
`;

export async function runMaintain(argv: readonly string[], { clock, random, shell }: RunContext): Promise<number> {
  if (loadOptions({}, { argv, env: {}, prefixes: [] }).wantsHelp) return shell.print(help);
  const log = stderrLogger(clock);
  return supervise({
    start: () =>
      start({ clock, log, random }).catch((cause) => Promise.reject(new StartError(messageOf(cause), { cause }))),
    announce: () => shell.print(`ready: table ${table}\n`),
    shell,
    log,
    clock,
  });
}

async function start(environment: TaskEnvironment): Promise<RunningRole> {
  await checkPrivilege('this command');
  const nftVersion = await readNftVersion();
  if (!hasBridge()) environment.log.info('waiting for "rollcall virtual setup"');
  const { firewallEvents, interfaceEvents, routeEvents } = netlinkChannels;
  const machine = {
    mayHaveChanged: kernelChanges(firewallEvents, interfaceEvents, routeEvents),
    nftVersion,
    hasBridge,
    restoreBridge,
    readSetup,
    hasChain,
    listTable,
    loadScript,
    restoreTranslations,
  };
  const repair = new TableRepair(environment, machine);
  const watch = tableWatch(environment, table, (isSeen) => repair.changed(isSeen));
  void watch.runNow();
  await repair.task.runNow();
  const stop = async (): Promise<void> => {
    await Promise.all([watch.stop(), repair.task.stop()]);
  };
  return { addresses: [], failed: new Promise(() => {}), stop };
}
