/** Plans power actions through a BMC, a smart plug or the user. The observation must include the node's `power` fact. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { HALT_ARGUMENT, isHaltRemoved } from '../../catalog/boot.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { Binding } from '../../observe/inventory/binding.ts';
import { isTarget } from '../../observe/inventory/inventory.ts';
import {
  isAnswering,
  powerMethodReports,
  refuseMiswired,
  reportedPower,
  whyContradicted,
  whyQuorumMayNeed,
} from '../../observe/inventory/power.ts';
import { METHOD_TITLES, type BootChoice, type MethodReport } from '../../providers/power/port.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { consoleOf, DEFAULT_POWER } from '../../spec/power.ts';
import { planUnstaging } from '../config/index.ts';
import { requestConsent, configOf, plannedStepIds, reachedDigest, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { stalePeerFindings } from '../membership/index.ts';
import { planSystemVolumeWipe } from '../volumes/index.ts';
import { requestConsentIfApiIsDown, refuseRiskyBoot, refuseStagedHostname } from './plan-power.ts';
import { captureBootState } from './steps/boot-again.ts';
import { bootWiped, wipeByNetwork } from './steps/network-wipe.ts';
import { bootMarkOf, powerCycleStep } from './steps/power-cycle.ts';
import { powerOffStep, type CutArguments } from './steps/power-off.ts';
import { powerOnStep, type PowerArguments } from './steps/power-on.ts';
import { WIPE_OLD_TALOS } from '../../reference/start-over.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

interface SwitchableMachine extends Binding {
  readonly node: NodeSpec;
  readonly methods: readonly MethodReport[];
}

const IDENTITY = 'the power device controls this machine, as far as the device can report';

/** Plans nothing for a machine that is on. */
export function planPowerOn(draft: Draft, name: string, because = 'you requested it'): void {
  const machine = switchableMachine(draft, name);
  const { seen, methods } = machine;
  if (isAnswering(seen) || reportedPower(seen) === 'on') return;

  const plug = methods.find(({ reading }) => reading?.isCut === true);
  const args =
    plug === undefined
      ? powerMethodArguments(machine, 'power it on', ({ can }) => can.includes('on'))
      : toPowerArguments(machine, plug);
  powerOnStep.add(draft, {
    node: name,
    args,
    because,
    impact: 'live',
    preconditions: [IDENTITY],
    facts: [reachedDigest(draft, seen)],
    waitingFor: `${name} to be powered on`,
    estimateMs: reportedPower(seen) === 'off' ? 15_000 : ESTIMATES_MS.reachMetal,
  });
}

export function planPowerOff(
  draft: Draft,
  name: string,
  { soft, force }: { readonly soft: boolean; readonly force: boolean },
): readonly Finding[] {
  const machine = switchableMachine(draft, name);
  if (reportedPower(machine.seen) === 'off') return [];

  const methodArgs = powerMethodArguments(machine, soft ? 'press its power button' : 'cut its power', ({ can }) =>
    can.includes(soft ? 'shutDown' : 'off'),
  );
  const { args, findings } = preparePowerCut(draft, machine, { action: 'stop', force });
  powerOffStep.add(draft, {
    ...powerCutSketch(draft, machine),
    args: { ...methodArgs, ...args, isSoft: soft },
    waitingFor: `${name} to be off`,
    estimateMs: ESTIMATES_MS.shutdown,
  });

  return findings;
}

export function planPowerCycle(
  draft: Draft,
  name: string,
  { choice, force, because }: { readonly choice?: BootChoice; readonly force: boolean; readonly because?: string },
): readonly Finding[] {
  const machine = switchableMachine(draft, name);
  const { seen, node } = machine;
  const isOff = reportedPower(seen) === 'off';
  const restarts = (): PowerArguments =>
    powerMethodArguments(
      machine,
      isOff ? 'power it on' : 'cut its power',
      ({ can, reading }) => can.includes(isOff ? 'on' : 'off') || reading?.isCut === true,
    );
  const methodArgs = choice === undefined ? restarts() : bootMethodArguments(machine, choice);
  if (choice !== undefined && (force || !isTarget(machine))) restarts();
  if (isTarget(machine)) refuseStagedHostname(seen);
  if (isTarget(machine) && !force && choice === undefined) refuseRiskyBoot(seen);
  const { args, findings } = preparePowerCut(draft, machine, { action: 'reboot', force });

  // A hung node may not report its boot id.
  const place = isTarget(machine) && valueOf(seen.facts.bootId) !== undefined ? captureBootState(draft, machine) : {};
  powerCycleStep.add(draft, {
    ...powerCutSketch(draft, machine),
    ...(because !== undefined && { because }),
    args: { ...methodArgs, ...args, ...place, isOff, mark: bootMarkOf(seen), from: choice?.source, url: choice?.url },
    waitingFor: `${name} to restart`,
    estimateMs: rebootMs(node),
  });

  return [...findings, ...(choice === undefined ? [] : checkHalt(draft, machine, choice))];
}

