/** Detects chart values that override settings which Talos or the feature's options require. */
import { valueAt } from '../../talos/effective/accessors.ts';
import type { InstalledFeature } from '../node-features.ts';
import { badValueProblem, leavesOf, type ValuesProblem, type ValuesContext } from './values-problem.ts';

const DRIVER_IN_IMAGE_REASON = 'Talos has the driver in its image, and no pod can install one';
const NRI_REASON = 'from Talos 1.15 on, pods get their GPU only through CDI and NRI';

/** The chart values that must stay as Ichor sets them, with the reason, keyed by feature. */
const FIXED_CHART_VALUES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  nvidia: {
    'driver.enabled': DRIVER_IN_IMAGE_REASON,
    'toolkit.enabled': 'Talos has the toolkit in its image up to 1.14, and needs that of the operator from 1.15 on',
    'cdi.enabled': NRI_REASON,
    'cdi.nriPluginEnabled': NRI_REASON,
  },
  'amd-gpu': { 'deviceConfig.spec.driver.enable': DRIVER_IN_IMAGE_REASON },
  longhorn: {
    'defaultSettings.createDefaultDiskLabeledNodes':
      'Longhorn would ignore the disks that Ichor configures for each node',
    'defaultSettings.v2DataEngine': 'the nodes are prepared for `engine: v2`',
    'persistence.dataEngine': 'the nodes are prepared for `engine: v2`',
  },
};

export function featureProblems(feature: InstalledFeature, context: ValuesContext): readonly ValuesProblem[] {
  return [...overriddenValueProblems(feature, context), ...secondDefaultProblems(feature, context)];
}

/** Longhorn's chart makes its class the default, which `ichor init` gives to local-path. */
function secondDefaultProblems(
  { name }: InstalledFeature,
  { cluster, values }: ValuesContext,
): readonly ValuesProblem[] {
  const hasDefault = cluster.features.some((one) => one.name === 'local-path' && one.options['default'] === true);
  if (name !== 'longhorn' || !hasDefault || String(valueAt(values, 'persistence', 'defaultClass')) === 'false')
    return [];

  return [
    badValueProblem(
      'persistence.defaultClass',
      'is not false, so the cluster gets a second default StorageClass beside local-path',
      'Remove `features.local-path.default`, or set this value to false.',
    ),
  ];
}

function overriddenValueProblems(
  { name, addon }: InstalledFeature,
  { values, kubernetes }: ValuesContext,
): readonly ValuesProblem[] {
  const own = new Map(leavesOf(addon.chart?.values ?? {}));
  const kubeletRoot = kubernetes.parts.kubelet.args['root-dir']?.at(-1) ?? '/var/lib/kubelet';

  return leavesOf(values).flatMap(([key, value]) => {
    const reason = FIXED_CHART_VALUES[name]?.[key];
    if (reason !== undefined && own.has(key) && String(value) !== String(own.get(key)))
      return badValueProblem(key, `must be ${String(own.get(key))}: ${reason}`);
    if (
      /\.kubelet(Root)?Dir$/.test(key) &&
      typeof value === 'string' &&
      !['', kubeletRoot, `${kubeletRoot}/`].includes(value)
    )
      return badValueProblem(key, `is not the kubelet's directory ${kubeletRoot}`);

    const isTooMany =
      name === 'longhorn' &&
      key === 'persistence.defaultClassReplicaCount' &&
      Number(value) > (addon.nodes?.length ?? Infinity);
    if (isTooMany && String(valueAt(values, 'defaultSettings', 'replicaSoftAntiAffinity')) !== 'true')
      return badValueProblem(key, 'exceeds the number of storage nodes, so every volume stays degraded');

    return [];
  });
}
