/**
 * Warns before the last control plane is upgraded to Talos 1.14, which has etcd 3.7. The data then moves to 3.7 and etcd 3.6 cannot start on
 * it (etcd server/etcdserver/version/downgrade.go), so a rollback or fallback to Talos 1.13 fails.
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
import { shellWord } from '../../base/shell-word.ts';

const NEWER = '1.14';

/** `lastTalos` holds each node's version after the run's final stage. */
export function etcdRollbackFindings(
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
  const reopen = `\`ichor talosctl ${shellWord(controlPlanes(cluster)[0]?.name ?? 'NODE')} -- etcd downgrade enable 3.6\``;

  return [
    {
      ...byRule('etcd-no-way-back'),
      message: `etcd moves to 3.7 when the ${isAlone ? '' : 'last '}control plane is upgraded to Talos ${NEWER}. After that, etcd no longer starts on Talos 1.13`,
      hint: isAlone
        ? `A rollback needs ${reopen} first.`
        : `To keep a rollback possible, leave one control plane on 1.13. Otherwise a rollback needs ${reopen} first.`,
    },
  ];
}

/** True if the config pins an etcd older than 3.7. One such member holds the whole cluster at its version. */
function keepsOlderEtcd(config: string): boolean {
  const version = etcdVersion(NEWER, etcdOf(documentsOf(configValues(config) ?? [])).image);
  return version !== undefined && !isAtLeastMinor(version, '3.7');
}
