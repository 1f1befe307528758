/** Predicts the Talos that a running node boots once its disk is blank, and says so before a wipe or an upgrade. */
import { groupBy } from '../../base/node-names.ts';
import { isHaltRemoved, isNetwork, mediaOf, versionOfIsoLabel } from '../../catalog/boot.ts';
import { compareVersions, isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { nodesText } from '../core/plan/pending-text.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { oldestMedium, routeFrom } from './install-route.ts';

type Input = Pick<PlanInput, 'observation' | 'rendered'>;

/** The version on the node's drive, if that is what it will boot. A label outweighs the file. */
export function nextMedium({ observation }: Pick<Input, 'observation'>, node: NodeSpec): string | undefined {
  const [first] = mediaOf(node.boot).filter((medium) => medium !== 'disk');
  const isDriveFirst = (first === 'usb' || first === 'iso') && node.power?.netboot !== true;
  return (isDriveFirst ? attachedVersion({ observation }, node) : undefined) ?? node.boot.media?.talos;
}

/** Ichor itself changes the ISO of a VM that it makes. */
function attachedVersion({ observation }: Pick<Input, 'observation'>, node: NodeSpec): string | undefined {
  const seen = node.proxmox?.api === undefined ? nodeIn(observation, node.name) : undefined;
  const disks = (seen && valueOf(seen.facts.disks)) ?? [];
  return disks.flatMap(({ isoLabel }) => versionOfIsoLabel(isoLabel) ?? [])[0];
}

function whyUseless(medium: string, { rendered }: Input, node: NodeSpec): string | undefined {
  const route = routeFrom(medium, { node, wanted: rendered.get(node.name) });
  return route.kind === 'none' ? route.why : undefined;
}

/**
 * What a plan that wipes the system disks of `nodes` says about their next boot. It warns of a medium that cannot install a node, and names
 * the oldest Talos that can where the medium is unknown.
 */
export function mediumFindings(input: Input, nodes: readonly NodeSpec[]): readonly Finding[] {
  const oldestFor = (node: NodeSpec): string => oldestMedium({ node, wanted: input.rendered.get(node.name) });

  const warnings = nodes.flatMap((node) => {
    const medium = nextMedium(input, node) ?? attachedVersion(input, node);
    const why = medium && whyUseless(medium, input, node);
    if (why === undefined) return [];

    const key = medium === node.boot.media?.talos ? ' Then correct `boot.media.talos`.' : '';
    return findingAboutNode(node, {
      severity: 'warning',
      rule: 'boot-media-too-old',
      message: `${node.name} cannot be installed from its USB drive with Talos ${medium}: ${why}`,
      hint: `Before the wipe, make sure that it will boot Talos ${oldestFor(node)} or later. ${NEW_MEDIA}${key}`,
    });
  });

  // Ichor itself inserts the ISO of a VM that it makes.
  const unknown = nodes.filter(
    (node) =>
      node.proxmox?.api === undefined &&
      nextMedium(input, node) === undefined &&
      !warnings.some((warning) => warning.node === node.name),
  );
  const notices = [...groupBy(unknown, oldestFor)].map(([oldest, own]): Finding => ({
    ...byRule('boot-media-unknown'),
    message: `the boot media of ${nodesText(own.map(({ name }) => name))} must have Talos ${oldest} or later, and Ichor cannot see its version`,
    hint: NEW_MEDIA,
  }));

  return [...warnings, ...notices];
}

const NEW_MEDIA = '`ichor image usb` writes a new USB drive. A boot server needs the current cluster file.';

/** Names the declared media that fall behind. `lastTalos` has the final version of each node that is upgraded. */
export function outdatedMediaFindings(input: PlanInput, lastTalos: ReadonlyMap<string, string>): readonly Finding[] {
  const outdated = input.cluster.nodes.flatMap((node) => {
    const seen = nodeIn(input.observation, node.name);
    const end = lastTalos.get(node.name);
    const runs = seen && valueOf(seen.facts.talos);
    if (runs === undefined || end === undefined || isAtLeastMinor(runs, minorOf(end))) return [];

    const drive = attachedVersion(input, node) ?? node.boot.media?.talos;
    return declaredMedia(node).flatMap((name) => {
      const medium = (name === BOOT_SERVER ? undefined : drive) ?? runs;
      return isAtLeastMinor(medium, minorOf(end))
        ? []
        : { node: node.name, name, why: whyUseless(medium, input, node), mayBoot: bootingMedia(node).includes(name) };
    });
  });
  return [...groupBy(outdated, ({ why = '' }) => why)].map(([why, media]): Finding => {
    const harmless = media.some(({ mayBoot }) => mayBoot)
      ? `Otherwise ${COLD_BOOT}.`
      : 'This is not urgent, because Ichor can still install a node from the old Talos.';

    return {
      rule: 'boot-media-outdated',
      severity: why === '' ? 'notice' : 'warning',
      message: `after the upgrade, you need to update ${mediaText(media)}`,
      hint: why === '' ? harmless : `The old Talos cannot install a node: ${why}. ${NEW_MEDIA}`,
    };
  });
}

/** Says what to update after an upgrade of these nodes. Undefined if none of them would boot an older Talos. */
export function staleMediaAdvice(input: Pick<Input, 'observation'>, nodes: readonly NodeSpec[]): string | undefined {
  const stale = nodes.flatMap((node) => {
    const drive = attachedVersion(input, node) ?? node.boot.media?.talos;
    const isDriveCurrent = drive !== undefined && compareVersions(drive, node.talos) >= 0;

    return bootingMedia(node)
      .filter((name) => name === BOOT_SERVER || !isDriveCurrent)
      .map((name) => ({ node: node.name, name }));
  });
  if (stale.length === 0) return undefined;

  const ways = [
    stale.some(({ name }) => name !== BOOT_SERVER) && '`ichor image usb` writes a new USB drive.',
    stale.some(({ name }) => name === BOOT_SERVER) &&
      'A boot server needs the current cluster file (`git pull` there), or new files from `ichor export netboot`.',
    nodes.some(({ boot }) => boot.media?.talos !== undefined) && 'Raise `boot.media.talos` first.',
  ];

  return [`Now update ${mediaText(stale)}. Otherwise ${COLD_BOOT}.`, ...ways.filter(Boolean)].join(' ');
}

function mediaText(media: readonly { readonly node: string; readonly name: string }[]): string {
  return [...groupBy(media, ({ name }) => name)]
    .map(([name, own]) => `the ${name} of ${nodesText(own.map(({ node }) => node))}`)
    .join(', and ');
}

const COLD_BOOT = 'a node that boots from USB or the network first will start the old Talos at its next cold boot';
const BOOT_SERVER = 'boot server';

/** Leaves out a medium that is only the fallback, unless it is a drive that was made to start an installed machine. */
function bootingMedia(node: NodeSpec): readonly string[] {
  const { backup, ...boot } = node.boot;
  const mayBackupBoot = backup !== undefined && !isNetwork(backup) && isHaltRemoved(node.image.kernelArgs);

  return declaredMedia(mayBackupBoot ? node : { ...node, boot });
}

function declaredMedia({ boot, proxmox }: NodeSpec): readonly string[] {
  const media = mediaOf(boot);
  return [
    ...(media.includes('usb') ? ['USB drive'] : []),
    ...(media.includes('iso') && proxmox?.api === undefined ? ['ISO'] : []),
    ...(boot.server !== undefined && media.some(isNetwork) ? [BOOT_SERVER] : []),
  ];
}
