/** A run sends nothing that its plan does not show. The witness reads each node's config before and after the run. */
// Loads every kind of step. On the real cluster Ichor runs in another process, so nothing else does.
import { changeText } from '../../../src/lifecycle/config/config-differences.ts';
import type { RunEvent } from '../../../src/lifecycle/core/engine/event.ts';
import type { Plan } from '../../../src/lifecycle/core/plan/plan.ts';
import { outcomeOf } from '../../../src/lifecycle/core/step/step-kind.ts';
import { partsOf, upgradeKubernetes } from '../../../src/lifecycle/kubernetes-upgrade/steps/upgrade-kubernetes.ts';
import { bindStep } from '../../../src/lifecycle/subjects.ts';
import { diffConfigs, type ConfigDifference } from '../../../src/observe/machine-config/diff.ts';
import { isImageOf } from '../../../src/observe/machine-config/kubernetes-images.ts';
import { withoutRunMarks } from '../../../src/observe/machine-config/run-marks.ts';
import type { Witness } from './backend.ts';

export type StoredConfigs = ReadonlyMap<string, string>;

/** The config for each node's next boot, which also has staged changes. A node that is off or blank is left out. */
export async function storedConfigs(witness: Witness, nodes: readonly string[]): Promise<StoredConfigs> {
  const entries = nodes.map(async (node) => {
    const all = await witness.resources(node, 'config', 'MachineConfigs.config.talos.dev').catch(() => []);
    const stored = all.find(({ id }) => id === 'persistent') ?? all.find(({ id }) => id === 'v1alpha1');
    return stored === undefined ? [] : [[node, withoutRunMarks(String(stored.spec))] as const];
  });
  return new Map((await Promise.all(entries)).flat());
}

/** The changes that no plan of the run names on its screen: `w-1: with VolumeConfig/EPHEMERAL`. */
export function unplannedChanges(
  before: StoredConfigs,
  after: StoredConfigs,
  events: readonly RunEvent[],
): readonly string[] {
  const plans = events.flatMap((event) => (event.kind === 'plan' ? event.plan : []));
  return [...before].flatMap(([node, config]) =>
    diffConfigs(config, after.get(node) ?? config)
      .filter((change) => !plans.some((plan) => shows(plan, node, change)))
      .map((change) => `${node}: ${changeText(change)}`),
  );
}

/** The settings that hold a secret of the bundle. A rotation names the secret, and not its places. */
const SECRETS =
  /\bca\b|CAs\b|CAConfig|aggregatorCA|token|secret|serviceAccount|Encryption|DiscoveryIdentity|cluster\.id/i;

function shows({ steps, findings }: Plan, node: string, change: ConfigDifference): boolean {
  const own = steps.filter((step) => step.node === node);
  const has = (kind: string): boolean => own.some((step) => step.kind === kind);
  const name = [change.document === 'v1alpha1' ? '' : change.document, change.path.replace(/\[\d+\].*/, '')]
    .join(' ')
    .trim();
  const outcomes = own.map(bindStep).map(outcomeOf);
  const texts = outcomes.flatMap(({ does, settings = [] }) => [...does, ...settings]);

  return (
    has('apply-config') ||
    ((has('upgrade') || has('name-installer')) && /install(er)?\.image$/.test(name)) ||
    (has('move-node') && name.endsWith('addresses')) ||
    (has('rename-node') && name.endsWith('hostname')) ||
    findings.some((finding) => finding.rule === 'config-rewritten' && finding.node === node) ||
    (has('send-secrets') && SECRETS.test(name)) ||
    upgradeKubernetes.among(own).some(({ args }) => partsOf(args).some((part) => isImageOf(part, change))) ||
    texts.some((text) => text.includes(name)) ||
    // The steps of volumes name whole documents, or the id of the volume.
    (change.document.includes('VolumeConfig/') &&
      outcomes.some(({ does }) =>
        does
          .join(' ')
          .split(/[ ,/]+(?:[a-z]-)?/)
          .includes(change.document.split('/')[1] ?? ''),
      ))
  );
}
