/** Checks before a wipe that the machine will come up in maintenance mode and that this computer will find it. */
import { isNetwork, mediaOf, type BootMedium } from '../../catalog/boot.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { compareVersions } from '../../catalog/version.ts';
import { nearRanges } from '../../observe/discovery/subnet-scan.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

export interface WipeContext {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly seen: NodeObservation;
  /** Nothing is left to boot on the system disk. */
  readonly wholeDisk: boolean;
  /** The machine gets a config afterwards. */
  readonly isRebuilt: boolean;
  /** The machine is a VM that gets a new disk and boots the file's image. */
  readonly isVm: boolean;
  /** A boot server that shares this run's state has answered. */
  readonly hasBootServer: boolean;
}

type Obstacle = { readonly why: string; readonly hint: string } | undefined;

const NO_BOOT_SERVER: Obstacle = {
  why: 'must boot from the network after its wipe, but `ichor serve netboot` is not running for this cluster on this computer',
  hint: 'Before you go on, start `ichor serve netboot` on this computer, as the same user and without --standalone. Stop any other boot server that has the age key.',
};

/** A node that tries the network first gets Talos from Ichor's boot server only if that server hears of the wipe. */
export function needsSharedBootServer({ boot, power }: NodeSpec): boolean {
  return power?.netboot === true && boot.persistent !== true;
}

/** Returns errors if the machine is sure not to come back, and warnings for conditions that Ichor cannot verify. */
export function reachabilityAfterWipeFindings(wiping: WipeContext): readonly Finding[] {
  const { node } = wiping;
  const checks = [
    checkDirectConnection,
    checkDiscoverable,
    ...(wiping.isVm ? [] : [fetchesConfig, nothingToBoot, newerTalos]),
  ];
  const errors = checks
    .flatMap((check) => check(wiping) ?? [])
    .map(({ why, hint }) => findingAboutNode(node, { ...byRule('no-way-back'), message: `${node.name} ${why}`, hint }));

  return wiping.isVm ? errors : [...errors, ...unseenFindings(node, checkBootMedium(wiping))];
}

/** Names the boot server that the node needs once its system disk is wiped. Empty if it needs none, if any will do, or if that server runs. */
export function bootServerFindings(node: NodeSpec, hasBootServer: boolean): readonly Finding[] {
  return unseenFindings(node, checkBootServer(node, hasBootServer));
}

function unseenFindings(node: NodeSpec, obstacle: Obstacle): readonly Finding[] {
  if (obstacle === undefined) return [];
  const message = `${node.name} ${obstacle.why}`;
  return [findingAboutNode(node, { ...byRule('way-back-unseen'), message, hint: obstacle.hint })];
}

function checkDirectConnection({ seen: { reached } }: WipeContext): Obstacle {
  if (reached.kind !== 'secure' || reached.via === undefined) return undefined;
  return {
    why: `is reachable only through ${reached.via}, but maintenance mode needs a direct connection`,
    hint: "Run this from a computer in the node's network.",
  };
}

/** Checks that the machine can be found after its static address is erased with its config. */
function checkDiscoverable({ cluster, node, seen }: WipeContext): Obstacle {
  const ip = wantedIp(node);
  const holdsAddress =
    node.address.kind === 'reserved' ||
    (ip !== undefined && node.platform !== 'metal') ||
    kernelArgsOf(seen).some((argument) => argument.startsWith(`ip=${ip}:`));
  if (holdsAddress) return undefined;

  const identity = valueOf(seen.facts.identity) ?? node.identity;
  const lead = 'gets a DHCP address in maintenance mode, and Ichor would be unable to find it';
  if (compareIdentity(node, identity).kind !== 'same')
    return {
      why: `${lead}: the file does not identify it`,
      hint: `Add \`mac: "${identity.macs[0] ?? '…'}"\` to its entry.`,
    };

  if (nearRanges(cluster).length > 0) return undefined;

  return { why: `${lead}: the file has no subnet to search`, hint: 'Write `network.subnet`.' };
}

function fetchesConfig({ seen }: WipeContext): Obstacle {
  const argument = kernelArgsOf(seen).find((one) => /^talos\.config(\.inline)?=(?!none$)/.test(one));
  if (argument === undefined) return undefined;
  return {
    why: `boots with \`${argument.split('=')[0]}\`, so after a wipe it fetches a config automatically instead of waiting in maintenance mode`,
    hint: 'Remove the kernel argument from the image or boot script, and reboot the node.',
  };
}

function nothingToBoot({ node, wholeDisk, hasBootServer }: WipeContext): Obstacle {
  if (!wholeDisk || isContainer(node) || otherMedia(node).length > 0) return undefined;
  if (needsSharedBootServer(node)) return checkBootServer(node, hasBootServer);
  return {
    why: 'has nothing to boot once its system disk is wiped, because the file specifies no other boot media',
    hint: 'Put a USB drive or the network after the disk in the boot order, and set `boot: { primary: usb }` or `pxe`.',
  };
}

/** Detects an installed Talos that is newer than the cluster file's. A reset leaves it on the disk, and the following upgrade never downgrades. */
function newerTalos({ node, seen, wholeDisk, isRebuilt }: WipeContext): Obstacle {
  const runs = valueOf(seen.facts.talos);
  if (!isRebuilt || wholeDisk || isContainer(node) || runs === undefined || compareVersions(runs, node.talos) <= 0)
    return undefined;

  return {
    why: `has Talos ${runs} on its disk, and would boot that instead of the file's ${node.talos}`,
    hint: `Write \`talos: ${runs}\`, or add \`--wipe-disk\`.`,
  };
}

function checkBootMedium({ node, wholeDisk, hasBootServer }: WipeContext): Obstacle {
  const media = otherMedia(node);
  if (media.length === 0 || !(wholeDisk || node.boot.persistent === true)) return undefined;
  if (needsSharedBootServer(node) && hasBootServer) return undefined;

  return (
    checkBootServer(node, hasBootServer) ?? {
      why: `must boot by ${media.join(' or ')} after its wipe, and Ichor cannot see its boot order`,
      hint: 'Check that the USB drive is plugged in, or that the boot server is running.',
    }
  );
}

function checkBootServer(node: NodeSpec, hasBootServer: boolean): Obstacle {
  if (needsSharedBootServer(node)) return hasBootServer ? undefined : NO_BOOT_SERVER;

  const media = otherMedia(node);
  if (node.boot.persistent === true || !media.some((medium) => isNetwork(medium))) return undefined;

  const drive = media.includes('usb') ? 'the USB drive is plugged in, or that ' : '';
  return {
    why: `must boot by ${media.join(' or ')} after its wipe, and Ichor cannot see its boot order`,
    hint: `Check that ${drive}the boot server is running. If \`ichor serve netboot\` runs on another computer and keeps its own records, it cannot know of the wipe, so it needs --standalone.`,
  };
}

function otherMedia({ boot }: NodeSpec): readonly BootMedium[] {
  return mediaOf(boot).filter((medium) => medium !== 'disk');
}

function kernelArgsOf({ facts }: NodeObservation): readonly string[] {
  return valueOf(facts.kernelArgs)?.commandLine ?? [];
}
