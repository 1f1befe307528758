/** Plans VM adoptions and hardware changes, and explains the differences that are left unchanged. */
import { triesConfig } from '../../observe/facts/config-trial.ts';
import { whyDisruptionMustWait } from '../../observe/facts/holds.ts';
import { movesOf } from '../../observe/facts/node-moves.ts';
import { nodesInRolloutOrder } from '../../observe/facts/node-turns.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { HardwareDifference } from '../../providers/proxmox/hardware.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { networkChanges } from '../config/index.ts';
import { isOnlyControlPlane } from '../core/step/admissions.ts';
import { offerConsent, type Draft, type PendingReason } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { Step } from '../core/step/step.ts';
import { vmStepArguments } from './plan-vm-teardown.ts';
import { adoptVm, changeVm, changeVmNetwork, resizeVm } from './steps/change-vm.ts';
import { whyNoRoom } from './vm-hosts.ts';
import { waitingReason } from '../../observe/facts/waiting-reason.ts';
import { confirmFlag, consentHint, consentReason } from '../core/consent/offer.ts';

interface NodeWithVm {
  readonly node: NodeSpec;
  readonly seen: NodeObservation;
  readonly machine: FoundMachine;
}

/** Plans VM changes even for nodes that an error excludes from the plan, since a missing disk or device may be causing that error. */
export function planVmChanges(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  if (cluster.nodes.every(({ proxmox }) => proxmox?.api === undefined)) return [];

  const bindings = new Map(draft.inventory.bindings.map((binding) => [binding.spec.name, binding]));
  return nodesInRolloutOrder(cluster, observation).flatMap((node) => {
    const binding = bindings.get(node.name);
    if (binding === undefined || !('machine' in binding.vm) || binding.conflict !== undefined) return [];

    const { vm, seen } = binding;
    const subject = { node, seen, machine: vm.machine };
    if (vm.kind === 'adoptable') return planAdoption(draft, subject);
    if (vm.kind === 'managed') return planHardware(draft, subject);

    // An unreachable node is covered by the `foreign-vm` finding instead.
    if (vm.kind !== 'other' || !['secure', 'maintenance'].includes(seen.reached.kind)) return [];

    const message = `${node.name}: VM ${vm.machine.vmid} ${vm.why}, so Ichor does not change it`;
    return findingAboutNode(node, { ...byRule('vm-not-the-node'), message, hint: 'Check `proxmox.vmid`.' });
  });
}

function planAdoption(draft: Draft, subject: NodeWithVm): readonly Finding[] {
  const { node, machine } = subject;
  const vm = `VM ${machine.vmid} on ${machine.host}`;
  const loss = `Ichor takes over ${vm} for ${node.name}. It will change the VM to match the cluster file, and delete it on request`;
  if (offerConsent(draft, 'adopt', node.name, loss)) {
    const because = 'it has the UUID or MAC address of the node, and you consent';
    const waitingFor = `${vm} to get Ichor's mark`;
    adoptVm.add(draft, {
      node: node.name,
      args: vmStepArguments(machine),
      because,
      impact: 'live',
      waitingFor,
      estimateMs: ESTIMATES_MS.apply,
    });

    return planHardware(draft, subject);
  }

  const confirm = confirmFlag([`adopt:${node.name}`]);
  reportUnchanged(
    draft,
    node,
    machine.differences,
    consentReason`Ichor changes only VMs that it has created or adopted: ${confirmFlag([`adopt:${node.name}`])}`,
  );
  const advice = consentHint`To let Ichor manage the VM, remove it from Terraform's state and apply with ${confirm}.`;

  return [
    findingAboutNode(node, {
      ...byRule('vm-not-adopted'),
      message: `${node.name} runs on ${vm}, which Ichor has not created`,
      ...advice,
    }),
  ];
}

function planHardware(draft: Draft, subject: NodeWithVm): readonly Finding[] {
  const { node, machine, seen } = subject;
  const isMoving =
    machine.differences.length > 0 &&
    movesOf(draft.input.cluster, draft.input.observation).some((move) => move.node === node);

  // A change to the cloud-init drive cannot be rolled back. So the move step writes a new address, and a new gateway must first pass its trial.
  const isUntried = isMoving || networkChanges(seen).length > 0 || triesConfig(seen);
  const differences = machine.differences.filter(({ key }) => key !== 'address' || !isUntried);
  const of = (change: HardwareDifference['change']): readonly HardwareDifference[] =>
    differences.filter((one) => one.change === change);
  reportUnchanged(
    draft,
    node,
    of('replace'),
    `this change requires a new VM: \`ichor remove ${node.name} --delete-vm\`, then \`ichor apply\``,
  );

  // A stopped VM gets its changes from the step that starts it.
  if (!machine.isRunning) return [];

  if (of('live').length > 0)
    changeVm.add(draft, {
      ...vmChangeSketch(draft, subject, of('live')),
      impact: 'live',
      estimateMs: ESTIMATES_MS.apply,
    });

  if (isMoving && of('network').length > 0) {
    draft.barred.add(node.name);
    const message = `${node.name} would change its address and its bridge or VLAN at once, so neither change could be tested alone`;
    const hint = `Apply one change after the other, or run \`ichor rebuild --node ${node.name}\`.`;
    return [findingAboutNode(node, { ...byRule('vm-network-and-address'), message, hint })];
  }

  planNetwork(draft, subject, of('network'));
  planResize(draft, subject, of('cold'));
  return [];
}

