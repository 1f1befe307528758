/** Finds the values that variables have filled in a cluster that Ichor has run before, so that a new import makes them variables again. */
import { IchorError } from '../../base/errors.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { provesNoRecord } from '../../lifecycle/core/index.ts';
import { markOf } from '../../observe/machine-config/applied-settings.ts';
import { settingId } from '../../observe/machine-config/diff.ts';
import { digestOfBundle, type Digest } from '../../observe/machine-config/digest.ts';
import { readRecord } from '../../observe/observer/former-settings.ts';
import { variablesInValues } from '../../observe/observer/retired-variables.ts';
import { readMarks } from '../../observe/observer/variable-record.ts';
import { isHarmlessFile } from '../../spec/import/harmless-files.ts';
import { valuesOfPatch } from '../../spec/import/patch-values.ts';
import { LEGACY_KIND } from '../../talos/settings/setting.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import { accessBundleOf, withKubernetes, withTalosSession, type ClusterAccess } from './cluster-access.ts';
import type { ConfigsInput } from './from-configs.ts';
import type { ReachedNode } from './list-nodes.ts';

type RecordedValues = Pick<ConfigsInput, 'variableValues' | 'isRecordUnread'>;

/** Searches only what the import would leave readable. */
export async function readVariableValues(
  access: ClusterAccess,
  nodes: readonly ReachedNode[],
): Promise<RecordedValues> {
  const values = nodes.flatMap(({ config }) => config.documents).flatMap(({ value }) => valuesOfPatch(value));
  const readable = values.filter((value) => visibilityOf(value.setting) === 'public' || isHarmlessFile(value));
  const texts = new Set([...readable.map(({ text }) => text), ...values.flatMap(({ keys }) => keys)]);
  const planes = nodes.filter((node) => node.config.role === 'controlplane');

  for (const { config } of planes) {
    try {
      const digest = digestOfBundle(accessBundleOf(config));
      const marks = await withKubernetes(access, config, (session) => readUsableMarks(session, digest, access.signal));
      return marks === undefined
        ? { isRecordUnread: true }
        : { variableValues: variablesInValues([...texts], marks, digest) };
    } catch (failure) {
      if (!(failure instanceof IchorError) || access.signal.aborted) throw failure;
    }
  }

  for (const { target, via } of planes)
    if (await withTalosSession(access, target, via, (session) => provesNoRecord(session, access.signal))) return {};

  return { isRecordUnread: true };
}

/** Undefined if another key has made them. The key comes from the node, and is the wrong one after a rotation of the cluster secret. */
async function readUsableMarks(
  session: KubernetesSession,
  digest: Digest,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const marks = await readMarks(session.objects, signal);
  if (marks.length === 0) return marks;

  const inEveryConfig = markOf(digest, settingId(LEGACY_KIND, []));
  const applied = (await readRecord(session, signal))?.applied.values() ?? [];

  return [...applied].some((ofNode) => ofNode.has(inEveryConfig)) ? marks : undefined;
}
