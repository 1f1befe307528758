/** `apply` powers on only machines that it is about to install, since an existing node may be off on purpose. */
import { shellWord } from '../../base/shell-word.ts';
import { mediaImageOf } from '../../images/node-image.ts';
import { mayHideEtcd } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { powerMethodReports, reportedPower, whyMiswired } from '../../observe/inventory/power.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { confirmText } from '../core/consent/consent.ts';
import { offerConsent, type Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { planPowerCycle, planPowerOn } from './plan-power-control.ts';

/** Runs before the steps that find the nodes. Proxmox VMs are started separately. */
export function planPowerForInstalls(draft: Draft): readonly Finding[] {
  return draft.input.cluster.nodes.flatMap((node) => planNode(draft, node) ?? []);
}

/** Powers on a machine that must answer before it can be wiped, if that needs no manual action. */
export function planStartIfOff(draft: Draft, node: NodeSpec): void {
  const { seen } = draft.inventory.binding(node.name);
  const starts = powerMethodReports(seen).some(({ can, failure }) => can.includes('on') && failure === undefined);
  if (starts) planPowerOn(draft, node.name, `${node.name} must answer before it can be wiped`);
}

function planNode(draft: Draft, node: NodeSpec): Finding | undefined {
  const { name } = node;
  const { cluster, observation } = draft.input;
  const binding = draft.inventory.bindings.find(({ spec }) => spec === node);
  if (binding?.seen.reached.kind !== 'unreachable' || node.proxmox?.api !== undefined) return undefined;
  if (draft.barred.has(name) || binding.rival !== undefined) return undefined;
  const [methods, state] = [powerMethodReports(binding.seen), reportedPower(binding.seen)];
  const wrong = whyMiswired({ spec: node, specs: cluster.nodes, observation }, methods);
  if (wrong !== undefined) return findingAboutNode(node, { ...byRule('power-miswired'), ...wrong });
  const starts = methods.filter(({ can }) => can.includes('on'));
  const failure = starts.every((one) => one.failure !== undefined) ? starts[0]?.failure : undefined;
  if (failure !== undefined)
    return findingAboutNode(node, {
      ...byRule('power-unread'),
      message: `Ichor cannot tell whether ${name} is powered on: ${failure.message}`,
      ...(failure.hint !== undefined && { hint: failure.hint }),
    });
  if (state === 'on' || (starts.length === 0 && state !== 'off')) return undefined;
  const isNode = (binding.registered ?? binding.member) !== undefined;
  const isNew = !isNode && (observation.kubernetes.kind === 'read' || isNewCluster(draft));
  const loss = `${name} will be powered on, although Ichor cannot tell whether it is a new machine or a node that was shut down`;
  const isOffered = starts.length > 0 && !isNode && !isNew;
  if (starts.length > 0 && (isNew || (isOffered && offerConsent(draft, 'start', name, loss)))) {
    start(
      draft,
      node,
      isNew &&
        state === 'off' &&
        methods.some(({ boots, failure: failed }) => boots.includes('cd') && failed === undefined),
    );
    return undefined;
  }
  if (state !== 'off' && !isOffered) return undefined;
  const why = isNode
    ? 'it is a node of the cluster, and may be off for a reason'
    : isOffered
      ? 'Ichor cannot tell whether it is already installed'
      : 'no power method can start it';
  return findingAboutNode(node, {
    ...byRule('powered-off'),
    message: `${name} ${state === 'off' ? 'is powered off' : 'does not answer'}, and this run does not power it on: ${why}`,
    hint: `\`ichor power on ${shellWord(name)}\` starts it${isOffered ? `; so does ${confirmText([`start:${name}`])}` : ''}.`,
  });
}

function start(draft: Draft, node: NodeSpec, mayInsert: boolean): void {
  const because = `${node.name} is to be installed, and does not answer`;
  if (!mayInsert || node.boot.primary !== 'redfish') return planPowerOn(draft, node.name, because);
  const choice = { source: 'cd', url: mediaImageOf(draft.input.cluster, node).urls.iso } as const;
  return void planPowerCycle(draft, node.name, { choice, force: false, because });
}

/** True if the secrets are new or no control plane has etcd. Neither holds for a cluster that is merely shut down. */
function isNewCluster({ input: { cluster, observation, hasNewSecrets } }: Draft): boolean {
  const isBlank = ({ name }: NodeSpec): boolean => {
    const seen = nodeIn(observation, name);
    return seen !== undefined && valueOf(seen.facts.etcd)?.kind === 'none' && !mayHideEtcd(seen);
  };
  return hasNewSecrets === true || controlPlanes(cluster).every(isBlank);
}
