// Writes the files that are derived from the option tables: in deploy/, a systemd unit and a sample
// environment file for each role; in docs/, the tables of reference.ts. `npm run generate` runs it;
// a test compares the result with the files.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadRole, type RoleName, roleNames, roles, roleTable } from '../bin/roles.ts';
import { environmentSample } from '../common/config/option-text.ts';
import { definitionSchema } from './definition-schema.ts';
import { hasHelm, kubernetesManifests } from './kubernetes-manifests.ts';
import { hostUser, serverUser } from './package/installation.ts';
import { type GeneratedFile, metricsPage, referencePages } from './reference.ts';
import { settingsSchema } from './settings-schema.ts';

export async function deployFiles(): Promise<GeneratedFile[]> {
  const files: GeneratedFile[] = [
    { path: 'deploy/schema/service-definition.json', text: definitionSchema() },
    { path: 'deploy/schema/service-settings.json', text: settingsSchema() },
  ];
  for (const name of roleNames) {
    const table = roleTable(await loadRole(name));
    const sample = environmentSample({ command: `rollcall ${name}`, table, prefixes: roles[name].prefixes });
    files.push({ path: `deploy/env/rollcall-${name}.env`, text: sample });
    files.push({ path: `deploy/systemd/rollcall-${name}.service`, text: systemdUnit(name) });
  }
  return files;
}

/**
 * A shell script for the unit: systemd reads `$$` as `$`, and kills the agent when the script ends.
 * The start of `successor` also stops the unit, and that is a handover like a restart.
 */
const leaveWhenStopped = (successor?: RoleName): string => {
  const unlessReplaced = ` && ! systemctl list-jobs --no-legend rollcall-${successor}.service | grep -q "start "`;
  return [
    `if systemctl list-jobs --no-legend %n | grep -q " stop "${successor ? unlessReplaced : ''}; then`,
    'kill -INT $$MAINPID; while kill -0 $$MAINPID 2>/dev/null; do sleep 0.1; done; fi',
  ].join(' ');
};

/** The number of ports that a role may have. Each has a second socket, its mark for proxies. */
const keptSockets = (count: number): readonly string[] => [
  '# systemd keeps the listening sockets during a restart: clients wait instead of being refused.',
  `FileDescriptorStoreMax=${2 * count}`,
];

const tidyHeap: readonly string[] = [
  '# For glibc: one heap for all threads, and free memory at its end given back. 15 to 30 MB less (server/mvcc/DESIGN.md, Memory).',
  'Environment=MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072',
];

/** Not for agent and host: their scripts could not start ping, whose file has another one. */
const fewCapabilities = 'CapabilityBoundingSet=CAP_NET_BIND_SERVICE';

const registryCopy = (name: 'dns' | 'proxy'): readonly string[] => [
  '# For a copy of the registry, to answer from after a restart while the cluster is unavailable.',
  `Environment=ROLLCALL_${name.toUpperCase()}_DATA_DIR=/var/lib/rollcall/${name}`,
  `StateDirectory=rollcall/${name}`,
  'StateDirectoryMode=0700',
];

/** Neither sysexits.h nor systemd gives it a meaning. */
const leaveExitCode = 79;

/** Both roles use the same directories, so that each can take over from the other. */
const registering = (name: 'agent' | 'host', successor: RoleName): readonly string[] => [
  `Environment=ROLLCALL_${name.toUpperCase()}_CONFIG_DIR=/etc/rollcall/services`,
  `Environment=ROLLCALL_${name.toUpperCase()}_DATA_DIR=/var/lib/rollcall/agent`,
  ...tidyHeap,
  'ExecReload=/bin/kill -HUP $MAINPID',
  `# A restart and a change to rollcall-${successor} leave the registrations to the next process (SIGTERM);`,
  '# a stop and a shutdown take them back (SIGINT).',
  '# Only the list of jobs tells them apart. "+": root can read it even when D-Bus has gone.',
  `ExecStop=+/bin/sh -c '${leaveWhenStopped(successor)}'`,
  '# After "consul leave", the process stays down until somebody starts it.',
  `Environment=ROLLCALL_${name.toUpperCase()}_LEAVE_EXIT_CODE=${leaveExitCode}`,
  `SuccessExitStatus=${leaveExitCode}`,
  `RestartPreventExitStatus=${leaveExitCode}`,
  'RuntimeDirectory=rollcall/agent',
  'StateDirectory=rollcall/agent',
  'StateDirectoryMode=0700',
  'ConfigurationDirectory=rollcall/services',
];

/** A socket is created with the server's user and group, and only its owner may connect. */
const openSockets = [
  'for socket in /run/rollcall/server/*; do',
  `if [ -S "$$socket" ]; then chgrp ${hostUser} "$$socket" && chmod g+w "$$socket"; fi; done`,
].join(' ');

const ownHostToken = '/run/rollcall/server/host.token';
const joinedFile = '/etc/rollcall/joined';

/** Only root may write there, and the file outlasts the loss of /var. */
const markJoined = (dataVariable: string): readonly string[] => [
  '# Once this machine has joined a cluster, ROLLCALL_INIT founds no other.',
  `ExecStartPost=-+/bin/sh -c 'if [ -e "$$${dataVariable}/tls/machine.json" ]; then touch ${joinedFile}; fi'`,
];

