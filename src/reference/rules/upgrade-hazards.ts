/** Rules about what a Talos upgrade would take from a running node. */
import type { RuleEntries } from './rule-entry.ts';

export const UPGRADE_HAZARD_RULES = {
  'nvidia-runtime-lost': [
    'warning',
    'The upgrade to Talos 1.15 takes the NVIDIA runtime from a node, and the GPU operator, a device plugin, a workload or the node itself depends on it.',
    'Make the change that the finding describes while the nodes run Talos 1.14.',
    { breaks: ['upgrade'] },
  ],
  'nvidia-driver-gone': [
    'warning',
    "The node's schematic has the proprietary LTS driver of NVIDIA, which Talos 1.15 does not have. The Image Factory would put the open driver in its place.",
    'Choose another driver, or keep the node on Talos 1.14 if its card is older than Turing.',
    { breaks: ['upgrade'] },
  ],
  'tpm-volume-pending': [
    'warning',
    'A volume with a TPM key is not ready. From Talos 1.14.9 on, the node would then start no container after its upgrade.',
    'Repair or remove the volume first.',
    { breaks: ['upgrade'] },
  ],
  'saved-config-refused': [
    'warning',
    'The new Talos version refuses a setting in the config that the node runs.',
    'Correct the setting and apply that, before you change `talos`.',
    { breaks: ['upgrade'] },
  ],
} as const satisfies RuleEntries;
