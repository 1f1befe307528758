/**
 * What NVIDIA nodes need from Talos 1.15 on, where the toolkit extension has no container runtime and no CDI generator any more.
 * Source: siderolabs/extensions, nvidia-gpu/nvidia-container-toolkit/README.md.
 */
import { isAtLeastMinor } from './version.ts';

/** False if the GPU operator must install the container toolkit. */
export function hasNvidiaRuntime(talos: string): boolean {
  return !isAtLeastMinor(talos, '1.15');
}

/** The operator's toolkit registers through NRI, which Talos enables from 1.14 on. */
export function canRunOperatorToolkit(talos: string): boolean {
  return isAtLeastMinor(talos, '1.14');
}

/** `name` is an extension's name without `siderolabs/`. */
export function isNvidiaToolkit(name: string): boolean {
  return name.startsWith('nvidia-container-toolkit');
}

/** The chart values with which the operator installs the toolkit. A ClusterPolicy has the same fields. */
export const OPERATOR_TOOLKIT_VALUES = {
  toolkit: { enabled: true, installDir: '/var/lib/nvidia' },
  cdi: { enabled: true, nriPluginEnabled: true },
} as const;

/** The first chart with the NRI plugin, and the chart that Talos 1.15 is tested with. */
export const OPERATOR_CHARTS = { oldest: 'v26.3.0', tested: 'v26.7.3' } as const;

/** The only driver for Maxwell, Pascal and Volta cards. Talos 1.15 does not have it. */
export const LEGACY_DRIVER = 'nonfree-kmod-nvidia-lts';

export const LEGACY_DRIVER_HINT =
  'For a Turing or later card, choose the open driver in the file. For a Maxwell, Pascal or Volta card, keep this node on Talos 1.14 with its own `talos`.';
