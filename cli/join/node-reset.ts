// Adapter for `node reset`: removes what makes this machine one particular host, so that it, and each
// copy of its disk, joins as a new one. It needs no cluster, so a copy cannot harm its original with it.

import { existsSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { forgetMachine, registrationsFile } from '../../access/clones/forget-machine.ts';
import { machineFile } from '../../access/clones/saved-machine.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { readUserText } from '../../common/files/user-file.ts';
import { parseSelector } from '../../common/host/address-selector.ts';
import { runTool } from '../../common/host/run-tool.ts';
import { directoryUser } from '../../common/linux/directory-user.ts';
import { runsSystemd } from '../../common/linux/systemd.ts';
import { printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { usageError } from '../service-arguments.ts';
import { hostSettingsPath } from '../settings/host-settings.ts';
import { packageData } from '../settings/own-machine.ts';
import { defineVerb, textFlag, type Verb } from '../verb.ts';

const roles = ['host', 'agent', 'dns', 'proxy'];
/** Every other file of a data directory may be about this one machine, or tell the readers of an image about the cluster. */
const keptFiles = ['format', 'definitions.json', registrationsFile, machineFile];
/** It shows that the machine has joined, so it goes last. Other directories are not a host's. */
const keysDirectory = 'tls';
const personalSetting = /^ROLLCALL_(?:HOST_|AGENT_)?(?:NODE|NODE_ID|ADVERTISE)$/;
const stopMs = 60_000;

export const nodeReset: Verb = {
  ...defineVerb({
    name: 'node reset',
    usage: '[flags]',
    summary: 'prepares this machine to become an image, or makes a copy of a machine a host of its own; needs root',
    details:
      'Stops the host, and deletes its key, its certificate and all that it knows of the cluster. Settings and definition\n' +
      'files stay, and so do the registrations of its API that name no address.\n' +
      'At its next start, each machine joins under its own name, and needs a valid join token for that.\n' +
      'The cluster is not changed.',
    options: {
      'data-dir': textFlag('', 'DIR', 'the data directory of a host that systemd does not run; stop it first'),
    },
    async run({ args, session: { out, random }, values }) {
      if (args.length > 0) throw usageError('node reset takes no arguments; it changes the machine on which it runs');
      try {
        const variables = values.dataDir === '' ? unitVariables() : {};
        const directories = values.dataDir === '' ? await stopUnits(variables) : [realpathSync(values.dataDir)];
        directories.forEach(refuseInUse);
        const found = directories.flatMap(personalFiles);
        const dropped: string[] = [];
        for (const directory of directories) dropped.push(...(await forgetMachine(directory, random)));
        for (const path of found) rmSync(path, { recursive: true });
        out.write(found.length === 0 ? 'This machine has no identity.\n' : `Deleted ${found.join(', ')}.\n`, { found });
        for (const name of dropped)
          out.complain(printableLine(`Note: removed the ${name}, which was registered for this one machine`));
        out.write(
          'Shut it down to make an image. Each machine that starts needs its own host name and a valid join token.\n',
        );
        for (const name of Object.keys(variables).filter((it) => isPersonal(it, variables[it]!)))
          out.complain(`Warning: ${name} is set in /etc/rollcall, and every copy would have the same value; remove it`);
        return 0;
      } catch (error) {
        throw new ExitError(exitCodes.error, messageOf(error));
      }
    },
  }),
  isOffline: true,
};

function personalFiles(directory: string): string[] {
  const entries = readdirSync(directory, { withFileTypes: true });
  const files = entries.flatMap((it) => (it.isFile() && !keptFiles.includes(it.name) ? it.name : []));
  if (files.length > 0 && !entries.some(({ name }) => name === 'format' || name === 'client.env'))
    throw new Error(`${directory} is not the data directory of a host; nothing was deleted`);
  return [...files, keysDirectory].map((name) => join(directory, name)).filter(existsSync);
}

/** An interface or a network gives each copy its own address. */
function isPersonal(name: string, value: string): boolean {
  const selects = name.endsWith('ADVERTISE') && parseSelector(value, { own: [], interfaces: [] }) !== undefined;
  return personalSetting.test(name) && value !== '' && !selects;
}

function unitVariables(): Readonly<Record<string, string>> {
  if (process.getuid?.() !== 0) throw new Error('only root can reset the host of this machine');
  const paths = [hostSettingsPath, ...roles.map((role) => `/etc/rollcall/rollcall-${role}.env`)].filter(existsSync);
  return Object.assign({}, ...paths.map((path) => readEnvironmentFile(readUserText(path)).variables));
}

/** Resolves with their data directories. */
async function stopUnits(variables: Readonly<Record<string, string>>): Promise<string[]> {
  refuseCoreNode(variables.ROLLCALL_DATA_DIR ?? `${packageData}/server`);
  const directories = roles
    .map((role) => variables[`ROLLCALL_${role.toUpperCase()}_DATA_DIR`] ?? `${packageData}/${role}`)
    .filter(existsSync);
  if (directories.length === 0) throw new Error(`no host keeps its data in ${packageData}; name it with --data-dir`);
  const argv = ['systemctl', 'stop', ...roles.map((role) => `rollcall-${role}.service`)];
  if (runsSystemd()) await runTool({ argv, timeoutMs: stopMs });
  return [...new Set(directories.map((path) => realpathSync(path)))];
}

function refuseCoreNode(directory: string): void {
  if (!existsSync(join(directory, 'member'))) return;
  throw new Error(`${directory} belongs to a core node, which must not be copied; use a machine that is only a host`);
}

/** A running host would go on with the key that it has in memory. */
function refuseInUse(directory: string): void {
  refuseCoreNode(directory);
  const user = directoryUser(directory);
  if (user !== undefined) throw new Error(`the process ${user} uses ${directory}; stop it first`);
}