/** An unreachable node is changed at once, since a killed trial may have left its card on the wrong network. */
function planNetwork(draft: Draft, subject: NodeWithVm, differences: readonly HardwareDifference[]): void {
  if (differences.length === 0) return;

  const { cluster, observation } = draft.input;
  const { node, seen } = subject;
  const isServing = seen.reached.kind === 'secure';
  const whyDelayed = isServing ? whyDisruptionMustWait(cluster, observation, node.name) : undefined;
  if (whyDelayed !== undefined) return reportUnchanged(draft, node, differences, whyDelayed);

  const loss = `${node.name} tries another network. If the new settings are wrong, the only control plane is unreachable for 2 minutes`;
  if (isServing && isOnlyControlPlane(cluster, node) && !offerConsent(draft, 'interrupt', node.name, loss))
    return reportUnchanged(
      draft,
      node,
      differences,
      consentReason`it may cut off the only control plane: ${confirmFlag([`interrupt:${node.name}`])}`,
    );

  const sketch = vmChangeSketch(draft, subject, differences);
  const args = { ...sketch.args, ...recoveryArguments(cluster, node, seen), isServing };
  changeVmNetwork.add(draft, {
    ...sketch,
    args,
    impact: isServing ? 'network' : 'live',
    estimateMs: ESTIMATES_MS.restart,
  });
}

function planResize(draft: Draft, subject: NodeWithVm, differences: readonly HardwareDifference[]): void {
  if (differences.length === 0) return;

  const { cluster, observation } = draft.input;
  const { node, seen } = subject;
  const isServing = seen.reached.kind !== 'maintenance';
  const whyDelayed =
    whyNoRoom(cluster, observation, node) ??
    (isServing && seen.reached.kind !== 'secure'
      ? waitingReason(`until ${node.name} answers, or its VM is stopped`)
      : undefined) ??
    (isServing ? whyDisruptionMustWait(cluster, observation, node.name) : undefined);
  if (whyDelayed !== undefined) return reportUnchanged(draft, node, differences, whyDelayed);

  const sketch = vmChangeSketch(draft, subject, differences);
  if (
    isServing &&
    !offerConsent(
      draft,
      'reboot',
      node.name,
      `the VM of ${node.name} is stopped and started for ${sketch.args.changes.join(', ')}`,
    )
  )
    return reportUnchanged(
      draft,
      node,
      differences,
      consentReason`the VM must be stopped and started: ${confirmFlag([`reboot:${node.name}`])}`,
    );

  const args = { ...sketch.args, ...recoveryArguments(cluster, node, seen), isServing };
  resizeVm.add(draft, {
    ...sketch,
    args,
    impact: isServing ? 'resize' : 'live',
    estimateMs: ESTIMATES_MS.rebootVirtual,
  });
}

type ChangeSketch = Omit<Parameters<typeof changeVm.add>[1], 'estimateMs'>;

/** Steps on one VM run sequentially, because each changes the Proxmox config digest that the next must send. */
function vmChangeSketch(
  { steps }: Draft,
  { node, machine }: NodeWithVm,
  differences: readonly HardwareDifference[],
): ChangeSketch {
  const describe = ({ key, from, to }: HardwareDifference): string => `${key}: ${from} -> ${to}`;
  const growths = differences.filter(({ growsDisk }) => growsDisk).map(describe);

  return {
    node: node.name,
    args: {
      ...vmStepArguments(machine),
      keys: [...new Set(differences.map(({ key }) => key))],
      changes: differences.map(describe),
      growths: growths.length > 0 ? growths : undefined,
    },
    because: `VM ${machine.vmid} differs from the file`,
    preconditions: ['the mark and UUID of the VM still match the plan'],
    waitsFor: vmSteps(steps).flatMap((step) => (step.node === node.name ? step.id : [])),
    waitingFor: `VM ${machine.vmid} to have its new settings`,
  };
}

function vmSteps(steps: readonly Step[]): readonly Step[] {
  return [adoptVm, changeVm, changeVmNetwork, resizeVm].flatMap((kind): readonly Step[] => kind.among(steps));
}

function reportUnchanged(
  draft: Draft,
  node: NodeSpec,
  kept: readonly HardwareDifference[],
  why: string | PendingReason,
): void {
  const differences = kept.map(({ key, from, to }) => ({
    document: 'proxmox',
    path: key,
    change: 'changed' as const,
    from,
    to,
  }));
  const reason = typeof why === 'string' ? { why } : why;
  if (differences.length > 0) draft.differences.push({ node: node.name, differences, ...reason });
}

/**
 * Makes a node's later steps wait for its live VM changes, whose disk or device they may need. Disruptive VM changes are ordered with the
 * other disruptions.
 */
export function afterVmChanges({ steps }: Draft): readonly Step[] {
  const first = vmSteps(steps).filter(({ impact }) => impact === 'live');
  return steps.map((step, index) => {
    const ids = first.flatMap((one) => (one.node === step.node && steps.indexOf(one) < index ? one.id : []));
    return ids.length === 0 ? step : { ...step, waitsFor: [...new Set([...step.waitsFor, ...ids])] };
  });
}
