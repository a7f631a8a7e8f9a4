// A host with a real Podman, whose containers run. It has namespaces of its own for the network,
// processes and mounts, so it changes nothing on this machine and ends with the test. Its
// containers have no control groups, because those would be this machine's.

import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../docs/project-files.ts';
import { firstProcess } from '../../harness/booted-machine.ts';
import { eventually } from '../../harness/eventually.ts';
import {
  execute,
  type Output,
  type Running,
  type Scope,
  spawnProgram,
  temporaryDirectory,
} from '../../harness/rollcall.ts';
import { isQuick, isRoot, missingTools } from '../../harness/tools.ts';

const commandMs = 60_000;
const reasonCharsMax = 300;
const image = 'localhost/web:1';
const programs = '--volume=/usr:/usr:ro';

/** The default limits are higher than those of many machines, and then no container starts. */
const configuration = `
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_config_dir = "/run/networks"
`;

/** crun accepts no mixed hierarchy of control groups, even if it uses none. */
const setUp = `
set -e
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib
if [ -d /sys/fs/cgroup/unified ]; then mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup; fi
mount -o remount,bind,ro /sys/fs/cgroup
ip link set lo up
tar -C "$0/root" -cf - . | podman import -c 'EXPOSE 80' -c 'CMD ["sleep", "infinity"]' - ${image}
echo ready
sleep infinity & wait
`;

export class PodmanHost {
  /** The path of the engine's socket. */
  readonly socket: string;
  readonly #scope: Scope;
  readonly #env: Record<string, string>;
  readonly #init: number;
  #service: Running | undefined;

  private constructor(scope: Scope, directory: string, env: Record<string, string>, init: number) {
    this.socket = join(directory, 'podman.sock');
    this.#scope = scope;
    this.#env = env;
    this.#init = init;
  }

  static async start(scope: Scope): Promise<PodmanHost> {
    const directory = temporaryDirectory(scope);
    const env = { CONTAINERS_CONF: join(directory, 'containers.conf') };
    writeFileSync(env.CONTAINERS_CONF, configuration);
    // The image has only links to this machine's programs, which `programs` mounts.
    mkdirSync(join(directory, 'root', 'tmp'), { recursive: true });
    for (const name of ['bin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(directory, 'root', name));
    symlinkSync('usr/bin/sleep', join(directory, 'root', 'pause'));
    const flags = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child'];
    const host = spawnProgram(scope, ['unshare', ...flags, 'sh', '-c', setUp, directory], env);
    await host.waitFor('ready');
    return new PodmanHost(scope, directory, env, firstProcess(host.pid)!);
  }

  /** Starts the API. */
  async serve(): Promise<void> {
    const service = `echo $$ > /run/service.pid; exec podman system service -t 0 "unix://$0" >/run/service.log 2>&1`;
    this.#service = spawnProgram(this.#scope, this.#inside('sh', '-c', service, this.socket), this.#env);
    const ping = ['--silent', '--fail', '--unix-socket', this.socket, 'http://podman/_ping'];
    await eventually('the API of Podman', async () => (await execute('curl', ping)).code === 0);
  }

  /** Ends the API; the containers go on. */
  async stopServing(): Promise<void> {
    await execute('nsenter', this.#inside('sh', '-c', 'kill $(cat /run/service.pid)').slice(1));
    await this.#service?.ended;
  }

  /** Runs `podman ARGS` on the host and resolves when it has ended. */
  async podman(...args: readonly string[]): Promise<void> {
    // What a container leaves running keeps the output open, so that is a file.
    const script = 'podman "$@" >/run/output 2>&1 || { cat /run/output; exit 1; }';
    const [program, ...rest] = this.#inside('sh', '-c', script, 'sh', ...args);
    const { code, stdout } = await execute(program!, rest, { env: this.#env, timeoutMs: commandMs });
    if (code !== 0) throw new Error(`podman ${args.join(' ')}: ${stdout.slice(-reasonCharsMax)}`);
  }

  /** Runs a command on the host, where Docker's clients reach the engine. */
  shell(command: string): Promise<Output> {
    const [program, ...rest] = this.#inside('sh', '-c', command);
    return execute(program!, rest, {
      env: { ...this.#env, DOCKER_HOST: `unix://${this.socket}` },
      timeoutMs: 2 * commandMs,
    });
  }

  /** Makes an image `rollcall` with the settings of the real one. Each container mounts this build. Call it before `serve`. */
  async importRollcall(): Promise<void> {
    const [conf, node] = [this.#env.CONTAINERS_CONF!, dirname(realpathSync(process.execPath))];
    const volumes = [...new Set(['/usr', node, root])].map((path) => `${path}:${path}:ro`);
    writeFileSync(conf, configuration.replace('[engine]', `volumes = ${JSON.stringify(volumes)}\n[engine]`));
    const settings = ['ENTRYPOINT ["rollcall"]', `ENV PATH=${root}/bin:${node}:/usr/bin`, 'USER 10001', 'WORKDIR /tmp'];
    const tree = `${dirname(conf)}/root`;
    const changes = settings.map((each) => `-c '${each}'`).join(' ');
    const { code, stderr } = await this.shell(
      `chmod 1777 ${tree}/tmp; tar -C ${tree} -cf - . | podman import ${changes} - docker.io/library/rollcall`,
    );
    if (code !== 0) throw new Error(stderr);
  }

  /** Starts a container that only sleeps, but whose image exposes port 80. */
  async run(name: string, ...flags: readonly string[]): Promise<void> {
    // A pod has them for all its containers.
    const volumes = flags.some((flag) => flag.startsWith('--pod=')) ? [] : [programs];
    await this.podman('run', '--detach', `--name=${name}`, ...volumes, ...flags, image);
  }

  /** Starts a pod. Its first container would otherwise be an image from the Internet. */
  async createPod(name: string, ...flags: readonly string[]): Promise<void> {
    const first = [`--infra-image=${image}`, '--infra-command=/pause infinity', programs];
    await this.podman('pod', 'create', `--name=${name}`, ...first, ...flags);
  }

  #inside(...argv: readonly string[]): string[] {
    return ['nsenter', `--target=${this.#init}`, '--mount', '--net', '--pid', ...argv];
  }
}

/** Why no container of Podman can run here, or undefined. Tries it, which takes two seconds. */
export async function missingPodman(): Promise<string | undefined> {
  if (isQuick) return 'only in the full run';
  if (!isRoot) return 'needs root';
  const missing = missingTools('podman', 'unshare', 'nsenter', 'ip', 'tar', 'curl');
  if (missing !== undefined) return missing;
  const ends: (() => void | Promise<void>)[] = [];
  const scope: Scope = { teardown: (end) => void ends.unshift(end) };
  try {
    const host = await PodmanHost.start(scope);
    await host.run('probe', '--publish', '8080:80');
    return undefined;
  } catch (error) {
    return `no container starts here: ${(error as Error).message}`;
  } finally {
    for (const end of ends) await end();
  }
}
