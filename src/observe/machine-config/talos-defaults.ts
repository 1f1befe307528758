/**
 * Identifies settings that Talos generates for every cluster, and that the cluster file does not set. A node set up by another tool may have
 * other values, which the file does not ask to change.
 */
import { IchorError } from '../../base/errors.ts';
import { earlierReleases } from '../../catalog/versions.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { encodeDocumentsFor } from '../../talos/documents-text.ts';
import { documentsFor } from '../../talos/generate/generate.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { settingIdsIn, settingDifferences, splitSettingId } from './diff.ts';
import { impliedKinds } from './trimmed-disks.ts';
import { createMemo } from '../../base/once.ts';

/** Whether the wanted config has a setting only as a Talos default. */
export type IsDefault = (place: string) => boolean;

const plainConfigsOf = createMemo<readonly string[]>(16);

/** `wanted` is the node's config in the format of its own or an earlier Talos version. */
export function defaultsOf(node: NodeSpec): (wanted: string) => IsDefault {
  let configs: readonly string[] | undefined;
  let last: { readonly of: string; readonly isDefault: IsDefault } | undefined;

  return (wanted) => {
    configs ??= plainConfigsOf(`${node.talos} ${node.kubernetes} ${node.role}`, () => plainConfigs(node));
    // Cached, since every observation of a differing node needs the result.
    if (last?.of !== wanted) last = { of: wanted, isDefault: compareWith(node, configs, wanted) };
    return last.isDefault;
  };
}

function compareWith(node: NodeSpec, configs: readonly string[], wanted: string): IsDefault {
  // Only the individual settings in a patch count as requested, not the whole document.
  const patchedPaths = placesInPatches(node)
    .map(splitSettingId)
    .filter((steps) => steps.length > 1);
  const own = configs.map((plain) => settingDifferences(plain, wanted).map(({ place }) => splitSettingId(place)));

  return (place) => {
    const steps = splitSettingId(place);
    const touches = (other: readonly string[]): boolean => isWithin(steps, other) || isWithin(other, steps);
    if (impliedKinds(node).includes(steps[0] ?? '')) return false;

    return !patchedPaths.some(touches) && own.some((places) => !places.some(touches));
  };
}

/** Talos' default configs for a dummy cluster. The name, endpoint and Kubernetes version are chosen not to match the file's by chance. */
function plainConfigs(node: NodeSpec): readonly string[] {
  const kubernetes = node.kubernetes.replace(/\d+$/, '999');
  return [node.talos, ...earlierReleases(node.talos)].flatMap((talos) => {
    try {
      const input = { clusterName: 'any', endpoint: 'https://any.invalid:6443', bundle: NO_SECRETS, talos, kubernetes };
      return [encodeDocumentsFor(documentsFor(input, node.role), talos)];
    } catch (reason) {
      // This Talos version does not support the Kubernetes version.
      if (reason instanceof IchorError) return [];
      throw reason;
    }
  });
}

const NONE = { crt: 'bm9uZQ==', key: 'bm9uZQ==' };
const NO_SECRETS: SecretsBundle = {
  cluster: { id: 'none', secret: 'none' },
  secrets: { bootstraptoken: 'none.none', secretboxencryptionsecret: 'none' },
  trustdinfo: { token: 'none.none' },
  certs: { etcd: NONE, k8s: NONE, k8saggregator: NONE, k8sserviceaccount: { key: NONE.key }, os: NONE },
};

/** A setting in a patch counts as requested, even if it equals the default. */
function placesInPatches({ patches }: NodeSpec): readonly string[] {
  return patches.flatMap(({ text }) => (configValues(text) === undefined ? [] : settingIdsIn(text)));
}

function isWithin(steps: readonly string[], outer: readonly string[]): boolean {
  return outer.every((step, index) => steps[index] === step);
}
