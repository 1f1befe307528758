/** Reports image settings that have no effect because the cluster file pins an installer or schematic id. */
import type { Finding } from '../spec/finding.ts';
import { findingAt } from '../spec/lint/rule.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import { createPatchReader } from '../spec/patch-facts.ts';
import { patchedInstaller } from '../spec/patched-installer.ts';
import { VANILLA_SCHEMATIC_ID } from '../talos/schematic/schematic.ts';
import { unpinnedImageOf } from './node-image.ts';
import { parseInstallerImage } from './urls.ts';

/** Reports each location in the file once, for the first affected node. */
export function pinnedImageFindings(cluster: Cluster): readonly Finding[] {
  const read = createPatchReader();
  const found = cluster.nodes.flatMap((node) => {
    const patched = patchedInstaller(node, read);
    const pin = pinOf(node, patched);
    return pin === undefined ? [] : check(cluster, node, pin);
  });
  const byPlace = new Map(found.toReversed().map((one) => [JSON.stringify([one.severity, one.where]), one]));

  return [...byPlace.values()].toReversed();
}

export function ownArgumentsText(node: string, kernelArgs: readonly string[]): { message: string; hint: string } {
  return {
    message: `${node} gets the kernel arguments ${kernelArgs.join(' ')} only if your installer was built with them`,
    hint: 'Pass each to the imager as `--extra-kernel-arg`. Ichor checks them after the boot.',
  };
}

interface Pin {
  /** The pin's name in messages. */
  readonly what: string;
  /** The pinned schematic id. Absent for a custom installer that no factory built. */
  readonly id?: string;
}

function pinOf({ image }: NodeSpec, patched: string | undefined): Pin | undefined {
  const installer = patched ?? image.installer;
  if (installer === undefined)
    return image.schematic === undefined ? undefined : { what: '`image.schematic`', id: image.schematic };

  const what = patched === undefined ? '`image.installer`' : 'the installer that a patch sets';
  const parsed = parseInstallerImage(installer);
  if (parsed.kind === 'custom') return { what };

  return { what, id: parsed.kind === 'factory' ? parsed.schematicId : VANILLA_SCHEMATIC_ID };
}

function check(cluster: Cluster, node: NodeSpec, { what, id }: Pin): readonly Finding[] {
  const { name, image, boot } = node;
  const listed = unpinnedImageOf(cluster, node);

  // A pinned installer does not affect a node that always boots from the network: its boot media are built from the listed extensions and
  // arguments.
  const bootsListedImage = boot.persistent === true && image.schematic === undefined;
  if (bootsListedImage || (id !== undefined && [listed.schematicId, listed.schematicIdOlder].includes(id))) return [];

  const at = (severity: Finding['severity'], key: string, message: string, hint: string): Finding =>
    findingAt(
      cluster,
      { severity, rule: 'image-pinned', message, hint, node: name },
      ['nodes', name, 'image', key],
      ['nodes', name, 'hardware'],
      ['nodes', name],
    );
  if (id === VANILLA_SCHEMATIC_ID && listed.extensions.length > 0) {
    const message = `\`${name}\` never gets ${listed.extensions.join(', ')}: ${what} selects plain Talos, without extensions`;
    const hint = `Remove ${what}: Ichor then builds the image from the listed extensions and arguments.`;
    return [at(image.extensions.length > 0 ? 'error' : 'warning', 'extensions', message, hint)];
  }

  const board = listed.schematic?.overlay?.name;
  if (id === VANILLA_SCHEMATIC_ID && board !== undefined) {
    const message = `${what} selects plain Talos, without the boot files of ${board}: \`${name}\` may not boot after an install or upgrade`;
    return [at('warning', 'overlay', message, `Remove ${what}: Ichor then builds the image with the overlay.`)];
  }

  const isWritten = {
    // With a custom installer, the extension list describes its content and is compared with the running node.
    extensions: id !== undefined && image.extensions.length > 0,
    kernelArgs: image.kernelArgs.length > 0,
    overlay: image.overlay !== undefined,
  };
  const hint = `To change the image, remove ${what}, and list everything that the image contains (\`ichor import cluster\` reads that from the nodes).`;
  const ignored = Object.entries(isWritten)
    .filter(([, written]) => written)
    .map(([key]) =>
      at(
        'warning',
        key,
        `\`image.${key}\` does not change the installer of \`${name}\`: ${what} determines the installer's content`,
        hint,
      ),
    );
  const implied = listed.kernelArgs.filter((argument) => !image.kernelArgs.includes(argument));
  if (id !== undefined || implied.length === 0) return ignored;

  const text = ownArgumentsText(name, implied);
  return [...ignored, at('notice', 'installer', text.message, text.hint)];
}
