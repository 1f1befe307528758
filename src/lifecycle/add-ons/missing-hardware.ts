/** Holds the file's `hardware` and `features` against the PCI devices that each machine reports. */
import { matchesPciProbe, missingDeviceText } from '../../catalog/probes/probe.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { neededDevices, type NeededDevice } from '../../spec/needed-devices.ts';
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

export const MISSING_HARDWARE_HINT =
  'List it only for the nodes that have the device. If this machine has one, check its slot, the firmware, or the passthrough of a VM.';

/** A missing device stops the steps that bring its software. A node that has that software already is not kept from other changes. */
export function missingHardwareFindings({ input, steps, barred }: Draft, node: NodeSpec): readonly Finding[] {
  const { cluster, observation } = input;
  const facts = nodeIn(observation, node.name)?.facts;
  const devices = (facts?.pciDevices && valueOf(facts.pciDevices)) ?? [];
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
  return neededDevices(cluster, node)
    .filter(({ device }) => !devices.some((one) => matchesPciProbe(device, one)))
    .map((need) => {
      const { key, name, device } = need;
      const stops = steps.filter((step) => brings(need, step)).map(({ id }) => id);
      const message = `\`${node.name}\` has \`${name}\` under \`${key}\`, and the machine reports ${missingDeviceText(device)}`;
      const finding = { ...byRule('hardware-missing'), node: node.name, message, hint: MISSING_HARDWARE_HINT };
      const path = key === 'features' ? [key, name] : ['nodes', node.name, key];
      return { ...findingAt(cluster, finding, path, ['nodes', node.name]), ...(stops.length > 0 && { stops }) };
    });
}
