/**
 * Finds the patches that Ichor misread up to 0.6.0. An unchanged file may plan their correction, which nobody has reviewed in a commit, so one
 * that reboots a node or changes an address or a mount must not run unattended.
 */
import { LOCAL_PATH_VOLUME } from '../../../catalog/features/local-path.ts';
import { disablesDefaultDhcp } from '../../../talos/effective/entries.ts';
import { mountingPatch } from '../../../spec/kubelet-mounts.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { createPatchReader } from '../../../spec/patch-facts.ts';
import { patchedInstaller } from '../../../spec/patched-installer.ts';
import { patchedValues, patchesMention } from '../../../spec/patched.ts';

/** A word that made a feature leave a setting out, even from within a comment, and a part of that setting's name. */
const SUPPRESSING_WORDS = [
  ['validSubnets', 'validSubnets'],
  ['advertisedSubnets', 'advertisedSubnets'],
  ['/var/lib/longhorn', 'extraMounts'],
  ['default-disks-config', 'node.longhorn.io'],
  [LOCAL_PATH_VOLUME, `UserVolumeConfig/${LOCAL_PATH_VOLUME}`],
] as const;

/** The installer that was overlooked because it stands beside `extraMounts`. */
export function overlookedInstaller(node: NodeSpec): string | undefined {
  return patchedInstaller(withOverlookedPatch(node), createPatchReader());
}

/** Parts of the names of the addresses and mounts that the node's config may lack. */
export function omittedSettings(node: NodeSpec): readonly string[] {
  const suppressed = SUPPRESSING_WORDS.flatMap(([word, setting]) =>
    node.patches.some(({ text }) => text.includes(word)) && !patchesMention(node, word) ? setting : [],
  );
  const hasLinks = patchedValues(withOverlookedPatch(node)).some(({ kind }) => disablesDefaultDhcp(kind));
  return [...suppressed, ...(hasLinks ? ['DHCPv4Config', 'LinkAliasConfig', 'LinkConfig'] : [])];
}

function withOverlookedPatch(node: NodeSpec): NodeSpec {
  const patch = mountingPatch(node.patches, node.talos);
  return { ...node, patches: patch === undefined ? [] : [patch] };
}