const separateUnits = 'rollcall-agent.service rollcall-dns.service rollcall-proxy.service';

interface UnitLines {
  /** For the section [Unit]. */
  readonly relations?: readonly string[];
  /** For the section [Service]. */
  readonly lines: readonly string[];
}

/** The differences between the roles' units. */
const units: Readonly<Record<RoleName, UnitLines>> = {
  server: {
    lines: [
      '# For files that the host reads too, and for the sockets below.',
      `SupplementaryGroups=${hostUser}`,
      'Environment=ROLLCALL_DATA_DIR=/var/lib/rollcall/server',
      '# Nobody gets a cluster of one by starting this unit before it is configured.',
      'Environment=ROLLCALL_SINGLE=no',
      '# A restart would not help a member that the cluster has removed (0), nor with wrong settings or none (2).',
      'RestartPreventExitStatus=0 2',
      ...tidyHeap,
      '# For Unix sockets: --listen-client-urls unix:///run/rollcall/server/etcd.sock',
      'RuntimeDirectory=rollcall/server',
      '# Lets the host connect to them.',
      `ExecStartPost=-/bin/sh -c '${openSockets}'`,
      '# With ROLLCALL_INIT, the host of this machine joins with this token.',
      `Environment=ROLLCALL_OWN_HOST_TOKEN=${ownHostToken}`,
      `ExecStartPost=-/bin/sh -c 'if [ -e ${ownHostToken} ]; then chgrp ${hostUser} ${ownHostToken} && chmod g+r ${ownHostToken}; fi'`,
      ...markJoined('ROLLCALL_DATA_DIR'),
      `Environment=ROLLCALL_JOINED_FILE=${joinedFile}`,
      '# For --audit-log /var/log/rollcall/server/audit.log',
      'LogsDirectory=rollcall/server',
      'LogsDirectoryMode=0700',
      'StateDirectory=rollcall/server',
      'StateDirectoryMode=0700',
      'LimitNOFILE=65536',
      '# Only a core node without others has systemd keep its listening sockets during a restart.',
      'FileDescriptorStoreMax=64',
      'OOMScoreAdjust=-500',
      fewCapabilities,
    ],
  },
  host: {
    relations: [
      '# They use the same ports and data. Starting this unit stops them first, and the other way round.',
      `Conflicts=${separateUnits}`,
      `After=${separateUnits}`,
    ],
    lines: [
      ...registering('host', 'agent'),
      '# With ROLLCALL_INIT, the core node of this machine writes a token there.',
      `Environment=ROLLCALL_OWN_HOST_TOKEN=${ownHostToken}`,
      ...markJoined('ROLLCALL_HOST_DATA_DIR'),
      'RuntimeDirectory=rollcall/proxy',
      '# For DNS on port 53. The programs of script checks inherit it.',
      'AmbientCapabilities=CAP_NET_BIND_SERVICE',
      'LimitNOFILE=65536',
      ...keptSockets(64 + 64 + 1_024),
    ],
  },
  agent: { lines: [...registering('agent', 'host'), ...keptSockets(64)] },
  dns: {
    lines: ['AmbientCapabilities=CAP_NET_BIND_SERVICE', fewCapabilities, ...registryCopy('dns'), ...keptSockets(64)],
  },
  proxy: {
    lines: [
      '# A restart leaves the open connections to the next process (SIGTERM); a stop lets them end (SIGINT).',
      `ExecStop=+/bin/sh -c '${leaveWhenStopped()}'`,
      'RuntimeDirectory=rollcall/proxy',
      ...registryCopy('proxy'),
      'LimitNOFILE=65536',
      fewCapabilities,
      ...keptSockets(1_024),
    ],
  },
};

function systemdUnit(name: RoleName): string {
  const { lines, relations = [] } = units[name];
  const user = name === 'server' ? serverUser : hostUser;
  // The role may be a child of the main process, as under a wrapper script.
  return `# Generated by \`npm run generate\`. Local changes belong into a drop-in: systemctl edit rollcall-${name}
[Unit]
Description=Rollcall ${roles[name].summary}
Documentation=man:rollcall(1)
Wants=network-online.target
${['After=network-online.target time-sync.target', ...relations].join('\n')}

[Service]
Type=notify
NotifyAccess=all
User=${user}
Group=${user}
EnvironmentFile=-/etc/rollcall/rollcall.env
EnvironmentFile=-/etc/rollcall/rollcall-${name}.env
ExecStart=/usr/lib/rollcall/bin/rollcall ${name}
${lines.join('\n')}
Restart=always
RestartSec=2s
TimeoutStopSec=30s
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectClock=yes
ProtectControlGroups=yes
RestrictSUIDSGID=yes
RestrictRealtime=yes
LockPersonality=yes

[Install]
WantedBy=multi-user.target
${name === 'server' ? 'Also=rollcall-backup.timer\n' : ''}`;
}

if (import.meta.main) {
  const files = [...(await deployFiles()), ...(await referencePages()), await metricsPage()];
  if (hasHelm()) files.push(...kubernetesManifests());
  else console.error('helm is not installed, so the manifests in deploy/kubernetes stay as they are');
  for (const { path, text } of files) writeFileSync(join(process.cwd(), path), text);
}
