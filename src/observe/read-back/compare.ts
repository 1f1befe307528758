/** All read-backs of a machine config, and their comparison with what a node runs. */
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import {
  certificateNames,
  extensionServices,
  hostname,
  kernelLog,
  mirrors,
  resolvers,
  timeServers,
  watchdog,
} from './host.ts';
import {
  annotations,
  clusterName,
  discovery,
  domain,
  endpoint,
  kubePrism,
  kubeProxy,
  kubeSpan,
  labels,
  ranges,
  taints,
} from './kubernetes.ts';
import { address, dhcp, link, route, vip } from './links.ts';
import { UNTIL_APPLIED, type Expectation, type LiveState, type ReadBack } from './read-back.ts';
import type { ReadBackName } from '../../talos/settings/row.ts';
import { settingReadBackBy } from '../../talos/settings/table.ts';
import { type Shown, showValue, HIDDEN } from '../../talos/settings/shown.ts';
import { keysOfSetting } from '../../talos/settings/setting.ts';

export const READ_BACKS = {
  address,
  route,
  link,
  dhcp,
  vip,
  hostname,
  resolvers,
  timeServers,
  certificateNames,
  mirrors,
  extensionServices,
  watchdog,
  kernelLog,
  clusterName,
  endpoint,
  ranges,
  domain,
  kubeProxy,
  kubePrism,
  discovery,
  kubeSpan,
  labels,
  annotations,
  taints,
} as const satisfies Record<ReadBackName, ReadBack>;

export interface Comparison extends Expectation {
  readonly name: ReadBackName;
  readonly readBack: ReadBack;
}

/** A setting that a node has accepted, but that is not in effect. Contains no secret. */
export interface IneffectiveSetting {
  /** The key in `READ_BACKS`, or the name of the fact that shows it. */
  readonly readBack: string;
  readonly setting: string;
  readonly wanted?: string;
  readonly running?: string;
  /** Completes "it is not in effect until …". */
  readonly until: string;
}

/**
 * Returns comparisons for the values that the active and the rendered config share. Values only in the rendered config are reported as config
 * differences, and values only on the node are ignored.
 */
export function comparisonsOf(active: string, rendered: string): readonly Comparison[] {
  const own = comparisonsIn(active);
  if (active === rendered) return own;

  // The two configs may select a link in different ways.
  const keyOf = ({ name, setting, wanted }: Comparison): string =>
    `${name} ${name === 'address' ? '' : setting} ${wanted}`;
  const ofFile = new Set(comparisonsIn(rendered).map(keyOf));
  return own.filter((comparison) => ofFile.has(keyOf(comparison)));
}

export function ineffectiveSettings(
  comparisons: readonly Comparison[],
  live: LiveState,
): readonly IneffectiveSetting[] {
  const all = comparisons.flatMap(({ name, readBack, setting, wanted, running }) => {
    const found = running(live);
    if (found === wanted) return [];

    const values = {
      wanted: shownLive(name, setting, wanted),
      running: shownLive(name, setting, found),
    };

    return { readBack: name, setting, ...values, until: readBack.until ?? UNTIL_APPLIED };
  });
  return [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
}

/** Undefined if there is no value, or if it may not be shown. The setting's name counts as a key, since it may end in that of a label. */
function shownLive(name: ReadBackName, setting: string, value: string | undefined): Shown | undefined {
  if (value === undefined || value === '') return undefined;

  const compared = settingReadBackBy(name);
  const shown = showValue(
    { document: compared.document, keys: [...keysOfSetting(compared), setting], origin: 'node' },
    value,
  );

  return shown === HIDDEN ? undefined : shown;
}

/** `MTU of eth0: 9000 (the node has 1500)` */
export function describeIneffective({
  setting,
  wanted,
  running,
}: Pick<IneffectiveSetting, 'setting' | 'wanted' | 'running'>): string {
  return `${setting}${wanted ? `: ${wanted}` : ''}${running === undefined ? '' : ` (the node has ${running})`}`;
}

function comparisonsIn(text: string): readonly Comparison[] {
  const values = configValues(text) ?? [];
  const documents = documentsOf(values);
  const isControlPlane = textAt(documents.legacy, 'machine', 'type') !== 'worker';
  const config = { ...documents, effective: effectiveConfig(values), isControlPlane };

  return Object.keys(READ_BACKS)
    .filter((name): name is ReadBackName => name in READ_BACKS)
    .flatMap((name) => {
      const readBack: ReadBack = READ_BACKS[name];
      return readBack.expectations(config).map((expectation) => ({ ...expectation, name, readBack }));
    });
}
