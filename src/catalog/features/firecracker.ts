/**
 * Kata with Firecracker, on a block-device snapshotter. A wrong setup order keeps the node from starting, so the containerd config is withheld
 * until its prerequisites exist on the node.
 */
import { byRule } from '../../reference/rules/rules.ts';
import { isAtLeastMinor } from '../version.ts';
import { addonInstallOptions, type FeatureAddon } from './addon.ts';
import type {
  FeatureDefinition,
  FeatureDocument,
  FeatureGate,
  FeatureRemark,
  FeatureUse,
  GateCondition,
} from './feature.ts';
import { featureNodeLabels, featureNodeSelector, runtimeClass } from './in-cluster.ts';
import { textOption } from './options.ts';
import { KVM, lintNestedVirtualisation, OTHER_KERNEL, ownKernelProof } from './virtualisation.ts';

const NAME = 'kata-firecracker';
const DEFAULT_CONFIG = '/usr/local/share/kata-containers/configuration-fc.toml';

export const KATA_FIRECRACKER: FeatureDefinition = {
  name: NAME,
  title: 'Kata Containers with Firecracker on a block device snapshotter',
  options: {
    snapshotter: {
      kind: 'text',
      brief: 'the containerd snapshotter to configure: blockfile, or devmapper (Talos 1.14 and later)',
      values: ['blockfile', 'devmapper'],
    },
    pool: { kind: 'text', brief: 'name of the thin pool for devmapper; it must exist on the node' },
    config: {
      kind: 'text',
      brief: "path on the node of Kata's configuration for Firecracker, from your installer or from `machine.files`",
    },
  },
  image: () => ({ extensions: ['kata-containers'] }),
  manifests: (use) => {
    const overhead = { memory: '130Mi', cpu: '250m' };
    return snapshotterOf(use) === undefined
      ? []
      : [runtimeClass({ feature: NAME, name: 'kata-fc', handler: 'kata-fc', overhead }, use)];
  },
  config: (use) => {
    const documents = [...featureNodeLabels(NAME, use), ...mainConfig(use)];
    const snapshotter = snapshotterOf(use);
    return snapshotter === undefined ? { documents } : { documents, containerd: containerdTables(use, snapshotter) };
  },
  gate: snapshotterGate,
  lint: (use) => [...lintNestedVirtualisation(use), ...lintFirecracker(use)],
  // Without a snapshotter the feature only adds the extension.
  checks: (use) => {
    const gate = snapshotterGate(use);
    if (gate === undefined) return [KVM];
    return [KVM, { kind: 'gate', gate }, { kind: 'runtime-class', handler: 'kata-fc' }, OTHER_KERNEL];
  },
  files: (uses) =>
    uses[0] !== undefined && snapshotterOf(uses[0]) === 'blockfile' ? [scratchFileDaemonSet(uses[0])] : [],
  addon: firecrackerAddon,
  notDone: [
    'Firecracker itself: no official extension has it, and the stock handlers are Cloud Hypervisor and, from Talos 1.14 on, QEMU. You need a custom installer (`image: {installer: …}`) with an extension that has /usr/local/bin/firecracker. The binary cannot run from /var, which Talos 1.14 mounts noexec',
    'for blockfile without `install: true`, two steps. Patch /etc/cri/containerd.toml to the file that this exact Talos version ships, with blockfile removed from disabled_plugins. Then create the scratch file with the pod from `ichor export feature kata-firecracker`',
    'for devmapper, the thin pool, which must exist at every boot before containerd starts',
  ],
  removal: [
    'Remove the pods that use the RuntimeClass first.',
    'Then remove the feature; one boot removes the extension and its containerd config.',
  ],
  stays: ['the scratch file or the thin pool stays in its volume until you wipe that'],
  notes: [
    'The order matters: if the devmapper pool or a configured scratch_file is missing, neither containerd nor the node starts. Ichor holds back the containerd config until the prerequisites exist; the next `ichor apply` then applies it, with a reboot of the node up to Talos 1.13 (`--confirm reboot:NODE`), and a restart of containerd from 1.14 on. Ichor never sets scratch_file, so a missing scratch file only keeps kata-fc pods from starting.',
    'With `after: VOLUME`, the scratch file is /var/mnt/VOLUME/containerd-blockfile/scratch. Using a subfolder of the mount does not help at boot, because containerd does not wait for user volumes. If containerd starts first, kata-fc pods wait until it restarts. Without a volume the file is on EPHEMERAL, which is always mounted first.',
    'The long-running container of the scratch pod must not mount the volume, or Talos cannot unmount it.',
    'discard_unpacked_layers is set to false: a second snapshotter unpacks the same layers again. This includes the pause image, which must be pulled again.',
    'Kata’s shim is /usr/local/bin/containerd-shim-kata-v2, its own configuration /usr/local/share/kata-containers/configuration.toml, which is for Cloud Hypervisor. No official extension has one for Firecracker: ship configuration-fc.toml beside it, or name yours in `config`.',
    'After each upgrade of Talos compare your patched containerd.toml with the new shipped one.',
  ],
  source: 'https://github.com/containerd/containerd/blob/main/docs/snapshotters/blockfile.md',
};

