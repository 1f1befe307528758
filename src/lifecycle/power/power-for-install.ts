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
import type { Binding } from '../../observe/inventory/binding.ts';

/** Runs before the steps that find the nodes. Proxmox VMs are started separately. */
export function planPowerForInstalls(draft: Draft): readonly Finding[] {
  return draft.input.cluster.nodes.flatMap((node) => planPowerForNode(draft, node) ?? []);
}

/** Powers on a machine that must answer before it can be wiped, if that needs no manual action. */
export function planStartIfOff(draft: Draft, node: NodeSpec): void {
  const { seen } = draft.inventory.binding(node.name);
  const starts = powerMethodReports(seen).some(({ can, failure }) => can.includes('on') && failure === undefined);
  if (starts) planPowerOn(draft, node.name, `${node.name} must answer before it can be wiped`);
}

/** Plans to power on the node's machine if it is unreachable and may be started. Otherwise returns a finding, if there is something to say. */
function planPowerForNode(draft: Draft, node: NodeSpec): Finding | undefined {
  const binding = draft.inventory.bindings.find(({ spec }) => spec === node);
  if (binding?.seen.reached.kind !== 'unreachable' || node.proxmox?.api !== undefined) return undefined;
  if (draft.barred.has(node.name) || binding.rival !== undefined) return undefined;

  const problem = powerMethodProblem(draft, node, binding);
  if (problem !== undefined) return problem;

  const methods = powerMethodReports(binding.seen);
  const state = reportedPower(binding.seen);
  if (state === 'on') return undefined;

  const isOff = state === 'off';
  const isInCluster = (binding.registered ?? binding.member) !== undefined;
  if (isInCluster)
    return isOff ? staysOffFinding(node, 'it is a node of the cluster, and may be off for a reason') : undefined;
  if (!methods.some(({ can }) => can.includes('on')))
    return isOff ? staysOffFinding(node, 'no power method can start it') : undefined;

  const isNewMachine = draft.input.observation.kubernetes.kind === 'read' || isNewCluster(draft);
  if (!isNewMachine) return planStartWithConsent(draft, node, isOff);

  const canBootIso = methods.some(({ boots, failure }) => boots.includes('cd') && failure === undefined);
  planStart(draft, node, { mayInsertIso: isOff && canBootIso });

  return undefined;
}

/** Reports a power method that controls another machine, or that every method which could start the machine has failed. */
function powerMethodProblem({ input }: Draft, spec: NodeSpec, { seen }: Binding): Finding | undefined {
  const methods = powerMethodReports(seen);
  const miswired = whyMiswired({ spec, specs: input.cluster.nodes, observation: input.observation }, methods);
  if (miswired !== undefined) return findingAboutNode(spec, { ...byRule('power-miswired'), ...miswired });

  const failures = methods.filter(({ can }) => can.includes('on')).map(({ failure }) => failure);
  const [failure] = failures;
  if (failure === undefined || failures.includes(undefined)) return undefined;

  return findingAboutNode(spec, {
    ...byRule('power-unread'),
    message: `Ichor cannot tell whether ${spec.name} is powered on: ${failure.message}`,
    hint: failure.hint,
  });
}

/** Without Kubernetes, a new machine looks like a node that was shut down, so only the user can decide to start it. */
function planStartWithConsent(draft: Draft, node: NodeSpec, isOff: boolean): Finding | undefined {
  const { name } = node;
  const risk = `${name} will be powered on, although Ichor cannot tell whether it is a new machine or a node that was shut down`;
  if (offerConsent(draft, 'start', name, risk)) {
    planStart(draft, node, { mayInsertIso: false });
    return undefined;
  }

  return staysOffFinding(node, 'Ichor cannot tell whether it is already installed', {
    state: isOff ? 'is powered off' : 'does not answer',
    alternative: `, and so does ${confirmText([`start:${name}`])}`,
  });
}

function staysOffFinding(node: NodeSpec, why: string, { state = 'is powered off', alternative = '' } = {}): Finding {
  return findingAboutNode(node, {
    ...byRule('powered-off'),
    message: `${node.name} ${state}, and this run does not power it on: ${why}`,
    hint: `\`ichor power on ${shellWord(node.name)}\` starts it${alternative}.`,
  });
}

function planStart(draft: Draft, node: NodeSpec, { mayInsertIso }: { readonly mayInsertIso: boolean }): void {
  const because = `${node.name} is due to be installed, but does not answer`;
  if (!mayInsertIso || node.boot.primary !== 'redfish') return planPowerOn(draft, node.name, because);
  const choice = { source: 'cd', url: mediaImageOf(draft.input.cluster, node).urls.iso } as const;
  return void planPowerCycle(draft, node.name, { choice, force: false, because });
}

/** Returns true if the secrets are new or no control plane has etcd. Neither holds for a cluster that is merely shut down. */
function isNewCluster({ input: { cluster, observation, hasNewSecrets } }: Draft): boolean {
  const isBlank = ({ name }: NodeSpec): boolean => {
    const seen = nodeIn(observation, name);
    return seen !== undefined && valueOf(seen.facts.etcd)?.kind === 'none' && !mayHideEtcd(seen);
  };
  return hasNewSecrets === true || controlPlanes(cluster).every(isBlank);
}
