/** Renders the install disk and the installer image. */
import { isContainer } from '../../catalog/platforms.ts';
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { DiskSelector, NodeSpec } from '../../spec/model.ts';
import { createPatchReader, mapAt } from '../../spec/patch-facts.ts';
import { diskPathExpression } from '../../talos/disk-path.ts';
import { deletedKinds } from '../../spec/deleted-documents.ts';
import { diskExpression, installDiskSelector } from '../disk-expression.ts';
import type { NodeImage } from './hardware.ts';
import { compact, talosDocument, type Fragment, type Setting } from '../setting.ts';

/**
 * Up to Talos 1.11, a GRUB machine takes its kernel arguments from the config, not the image (`cmd/installer/pkg/install/install.go`). Later
 * versions reject them in the config.
 */
export function installSetting(
  node: NodeSpec,
  { installer, kernelArgs = [] }: Pick<NodeImage, 'installer' | 'kernelArgs'>,
  minor: TalosMinor,
): Setting {
  const from = ['nodes', node.name, 'install'];
  if (isContainer(node)) return { from, fragments: [] };
  if (isAtLeastMinor(minor, '1.14'))
    return { from, fragments: [...installDocument(node, installer), ...keptLegacyInstall(node, installer)] };

  const { wipe } = node.install;
  return {
    from,
    fragments: [
      {
        machine: {
          install: compact({
            ...legacyInstallDisk(node),
            image: installer,
            wipe,
            extraKernelArgs: isAtLeastMinor(minor, '1.12') || kernelArgs.length === 0 ? undefined : kernelArgs,
          }),
        },
      },
    ],
  };
}

function installDocument(node: NodeSpec, image: string): readonly Fragment[] {
  const { disk, device, wipe } = node.install;
  const match =
    disk === undefined ? (device === undefined ? undefined : diskPathExpression(device)) : diskExpression(disk);
  if (match === undefined && !hasPatchedDisk(node)) return [];
  const provisioning = match === undefined ? undefined : { diskSelector: { match }, wipe };
  return [talosDocument('UnattendedInstallConfig', compact({ installer: { image }, provisioning }))];
}

/** Patches may replace the install document by `machine.install`. The node's installer must then stand there, or its extensions are lost. */
function keptLegacyInstall(node: NodeSpec, image: string): readonly Fragment[] {
  const isReplaced = deletedKinds(node).includes('UnattendedInstallConfig') && hasPatchedDisk(node);
  if (!isReplaced) return [];

  // GRUB takes the image's kernel arguments only with this key, which Talos refuses beside `extraKernelArgs`.
  const hasOwnArguments = createPatchReader()(node).documents.some(
    ({ value }) => 'extraKernelArgs' in mapAt(value, 'machine', 'install'),
  );
  const install = {
    image,
    wipe: node.install.wipe || undefined,
    grubUseUKICmdline: hasOwnArguments ? undefined : true,
  };

  return [{ machine: { install: compact(install) } }];
}

/** True if a patch sets the install disk. The installer image then still comes from the cluster file. */
function hasPatchedDisk(node: NodeSpec): boolean {
  if (!node.patches.some(({ text }) => /install/i.test(text))) return false;
  return createPatchReader()(node).documents.some(({ kind, value }) => {
    const install = mapAt(value, 'machine', 'install');
    return kind === 'UnattendedInstallConfig'
      ? 'provisioning' in value
      : 'disk' in install || 'diskSelector' in install;
  });
}

function legacyInstallDisk(node: NodeSpec): Fragment {
  const { disk, device } = node.install;
  if (device !== undefined) return { disk: device };
  if (disk === undefined) return {};
  if (disk.name !== undefined) return installDiskByName(node.name, disk);

  const diskSelector = installDiskSelector(disk);
  if (diskSelector !== undefined) return { diskSelector };

  // The legacy selector has no virtio type. Such VMs have one virtio disk, so match it by bus path.
  const { type, ...others } = disk;
  return type === 'virtio' ? { diskSelector: { ...others, busPath: others.busPath ?? '/pci*/virtio*' } } : {};
}

/** Up to Talos 1.13, an install disk has either a name or a selector, but not both. */
function installDiskByName(node: string, { name, ...others }: DiskSelector): Fragment {
  const [other] = Object.keys(others);
  if (other === undefined) return { disk: name };

  throw new IchorError(
    'invalid-input',
    `the install disk of ${node} has both \`name\` and \`${other}\`: Talos before 1.14 accepts only one of the two`,
    {
      hint: `Leave out \`name\` or \`${other}\`.`,
    },
  );
}
