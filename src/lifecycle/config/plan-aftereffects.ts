/** Plans the restarts that complete an edit, also for an earlier run, and says what the nodes keep until their next boot. */
import { groupBy } from '../../base/node-names.ts';
import { aftereffectsOn } from '../../observe/facts/aftereffects.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../observe/facts/holds.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Aftereffect } from '../../talos/aftereffects/aftereffect.ts';
import { followsReboot, rebootsNode } from '../core/plan/disruption-order.ts';
import type { Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { clusterAcceptsWrites } from '../core/step/repairs.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { aftereffectsAt, type Restart } from './aftereffects.ts';
import { restartDns } from './steps/restart-dns.ts';
import { restartService } from './steps/restart-service.ts';

export function planAftereffects(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  return cluster.nodes.flatMap((node) => {
    const seen = nodeIn(observation, node.name);
    if (seen === undefined || draft.barred.has(node.name)) return [];
    if (whyChangeMustWait(cluster, observation, node.name) !== undefined) return [];

    const edits = draft.steps
      .filter((step) => step.node === node.name && !rebootsNode(step))
      .map((step) => ({ step, effects: aftereffectsAt(seen, traitsOf(step).sends ?? []) }));
    const isRebooted = draft.steps.some((step) => step.node === node.name && rebootsNode(step));

    // A reboot ends only what the edits before it have left.
    const effects = edits.flatMap((edit) =>
      edit.effects.filter(({ kind }) => kind !== 'stays' || !isRebooted || followsReboot(edit.step, draft.steps)),
    );

    return [
      ...(['restart-dns', 'restart-kubelet'] as const).flatMap((kind) =>
        planRestart(draft, kind, { node, seen, edits }),
      ),
      ...noticesOf(node, effects),
    ];
  });
}

interface NodeEdits {
  readonly node: NodeSpec;
  readonly seen: NodeObservation;
  readonly edits: readonly { readonly step: Step; readonly effects: readonly Aftereffect[] }[];
}

function planRestart(draft: Draft, kind: Restart, { node, seen, edits }: NodeEdits): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const causing = edits.filter(({ effects }) => effects.some((one) => one.kind === kind));
  const all = [...aftereffectsOn(seen), ...causing.flatMap(({ effects }) => effects)];
  const settings = [...new Set(all.flatMap((one) => (one.kind === kind ? one.text : [])))];

  // A node without a Node has started no pod yet.
  if (settings.length === 0 || valueOf(seen.facts.kubernetesNode) === null) return [];

  const sketch = {
    node: node.name,
    args: { settings },
    because: `${settings.join(', ')} takes effect only after a restart`,
    waitsFor: causing.map(({ step }) => step.id),
    estimateMs: ESTIMATES_MS.restart,
  };
  const step =
    kind === 'restart-dns'
      ? restartDns.make(draft, { ...sketch, impact: 'live', waitingFor: 'the new DNS pods to be ready' })
      : restartService.make(draft, { ...sketch, item: 'kubelet', impact: 'restart', waitingFor: 'the new kubelet' });
  const isPossible =
    clusterAcceptsWrites(observation) && (kind === 'restart-dns' || !whyClusterNotReady(cluster, observation));

  if (!isPossible) return [postponedFinding(node, kind, settings)];

  draft.steps.splice(0, Infinity, ...withStepAfter(draft.steps, step, causing.at(-1)?.step));
  return [];
}

/** Other nodes that wait for the edit wait for its completion too. */
function withStepAfter(steps: readonly Step[], added: Step, edit: Step | undefined): readonly Step[] {
  if (edit === undefined) return [...steps, added];
  return steps.flatMap((step) => {
    if (step === edit) return [step, added];
    const follows = step.node !== edit.node && step.waitsFor.includes(edit.id);
    return follows ? { ...step, waitsFor: [...step.waitsFor, added.id] } : step;
  });
}

function postponedFinding(node: NodeSpec, kind: Restart, settings: readonly string[]): Finding {
  const [part, command] =
    kind === 'restart-dns'
      ? ['CoreDNS', 'ichor kubectl -- -n kube-system rollout restart deployment/coredns']
      : ['the kubelet', `ichor talosctl ${node.name} -- service kubelet restart`];
  return findingAboutNode(node, {
    ...byRule('not-in-effect'),
    message: `${node.name}: ${part} must restart for ${settings.join(', ')}, which this run cannot do`,
    hint: `Run \`${command}\` once the cluster is healthy.`,
  });
}

function noticesOf(node: NodeSpec, effects: readonly Aftereffect[]): readonly Finding[] {
  return [...groupBy(effects, ({ text }) => text).values()].flatMap(([effect]) => {
    if (effect?.kind !== 'stays' && effect?.kind !== 'needs-registration') return [];

    const end = effect.kind === 'stays' ? ' until a reboot' : '';
    return findingAboutNode(node, {
      ...byRule('setting-stays'),
      message: `${node.name}: ${effect.text}${end}`,
      hint: effect.instead,
    });
  });
}
