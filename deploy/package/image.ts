// The container image, as an archive that both OCI tools (skopeo, umoci, podman) and `docker load`
// read: a layer with Debian's C library and Node.js, and a layer with the program. There is no
// shell in it. The program itself is process 1 and reaps zombies (bin/first-process.ts).

import { rootCertificates } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { FileTree, sha256, tarOf } from './file-tree.ts';
import { nodeFlag } from './node-flag.ts';
import type { PackageOptions } from './parts.ts';
import { home } from './system-tree.ts';

const user = 10001;
const node = `${home}/bin/node`;

/** `libraries`: those of Debian; `program`: what `programTree` returns. */
export async function containerImage(libraries: FileTree, program: FileTree, options: PackageOptions): Promise<Buffer> {
  const { version, architecture, mtime, compression } = options;
  const layers: { readonly diffId: string; readonly blob: Buffer }[] = [];
  for (const tree of [baseLayer(libraries, program), programLayer(program)]) {
    const tar = await tarOf(tree, { mtime });
    layers.push({ diffId: `sha256:${sha256(tar)}`, blob: gzipSync(tar, { level: compression }) });
  }
  const created = new Date(mtime * 1000).toISOString();
  const config = json({
    created,
    architecture: architecture === 'x64' ? 'amd64' : 'arm64',
    os: 'linux',
    config: settings(version),
    rootfs: { type: 'layers', diff_ids: layers.map(({ diffId }) => diffId) },
    history: layers.map(() => ({ created, created_by: 'npm run package' })),
  });
  const archive = new FileTree();
  const blob = (content: Buffer): string => {
    archive.file(`blobs/sha256/${sha256(content)}`, content);
    return `sha256:${sha256(content)}`;
  };
  const described = (mediaType: string, content: Buffer) => ({
    mediaType,
    digest: blob(content),
    size: content.length,
  });
  const manifest = json({
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config: described('application/vnd.oci.image.config.v1+json', config),
    layers: layers.map((layer) => described('application/vnd.oci.image.layer.v1.tar+gzip', layer.blob)),
  });
  const entry = {
    ...described('application/vnd.oci.image.manifest.v1+json', manifest),
    annotations: {
      'org.opencontainers.image.ref.name': version,
      // Kubernetes completes `rollcall` like this before it asks containerd for the image.
      'io.containerd.image.name': `docker.io/library/rollcall:${version}`,
    },
  };
  archive
    .file('oci-layout', json({ imageLayoutVersion: '1.0.0' }))
    .file('index.json', json({ schemaVersion: 2, manifests: [entry] }))
    .file(
      // Only `docker load` before Docker 25 needs this.
      'manifest.json',
      json([
        {
          Config: `blobs/sha256/${sha256(config)}`,
          RepoTags: [`rollcall:${version}`],
          Layers: layers.map((layer) => `blobs/sha256/${sha256(layer.blob)}`),
        },
      ]),
    );
  return tarOf(archive, { mtime });
}

function baseLayer(libraries: FileTree, program: FileTree): FileTree {
  const isNeeded = (path: string): boolean => !/\/gconv\/|^usr\/share\/(?!doc\/)|\/audit\//.test(`${path}/`);
  return (
    new FileTree()
      .add(
        '',
        libraries.select((path) => (isNeeded(path) ? path : undefined)),
      )
      .file(
        'etc/passwd',
        `root:x:0:0:root:/:/sbin/nologin\nrollcall:x:${user}:${user}::/var/lib/rollcall:/sbin/nologin\n`,
      )
      .file('etc/group', `root:x:0:\nrollcall:x:${user}:\n`)
      .file('etc/nsswitch.conf', 'hosts: files dns\n')
      .file('etc/ssl/certs/ca-certificates.crt', `${rootCertificates.join('\n')}\n`)
      .directory('tmp', 0o1777)
      .directory('etc/rollcall/services')
      // A platform that chooses the user, such as OpenShift, puts it into group 0.
      .directory('var/lib/rollcall', 0o770, user)
      .file(node, program.read(node), 0o755)
  );
}

function programLayer(program: FileTree): FileTree {
  return (
    program
      .select((path) => (path === node || path === `${home}/bin/rollcall` ? undefined : path))
      // Without a shell, the program is its own launcher.
      .file('usr/bin/rollcall', `#!/${node} ${nodeFlag}\nimport '/${home}/program/main.js';\n`, 0o755)
  );
}

/** Docker reads `Healthcheck`, which the OCI specification does not have. */
export function settings(version: string): object {
  return {
    User: `${user}:${user}`,
    WorkingDir: '/var/lib/rollcall',
    Volumes: { '/var/lib/rollcall': {} },
    ExposedPorts: { '2379/tcp': {}, '2380/tcp': {}, '8500/tcp': {}, '8600/tcp': {}, '8600/udp': {}, '23790/tcp': {} },
    Env: [
      // With `node`, for checks like that of the host in deploy/compose.yaml.
      `PATH=/usr/bin:/${home}/bin`,
      'SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt',
      // One heap for all threads, and free memory at its end given back.
      'MALLOC_ARENA_MAX=1',
      'MALLOC_TRIM_THRESHOLD_=131072',
    ],
    Entrypoint: ['/usr/bin/rollcall'],
    // It has no users, so it listens only on the container's loopback.
    Cmd: ['server', '--data-dir=/var/lib/rollcall/server'],
    // For a core node; deploy/compose.yaml has the check of `rollcall host`. Each check starts a
    // process, which takes seconds on a busy host.
    Healthcheck: {
      Test: ['CMD', '/usr/bin/rollcall', 'endpoint', 'health'],
      Interval: 10e9,
      Timeout: 10e9,
      StartPeriod: 15e9,
    },
    Labels: {
      'org.opencontainers.image.title': 'rollcall',
      'org.opencontainers.image.version': version,
      'org.opencontainers.image.licenses': 'Apache-2.0',
    },
  };
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}