/** Talos' ISO halts on a machine that has Talos installed. That takes a running node down until a person acts, so it needs a consent. */
function checkHalt(draft: Draft, machine: SwitchableMachine, { source }: BootChoice): readonly Finding[] {
  const { node, seen } = machine;
  if (
    (source !== 'cd' && source !== 'usb') ||
    isHaltRemoved(node.image.kernelArgs) ||
    valueOf(seen.facts.systemDisk) === null
  )
    return [];

  const name = shellWord(node.name);
  const message = `${node.name} halts if it boots the Talos ISO while Talos is on its disk (${HALT_ARGUMENT}), and then stays down`;
  const hint = `Use the boot menu of the ISO at the console. \`ichor power cycle ${name}\` restarts a halted machine, and \`ichor rebuild --node ${name}\` reinstalls a node.`;
  if (!isTarget(machine)) return [{ ...byRule('medium-halts'), message, hint, node: node.name }];

  requestConsent(draft, { action: 'stop', subject: node.name, node: node.name, loss: message, hint, need: 'required' });
  return [];
}

/** Why the node's disk cannot be wiped by an unattended network boot; undefined if it can. */
export function whyNoNetworkWipe({ seen }: Binding, node: NodeSpec): string | undefined {
  const usable = powerMethodReports(seen).filter(({ failure }) => failure === undefined);
  if (!usable.some(({ can }) => can.includes('off'))) return 'no method under `power` can cut its power';
  if (!usable.some(({ boots }) => boots.includes('pxe'))) return 'no method under `power` can boot it from the network';
  return whyBootServerCannotWipe(node);
}

function whyBootServerCannotWipe({ identity: { macs, uuid, serial }, image }: NodeSpec): string | undefined {
  if (image.secureboot) return 'with Secure Boot it accepts no kernel arguments from a boot server';
  return macs.length === 0 && (uuid ?? serial) === undefined
    ? 'the file has no `mac`, `uuid` or `serial` by which the boot server could identify it'
    : undefined;
}

/** Plans the wipe of an unreachable node, ending in maintenance mode. Its etcd member and Node remain for `apply` to replace. */
export function planNetworkWipe(draft: Draft, name: string, from: 'pxe' | 'http' = 'pxe'): void {
  const machine = switchableMachine(draft, name);
  const { seen, node, registered } = machine;
  if (seen.reached.kind === 'maintenance') return;

  const refuse = (why: string, hint: string): IchorError =>
    new IchorError('refused', `${name} is not wiped from the network: ${why}`, {
      hint: `${NOTHING_CHANGED} ${hint}`,
    });
  if (isAnswering(seen))
    throw refuse('it answers', `\`ichor reset ${shellWord(name)}\` drains and wipes a node that answers.`);
  if (registered?.ready === true)
    throw refuse(
      'Kubernetes reports it Ready',
      `If the node has just failed, wait a minute. Otherwise try \`ichor power cycle ${shellWord(name)}\` first.`,
    );

  const why = whyBootServerCannotWipe(node);
  if (why !== undefined) throw refuse(why, WIPE_OLD_TALOS);

  const isPlane = node.role === 'controlplane' || machine.member !== undefined;
  if (
    isPlane &&
    (whyQuorumMayNeed(seen, draft.input.observation) !== undefined ||
      !draft.inventory.etcd.voters.some(({ healthy }) => healthy))
  )
    throw refuse(
      'etcd has no quorum without this node, so its disk may have the last copy of the etcd data',
      'Bring the other control planes back first, or see `ichor restore FILE`.',
    );

  const cutBy = powerMethodArguments(machine, 'cut its power', ({ can }) => can.includes('off')).by;
  const methodArgs = bootMethodArguments(machine, { source: from });
  const cut = { was: 'silent', cutBy, isPlane, force: true, repairs: true } as const;
  const destroys = [
    `its system disk, including the machine config${node.role === 'controlplane' ? ', the etcd data' : ''} and all volumes on that disk`,
  ];
  wipeByNetwork.add(draft, {
    ...powerCutSketch(draft, machine),
    args: { ...methodArgs, ...cut, from, destroys, confirm: name, wipes: valueOf(seen.facts.power)?.wipes ?? 0 },
    impact: 'destroys',
    preconditions: [IDENTITY, 'it still does not answer', '`ichor serve netboot` runs on this computer'],
    waitingFor: `${name} to boot from the network`,
    estimateMs: rebootMs(node),
  });
  bootWiped.add(draft, {
    node: name,
    args: { ...methodArgs, from },
    because: 'Talos restarts after the wipe',
    waitsFor: [`wipe-by-network/${name}`],
    waitingFor: `${name} to answer in maintenance mode`,
    estimateMs: rebootMs(node),
  });
  planSystemVolumeWipe(draft, name, [`boot-wiped/${name}`]);
  draft.findings.push(...stalePeerFindings(node, configOf(draft, name)));
}