/**
 * The containerd snapshotter to configure. Defaults to blockfile if the `after` option names a volume for its scratch file, or the
 * `install` option creates that file.
 */
function snapshotterOf(use: FeatureUse): string | undefined {
  const hasScratch = volumeOf(use) !== undefined || addonInstallOptions(use.options) !== undefined;
  return textOption(use.options, 'snapshotter') ?? (hasScratch ? 'blockfile' : undefined);
}

function firecrackerAddon([use]: readonly [FeatureUse, ...FeatureUse[]]): FeatureAddon {
  const objects = snapshotterOf(use) === 'blockfile' ? [scratchFileDaemonSet(use).document] : [];
  return { namespace: 'kube-system', objects, proof: ownKernelProof('kata-fc') };
}

const MAIN_CONFIG = '/etc/cri/containerd.toml';
/** The containerd plugins, besides blockfile, that Talos 1.11 to 1.14 disable (siderolabs/talos hack/cri-containerd.toml). */
const DISABLED_PLUGINS = [
  'differ.v1.erofs',
  'internal.v1.tracing',
  'snapshotter.v1.erofs',
  'ttrpc.v1.otelttrpc',
  'tracing.processor.v1.otlp',
];

/**
 * A config fragment cannot remove a plugin from `disabled_plugins`, so the main file is replaced, but only on Talos versions whose stock file
 * is known. This is safe before the scratch file exists, because containerd then skips the plugin.
 */
function mainConfig(use: FeatureUse): readonly FeatureDocument[] {
  const { node, options } = use;
  const isOurs = addonInstallOptions(options) !== undefined && snapshotterOf(use) === 'blockfile';
  if (!isOurs || node.isPatched(MAIN_CONFIG) || isAtLeastMinor(node.talos, '1.15')) return [];

  const content = [
    'version = 3',
    `disabled_plugins = ${JSON.stringify(DISABLED_PLUGINS.map((name) => `io.containerd.${name}`))}`,
    'imports = ["/etc/cri/conf.d/cri.toml"]',
    '[debug]',
    'level = "info"',
    'format = "json"',
    '',
  ].join('\n');

  return [{ machine: { files: [{ path: MAIN_CONFIG, op: 'overwrite', permissions: 0o644, content }] } }];
}

function volumeOf({ options, node }: FeatureUse): string | undefined {
  const after = textOption(options, 'after');
  return node.volumes.some(({ name, kind }) => name === after && kind === 'user') ? after : undefined;
}

/** The snapshotter's root folder, which is on EPHEMERAL unless a volume is named. */
function blockfileRoot(use: FeatureUse): string {
  const volume = volumeOf(use);
  return volume === undefined ? '/var/lib/containerd-blockfile' : `/var/mnt/${volume}/containerd-blockfile`;
}

/** Uses the plugin names of containerd 2, because a version 3 config ignores the tables of the old CRI plugin. */
function containerdTables(use: FeatureUse, snapshotter: string): FeatureDocument {
  const plugin =
    snapshotter === 'blockfile'
      ? { root_path: blockfileRoot(use), fs_type: 'ext4', mount_options: [], recreate_scratch: false }
      : { pool_name: textOption(use.options, 'pool') ?? '', base_image_size: '10GB' };
  const runtime = {
    runtime_type: 'io.containerd.kata.v2',
    snapshotter,
    privileged_without_host_devices: true,
    pod_annotations: ['io.katacontainers.*'],
    options: { ConfigPath: configPath(use) },
  };

  return {
    plugins: {
      [pluginOf(snapshotter)]: plugin,
      'io.containerd.cri.v1.images': { discard_unpacked_layers: false },
      'io.containerd.cri.v1.runtime': { containerd: { runtimes: { 'kata-fc': runtime } } },
    },
  };
}

function configPath({ options }: FeatureUse): string {
  return textOption(options, 'config') ?? DEFAULT_CONFIG;
}

function pluginOf(snapshotter: string): string {
  return `io.containerd.snapshotter.v1.${snapshotter}`;
}

