/** Machine type helpers for the v1alpha1 rules. */

/** `init` is the old word for the first control plane. */
export function isControlPlane(machineType: string): boolean {
  return machineType === 'controlplane' || machineType === 'init';
}

export function isWorker(machineType: string): boolean {
  return machineType === 'worker' || machineType === 'join' || machineType === '';
}
