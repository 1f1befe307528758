/** Checks that referenced names exist, and that keys suit the machine's platform and role. */
import { findHardware } from '../../catalog/hardware/hardware.ts';
import { nearest } from '../../catalog/nearest.ts';
import { isContainer, PLATFORMS } from '../../catalog/platforms.ts';
import { isNewerThanCatalogue } from '../../catalog/versions.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { valueAt } from '../patch-facts.ts';
import { findingAt, type LintedCluster, type LintRule } from './rule.ts';

export const referenceRules: readonly LintRule[] = [
  {
    name: 'Talos supports the platform',
    check: (cluster) => cluster.nodes.flatMap((node) => checkPlatformName(cluster, node)),
  },
  {
    name: 'hardware is in the catalogue and fits the platform',
    check: (cluster) => cluster.nodes.flatMap((node) => checkHardware(cluster, node)),
  },
  {
    name: 'container nodes have no hardware, disk or installer keys',
    check: (cluster) => cluster.nodes.filter(isContainer).flatMap((node) => checkContainer(cluster, node)),
  },
  { name: 'features refer to nodes that exist', check: checkFeatures },
  {
    name: 'settings for control planes are only on control planes',
    check: (cluster) => cluster.nodes.flatMap((node) => checkRole(cluster, node)),
  },
];

/** Reports an unknown platform. A typo would request an image that the Image Factory lacks, and would skip the install disk check. */
function checkPlatformName(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  if (PLATFORMS.includes(node.platform)) return [];

  const suggestion = nearest(node.platform, PLATFORMS);
  return [
    findingAt(
      cluster,
      {
        severity: isNewerThanCatalogue(node.talos) ? 'warning' : 'error',
        rule: 'unknown-platform',
        message: `Talos has no platform \`${node.platform}\``,
        hint:
          suggestion === undefined ? `The platforms are ${PLATFORMS.join(', ')}.` : `Did you mean \`${suggestion}\`?`,
        node: node.name,
      },
      ['nodes', node.name, 'platform'],
      ['nodes', node.name],
    ),
  ];
}

function checkContainer(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const { identity, install, image } = node;
  const isSet = {
    mac: identity.macs.length > 0,
    uuid: identity.uuid !== undefined,
    serial: identity.serial !== undefined,
    install: (install.disk ?? install.device) !== undefined,
    hardware: node.hardware.length > 0,
    image: image.extensions.length + image.kernelArgs.length > 0 || image.schematic !== undefined,
    volumes: node.volumes.length > 0,
  };

  return Object.entries(isSet)
    .filter(([, set]) => set)
    .map(([key]) =>
      findingAt(
        cluster,
        {
          ...byRule('not-in-container'),
          message: `\`${key}\` has no effect on \`${node.name}\`: a container has no hardware, disks or installer`,
          hint: 'Remove the key. A container is found by its address, and runs the image that its runtime gives it.',
          node: node.name,
        },
        ['nodes', node.name, key],
        ['nodes', node.name],
      ),
    );
}

/** Hardware that a hypervisor does not expose to its VMs. */
const BARE_METAL_ONLY = ['cpu', 'nic'];

function checkHardware(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  return node.hardware.flatMap((name, index) => {
    const paths = [
      ['nodes', node.name, 'hardware', index],
      ['nodes', node.name, 'hardware'],
    ] as const;
    const lookup = findHardware(name);
    if (lookup.kind === 'unknown') {
      const hint =
        lookup.nearest === undefined
          ? 'Extensions that no hardware profile includes belong under `image: {extensions: […]}`.'
          : `Did you mean \`${lookup.nearest}\`?`;
      return [
        findingAt(
          cluster,
          {
            ...byRule('unknown-hardware'),
            message: `the catalogue has no hardware \`${name}\``,
            hint,
            node: node.name,
          },
          ...paths,
        ),
      ];
    }

    const { group, title, arch } = lookup.profile;
    if (arch !== undefined && arch !== node.image.arch) {
      return [
        findingAt(
          cluster,
          {
            ...byRule('hardware-arch'),
            message: `${title} is for ${arch}, and \`${node.name}\` is ${node.image.arch}`,
            hint: `Write \`image: { arch: ${arch} }\`, or remove \`${name}\`.`,
            node: node.name,
          },
          ...paths,
        ),
      ];
    }

    if (node.proxmox !== undefined && BARE_METAL_ONLY.includes(group)) {
      return [
        findingAt(
          cluster,
          {
            ...byRule('hardware-on-vm'),
            message: `\`${node.name}\` is a virtual machine: ${title} belongs to the host, not the guest`,
            node: node.name,
          },
          ...paths,
        ),
      ];
    }

    return [];
  });
}

function checkFeatures(cluster: LintedCluster): readonly Finding[] {
  const names = cluster.nodes.map(({ name }) => name);
  return cluster.features.flatMap((feature) =>
    feature.nodes
      .filter((name) => !names.includes(name))
      .map((name) => {
        const guess = nearest(name, names);
        const message = `feature \`${feature.name}\` refers to node \`${name}\`, which does not exist`;

        return findingAt(
          cluster,
          {
            ...byRule('unknown-node'),
            message,
            hint: guess === undefined ? `Nodes: ${names.join(', ')}.` : `Did you mean \`${guess}\`?`,
          },
          ['features', feature.name, 'nodes', feature.nodes.indexOf(name)],
          ['features', feature.name],
        );
      }),
  );
}

function checkRole(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  if (node.role === 'controlplane') return [];
  return cluster.patchesOf(node).documents.flatMap((document) => {
    // Control plane settings are normal in a cluster-wide patch. They are a mistake in a patch for a worker or its class.
    const { layer } = document.patch.origin;
    if (layer.kind !== 'node' && layer.kind !== 'class') return [];

    return ['etcd', 'apiServer', 'controllerManager', 'scheduler'].flatMap((key) => {
      if (valueAt(document.value, 'cluster', key) === undefined) return [];

      const where = document.place(['cluster', key]);
      return [
        {
          ...byRule('control-plane-setting-on-worker'),
          message: `\`cluster.${key}\` is set on the worker \`${node.name}\`, which does not run that component`,
          hint: 'Move the patch to a class of control planes.',
          node: node.name,
          where,
        } satisfies Finding,
      ];
    });
  });
}
