/**
 * Talos 1.14 brings etcd 3.7. Once all control planes run it, the data is of that version, and an etcd of 3.6 does not start with it any more (etcd
 * server/etcdserver/version/downgrade.go): a rollback or a fallback to 1.13 then ends there. Said before the last one goes.
 */
import { etcdVersion } from '../../catalog/etcd-arguments.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { etcdOf } from '../../talos/effective/effective-config.ts';
import type { Draft } from '../core/step/draft.ts';
import { upgrade } from './steps/upgrade.ts';

const NEWER = '1.14';

/** `lastTalos`: where later stages of the same run bring the nodes. */
export function etcdWayBack(
  { input: { cluster, observation, rendered }, steps }: Draft,
  lastTalos: ReadonlyMap<string, string> = new Map(),
): readonly Finding[] {
  const planes = controlPlanes(cluster).map(({ name }) => {
    const node = nodeIn(observation, name);
    const now = node === undefined ? undefined : valueOf(node.facts.talos);
    const step = upgrade.among(steps).find((one) => one.node === name);
    return { now, afterwards: lastTalos.get(name) ?? step?.args.talos ?? now };
  });
  if (controlPlanes(cluster).some(({ name }) => keepsOlderEtcd(rendered.get(name)?.config ?? ''))) return [];
  const isNewer = (version: string | undefined): boolean => version !== undefined && isAtLeastMinor(version, NEWER);
  if (planes.every(({ now }) => isNewer(now)) || !planes.every(({ afterwards }) => isNewer(afterwards))) return [];
  const isAlone = planes.length === 1;
  const reopen = '`talosctl etcd downgrade enable 3.6`';
  return [
    {
      ...byRule('etcd-no-way-back'),
      message: `etcd moves to 3.7 when the ${isAlone ? '' : 'last '}control plane is upgraded to Talos ${NEWER}, and then does not start on Talos 1.13`,
      hint: isAlone
        ? `A rollback needs ${reopen} first.`
        : `To keep a rollback possible, leave one control plane on 1.13; later it needs ${reopen} first.`,
    },
  ];
}

/** The cluster has the version of its oldest member. */
function keepsOlderEtcd(config: string): boolean {
  const version = etcdVersion(NEWER, etcdOf(documentsOf(configValues(config) ?? [])).image);
  return version !== undefined && !isAtLeastMinor(version, '3.7');
}