/** Returns the node's machine and power methods. Throws if the methods may control a different machine. */
function switchableMachine({ inventory, input: { cluster, observation } }: Draft, name: string): SwitchableMachine {
  const binding = inventory.binding(name);
  const { seen } = binding;
  const node = cluster.nodes.find((one) => one.name === name);
  if (node === undefined || isContainer(node))
    throw new IchorError('refused', `${name} is a container, which has no power of its own`, {
      hint: 'Start and stop the container with its container runtime.',
    });

  const methods = powerMethodReports(seen);
  refuseMiswired({ spec: node, specs: inventory.bindings.map(({ spec }) => spec), observation }, methods);
  const wrong = whyContradicted(seen);
  if (wrong !== undefined)
    throw new IchorError('identity-mismatch', wrong.message, { hint: `Nothing was switched. ${wrong.hint}` });
  if (seen.reached.kind === 'mistaken' && reportedPower(seen) !== 'off')
    throw new IchorError(
      'identity-mismatch',
      `another machine answers at the address of ${name}: ${seen.reached.why}`,
      {
        hint: 'Nothing was switched. Correct its `address` or `mac` in the file.',
      },
    );

  return { ...binding, node, methods };
}

/** Picks the first capable power method that answers. Falls back to asking the user only if no method is capable. */
function powerMethodArguments(
  machine: SwitchableMachine,
  work: string,
  isAble: (method: MethodReport) => boolean,
): PowerArguments {
  const capable = machine.methods.filter(isAble);
  const usable = capable.find(({ failure }) => failure === undefined);
  const failure = usable === undefined ? capable[0]?.failure : undefined;
  if (failure !== undefined)
    throw new IchorError(failure.code, failure.message, { hint: `Nothing was switched. ${failure.hint ?? ''}`.trim() });
  if (usable === undefined && machine.node.power?.manual === false)
    throw new IchorError('unsupported', `no power method of ${machine.node.name} can ${work}`, {
      hint: 'Add one under `power`, or remove `manual: false` to be prompted to do it by hand.',
    });

  return toPowerArguments(machine, usable);
}

function bootMethodArguments(machine: SwitchableMachine, { source }: BootChoice): PowerArguments {
  const isAble = ({ boots }: MethodReport): boolean => boots.includes(source);
  if (machine.node.proxmox?.api !== undefined && !machine.methods.some(isAble))
    throw new IchorError('unsupported', `${machine.node.name} is a VM, and Proxmox has no one-time boot`, {
      hint: `\`ichor rebuild --node ${shellWord(machine.node.name)}\` gives the VM a new system disk.`,
    });
  return powerMethodArguments(machine, `boot it from ${source}`, isAble);
}

function toPowerArguments(
  { node: { power = DEFAULT_POWER } }: SwitchableMachine,
  by: MethodReport | undefined,
): PowerArguments {
  return {
    by: by === undefined ? 'hand' : METHOD_TITLES[by.method],
    bootMs: power.bootMs,
    console: consoleOf(power),
  };
}

function powerCutSketch(draft: Draft, { node: { name }, seen }: SwitchableMachine) {
  return {
    node: name,
    because: 'you requested it',
    impact: reportedPower(seen) === 'off' ? 'live' : 'reboot',
    preconditions: [IDENTITY, 'etcd keeps quorum without this node'],
    facts: [reachedDigest(draft, seen)],
    waitsFor: plannedStepIds(draft, [`unstage-config/${name}`]),
  } as const;
}

/** The runner's guards cover reachable nodes. An unreachable node may still vote and run pods, so check quorum and ask for consent here. */
function preparePowerCut(
  draft: Draft,
  machine: SwitchableMachine,
  { action, force }: { readonly action: 'stop' | 'reboot'; readonly force: boolean },
): { readonly args: Omit<CutArguments, keyof PowerArguments>; readonly findings: readonly Finding[] } {
  const { seen, node, member, registered } = machine;
  const { name } = node;
  const { observation } = draft.input;
  const hasCluster = observation.kubernetes.kind === 'read';
  const isPlane = node.role === 'controlplane' || member !== undefined;
  if (isTarget(machine)) {
    requestConsentIfApiIsDown(draft, action, name);
    return {
      args: { was: 'secure', isPlane, force, repairs: !hasCluster },
      findings: force ? [] : planUnstaging(draft, name),
    };
  }

  const why = isPlane ? whyQuorumMayNeed(seen, observation) : undefined;
  if (why !== undefined)
    throw new IchorError('refused', why, { hint: 'Nothing was switched. Bring the other control planes back first.' });

  const mayServe = seen.reached.kind !== 'maintenance' && reportedPower(seen) !== 'off';
  const risk =
    seen.reached.kind === 'foreign'
      ? 'runs with the keys of another cluster'
      : hasCluster
        ? registered?.ready === true && 'does not answer, but Kubernetes reports it Ready'
        : 'does not answer, and neither does the Kubernetes API';
  const loss = `${name} ${risk}, so its workloads would lose power without a drain`;
  if (mayServe && risk !== false) requestConsent(draft, { action, subject: name, node: name, loss, need: 'required' });

  return { args: { was: isAnswering(seen) ? 'other' : 'silent', isPlane, force, repairs: true }, findings: [] };
}