/**
 * The prerequisites for enabling the snapshotter. If a snapshotter fails to load, the CRI plugin fails too (containerd
 * plugins/metadata/plugin.go). devmapper fails without its pool, whereas blockfile is only skipped without its scratch file.
 */
function snapshotterGate(use: FeatureUse): FeatureGate | undefined {
  const snapshotter = snapshotterOf(use);
  if (snapshotter === undefined) return undefined;

  const firecracker: GateCondition = {
    path: '/usr/local/bin/firecracker',
    todo: 'no official extension has it, so specify an installer that does (`image: {installer: …}`)',
  };
  const config: GateCondition = {
    path: configPath(use),
    contains: '[hypervisor.firecracker]',
    todo: `set \`features.${NAME}.config\` to the path of your Kata configuration for Firecracker`,
  };
  const own: readonly GateCondition[] =
    snapshotter === 'blockfile'
      ? [
          {
            path: `${blockfileRoot(use)}/scratch`,
            todo:
              addonInstallOptions(use.options) === undefined
                ? `\`ichor export feature ${NAME}\` writes the pod that creates it`
                : '`ichor apply` creates it',
          },
          {
            path: MAIN_CONFIG,
            lacks: pluginOf(snapshotter),
            todo: 'add a patch that writes the file as this Talos version ships it, with that entry removed from disabled_plugins',
          },
        ]
      : [{ path: `/dev/mapper/${textOption(use.options, 'pool') ?? ''}`, todo: 'create the thin pool' }];

  return { what: 'the containerd config', part: pluginOf(snapshotter), until: [firecracker, config, ...own] };
}

function lintFirecracker(use: FeatureUse): readonly FeatureRemark[] {
  const { options, node } = use;
  const snapshotter = snapshotterOf(use);
  const error = (message: string, hint: string): FeatureRemark => ({
    ...byRule('blockfile-scratch'),
    message,
    hint,
    option: options['snapshotter'] === undefined ? undefined : 'snapshotter',
  });
  if (node.isPatched('scratch_file'))
    return [
      error(
        `a patch of \`${node.name}\` sets scratch_file: when that file is missing, neither containerd nor the node starts`,
        `Remove scratch_file, and create ${blockfileRoot(use)}/scratch directly. If that file is missing, only kata-fc pods fail to start.`,
      ),
    ];

  if (snapshotter === 'devmapper' && !isAtLeastMinor(node.talos, '1.14'))
    return [
      error(
        `the devmapper snapshotter is not in Talos ${node.talos}: it needs Talos 1.14 or later`,
        'Write `snapshotter: blockfile`.',
      ),
    ];

  if (snapshotter === 'devmapper' && options['pool'] === undefined)
    return [error('the devmapper snapshotter needs the name of its thin pool', 'Write `pool: NAME`.')];

  return [];
}

/** The scratch file appears atomically, by a rename. The long-running container does not mount the volume, so that Talos can unmount it. */
function scratchFileDaemonSet(use: FeatureUse): ReturnType<NonNullable<FeatureDefinition['files']>>[number] {
  const labels = { 'app.kubernetes.io/name': 'blockfile-scratch' };
  const root = blockfileRoot(use);
  const folder = root.slice(0, root.lastIndexOf('/'));
  const script = [
    'set -eu',
    'root=/host/containerd-blockfile',
    '[ -e "$root/scratch" ] && exit 0',
    'apk add --no-cache e2fsprogs',
    'mkdir -p "$root"',
    'truncate -s 10G "$root/scratch.new"',
    'mkfs.ext4 -q -F "$root/scratch.new"',
    'mv "$root/scratch.new" "$root/scratch"',
  ];
  const scratchContainer = {
    name: 'make-scratch',
    image: 'docker.io/library/alpine:3.22',
    command: ['sh', '-c', `${script.join('\n')}\n`],
    securityContext: { privileged: true },
    volumeMounts: [{ name: 'host', mountPath: '/host' }],
  };

  return {
    name: 'scratch.yaml',
    use: `creates ${root}/scratch, a sparse 10 GiB file: \`kubectl apply -f\``,
    document: {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'blockfile-scratch', namespace: 'kube-system', labels },
      spec: {
        selector: { matchLabels: labels },
        template: {
          metadata: { labels },
          spec: {
            ...featureNodeSelector(NAME, use),
            tolerations: [{ operator: 'Exists' }],
            initContainers: [scratchContainer],
            containers: [{ name: 'hold', image: 'registry.k8s.io/pause:3.10' }],
            volumes: [{ name: 'host', hostPath: { path: folder, type: 'Directory' } }],
          },
        },
      },
    },
  };
}
