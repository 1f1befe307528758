/** Selects a command's network and clock: real or simulated. */
import { statSync } from 'node:fs';
import { simulatedState, simulatedEnvironment, type Environment } from '../app/environment/environment.ts';
import { IchorError } from '../base/errors.ts';
import type { IchorContext } from './context.ts';
import type { WorldFlags } from './flags.ts';
import { chooseEnvironment } from '../app/environment/world.ts';

export { simulatedState, simulatedEnvironment, type Environment };

export function openEnvironment(context: IchorContext, flags: WorldFlags): Environment {
  return context.environment ?? chooseEnvironment(context, flags.world);
}

/**
 * Refuses to go on outside a network namespace. A simulated boot sends real broadcasts: its machines would take addresses from the real DHCP server, and
 * its boot server would hand simulated kernels to real machines.
 */
export function requireNetworkNamespace(hint: string): void {
  // Identify the namespace by the inode of /proc/PID/net/dev. Unlike /proc/1/ns/net, that file is visible without root.
  const namespaceOf = (process: string): number | undefined => {
    try {
      return statSync(`/proc/${process}/net/dev`).ino;
    } catch {
      return undefined;
    }
  };
  const own = namespaceOf('self');
  if (own === undefined || own === namespaceOf('1'))
    throw new IchorError('refused', 'simulated machines can netboot only in a separate network namespace', { hint });
}
