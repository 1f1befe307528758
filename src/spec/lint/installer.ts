/** Checks the installer in the final config, since a later patch may correct an earlier one. */
import { releaseOfBuild } from '../../catalog/builds.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { keyOfNode } from './overridden-keys.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const installerRules: readonly ConfigRule[] = [
  {
    name: 'the installer has the tag of the Talos version, and matches the platform',
    check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
  },
];

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const image = cluster.configOf(node)?.installer ?? node.image.installer ?? '';
  const config = [
    ['machine', 'install', 'image'],
    ['installer', 'image'],
  ];
  const spec = [
    ['nodes', node.name, 'image', 'installer'],
    ['nodes', node.name],
  ];

  return [tagProblem(cluster, node, image), platformProblem(node, image)].flatMap((problem) =>
    problem === undefined ? [] : [findingIn(cluster, { ...problem, node: node.name }, { node, config, spec })],
  );
}

const OFFICIAL = /^(factory\.talos\.dev|ghcr\.io\/siderolabs)\//;

function tagProblem(cluster: ConfiguredCluster, node: NodeSpec, image: string): Problem | undefined {
  const tag = tagOfImage(image);
  if (tag === undefined || tag === node.talos) return undefined;

  const release = releaseOfBuild(tag);
  // Third-party images may use any tag. Sidero's registries have only release tags.
  if (!OFFICIAL.test(image) && (release === undefined || release === releaseOfBuild(node.talos))) return undefined;

  return {
    ...byRule('installer-tag-differs'),
    message: `installer ${image} of \`${node.name}\` has the tag ${tag}, but ${keyOfNode(cluster, node, 'talos')} is ${node.talos}, so an upgrade would install ${tag}`,
    hint: `Keep tag and version equal, or ${installerAlternative(image)}.`,
  };
}

/** Suggests a replacement for the installer. The schematic must be kept, or the machine would lose its extensions. */
function installerAlternative(image: string): string {
  const id = /\/([0-9a-f]{64}):/.exec(image)?.[1];
  return id === undefined
    ? 'omit the installer: it is then derived from `talos`, `hardware` and `image`'
    : `write \`image: { schematic: ${id} }\` in place of the installer: it keeps the extensions and follows \`talos\``;
}

/** Undefined when the image is pinned by digest only. */
function tagOfImage(image: string): string | undefined {
  return /:(v[\w.+-]+)(?:@sha256:[0-9a-f]+)?$/.exec(image)?.[1];
}

/** Detects an installer for the wrong platform, such as `factory.talos.dev/metal-installer/…` on a nocloud machine. */
function platformProblem(node: NodeSpec, image: string): Problem | undefined {
  const platform = /\/([a-z]+)-installer(?:-secureboot)?\//.exec(image)?.[1];
  if (platform === undefined || platform === node.platform) return undefined;

  return {
    severity: node.hasUnmanagedLinks === true && node.platform !== 'metal' ? 'error' : 'warning',
    rule: 'platform-mismatch',
    message: `\`${node.name}\` is on platform ${node.platform}, but its installer is for ${platform}. After the install, it runs as ${platform}, and gets no address or name from ${node.platform}`,
    hint: `If the machine is on ${platform}, write \`platform: ${platform}\`. If not, use a ${node.platform}-installer.`,
  };
}
