/** Operator commands for installed nodes while the boot server runs. A command applies to all its nodes, or throws and changes nothing. */
import { IchorError } from '../../base/errors.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { nodesToArm } from './arming.ts';
import type { InstallTracker } from './install-tracker.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

export interface BootOrders {
  /** Makes the nodes netboot Talos at their next start, without touching their disks. */
  boot(nodes: readonly NodeSpec[]): void;
  /** Wipes the nodes' system disks at their next network boot, then reinstalls them. */
  reinstall(nodes: readonly NodeSpec[]): Promise<void>;
  /** Throws if a node is installed, since arming it would have no effect. */
  refuseInstalled(nodes: readonly NodeSpec[]): void;
}

export interface OrderDeps {
  readonly installTracker: Pick<InstallTracker, 'order' | 'diskOf'>;
  readonly configServer: Pick<ConfigServer, 'arm'> | undefined;
  /** How long a reinstalled node may fetch its config. */
  readonly armMs: number;
  /** Observes the cluster, and rejects if any of these nodes may not be wiped. */
  readonly checkReinstall: (nodes: readonly string[]) => Promise<void>;
}

export function createBootOrders({ installTracker, configServer, armMs, checkReinstall }: OrderDeps): BootOrders {
  return {
    boot(nodes) {
      for (const { name } of nodes) void installTracker.order(name, 'from-network');
    },
    async reinstall(nodes) {
      for (const node of nodes) refuseToWipe(node);
      const names = nodesToArm(nodes);
      await checkReinstall(names);

      for (const name of names) {
        void installTracker.order(name, 'wipe');
        void configServer?.arm(name, armMs);
      }
    },
    refuseInstalled(nodes) {
      const installed = nodes.find(({ name }) => installTracker.diskOf(name) === 'installed');
      if (installed === undefined) return;
      throw new IchorError(
        'refused',
        `${installed.name} is installed. To install it again, type \`reinstall ${installed.name}\`: its disk is wiped first`,
      );
    },
  };
}

function refuseToWipe({ name, role, image }: NodeSpec): void {
  if (role === 'controlplane')
    throw new IchorError(
      'refused',
      `${name} is a control plane, and its disk holds an etcd member's data. Run ${reinstallText(name, { wholeDisk: true })}, which removes the member before the wipe`,
    );
  if (image.secureboot)
    throw new IchorError(
      'refused',
      `${name} boots with Secure Boot, so the boot server cannot wipe its disk. Use ${reinstallText(name, { wholeDisk: true })}`,
    );
}
