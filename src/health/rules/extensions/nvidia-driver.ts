import type { Rule } from '../../rule.ts';
import { combineFinders, inKernelLog, onNodes, serviceOf } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { KERNEL_MODULES } from '../settings.ts';

export const nvidiaDriver: Rule = {
  id: 'nvidia-driver',
  component: 'extensions',
  reads: ['logs'],
  title: 'The NVIDIA driver does not start',
  why: 'Its modules are not loaded, the driver and toolkit versions differ, or the card is too old for the open modules.',
  settings: KERNEL_MODULES,
  remedy: ['Use one NVIDIA entry under `hardware`, which sets modules and both extensions', thenApply(), '.'],
  texts: {
    other: [
      'NVRM: API mismatch',
      'NVRM: installed in this … system is not supported by',
      '/sys/bus/pci/drivers/nvidia',
    ],
  },
  find: combineFinders(
    inKernelLog,
    onNodes((node, _, matches) => ({
      evidence: [serviceOf(node, 'ext-nvidia-persistenced')].flatMap((service) =>
        service?.state === 'Waiting' && matches(service.message ?? '') ? `${service.id}: ${service.message}` : [],
      ),
    })),
  ),
};
