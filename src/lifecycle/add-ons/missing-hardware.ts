/** Holds the file's `hardware` and `features` against the PCI devices that each machine reports. */
import { suggestHardware, type PciDevice } from '../../catalog/hardware/hardware.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { matchesPciProbe, missingDeviceText } from '../../catalog/probes/probe.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt, type Problem } from '../../spec/lint/rule.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { neededDevices, type NeededDevice } from '../../spec/needed-devices.ts';
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

export const MISSING_HARDWARE_HINT =
  'List it only for the nodes that have the device. If this machine has one, check its slot, the firmware, or the passthrough of a VM.';

/** A missing or unsupported device stops the steps that bring its software. A node that has that software already is not kept from other changes. */
export function missingHardwareFindings({ input, steps, barred }: Draft, node: NodeSpec): readonly Finding[] {
  const { cluster, observation } = input;
  const facts = nodeIn(observation, node.name)?.facts;
  const devices = (facts && valueOf(facts.pciDevices)) ?? [];

  // Every machine with a PCI bus has a bridge, so an empty list proves nothing.
  if (facts === undefined || devices.length === 0 || barred.has(node.name)) return [];

  const machine = valueOf(facts.virtualMachine);
  if (machine?.kind === 'there' && machine.differences.some(({ key }) => key.startsWith('hostpci'))) return [];

  const running = valueOf(facts.extensions) ?? [];
  const brings = ({ key, name, extensions }: NeededDevice, step: Step): boolean => {
    const { addon, enrollsMachine, pulls } = traitsOf(step);
    if (addon !== undefined) return key === 'features' && addon.name === name && !addon.isUnseen;
    if (step.node !== node.name) return false;
    return enrollsMachine === true || (pulls === 'installer' && extensions.some((one) => !running.includes(one)));
  };

  return neededDevices(cluster, node).flatMap((need) => {
    const problem = missingDevice(node, need, devices) ?? unsupportedCard(node, need, devices);
    if (problem === undefined) return [];
    const stops = steps.filter((step) => brings(need, step)).map(({ id }) => id);
    const path = need.key === 'features' ? [need.key, need.name] : ['nodes', node.name, need.key];
    const finding = findingAt(cluster, { ...problem, node: node.name }, path, ['nodes', node.name]);
    return [{ ...finding, ...(stops.length > 0 && { stops }) }];
  });
}

function missingDevice(node: NodeSpec, need: NeededDevice, devices: readonly PciDevice[]): Problem | undefined {
  const { key, name, device } = need;
  if (devices.some((one) => matchesPciProbe(device, one))) return undefined;
  const message = `\`${node.name}\` has \`${name}\` under \`${key}\`, and the machine reports ${missingDeviceText(device)}`;
  return { ...byRule('hardware-missing'), message, hint: MISSING_HARDWARE_HINT };
}

/** An old card beside a newer one is no fault: the driver is there for the newer one. */
function unsupportedCard(node: NodeSpec, need: NeededDevice, pci: readonly PciDevice[]): Problem | undefined {
  const driver = need.extensions.find(
    (name) =>
      name.startsWith('nvidia-open-gpu-kernel-modules') ||
      (name === 'nonfree-kmod-nvidia-production' && isAtLeastMinor(node.talos, '1.13')),
  );
  const cards = new Set(suggestHardware({ pci }).map(({ name }) => name));
  if (driver === undefined || !cards.has('nvidia-legacy') || cards.has('nvidia-production')) return undefined;

  const hint =
    need.key === 'features'
      ? 'Set `driver: proprietary` and `branch: lts` under `features.nvidia`.'
      : `Replace \`${need.name}\` with \`nvidia-legacy\` under \`hardware\`.`;

  return {
    ...byRule('nvidia-card-too-old'),
    message: `the NVIDIA card of \`${node.name}\` is older than Turing: it needs the proprietary LTS driver, not ${driver}`,
    hint: isAtLeastMinor(node.talos, '1.15')
      ? `Talos 1.15 has no such driver, so keep this node on 1.14. ${hint}`
      : hint,
  };
}
