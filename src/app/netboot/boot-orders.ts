/** What an operator can order for installed nodes while the boot server runs. Each order is for all of its nodes, or throws and changes nothing. */
import { IchorError } from '../../base/errors.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { nodesToArm } from './arming.ts';
import type { MachineStanding } from './boot-standing.ts';

export interface BootOrders {
  /** They get Talos from the network at their next start. Their disks stay as they are. */
  boot(nodes: readonly NodeSpec[]): void;
  /** Their system disks are wiped at their next start from the network. Then they are installed again. */
  reinstall(nodes: readonly NodeSpec[]): Promise<void>;
  /** Arming an installed node would have no effect. */
  refuseInstalled(nodes: readonly NodeSpec[]): void;
}

export interface OrderParts {
  readonly standing: Pick<MachineStanding, 'order' | 'diskOf'>;
  readonly configServer: Pick<ConfigServer, 'arm'> | undefined;
  /** For how long a node that is installed again may fetch its config. */
  readonly armMs: number;
  /** Rejects if the cluster itself shows that one of these nodes may not be wiped. */
  readonly checkReinstall: (nodes: readonly string[]) => Promise<void>;
}

export function createBootOrders({ standing, configServer, armMs, checkReinstall }: OrderParts): BootOrders {
  return {
    boot(nodes) {
      for (const { name } of nodes) void standing.order(name, 'from-network');
    },
    async reinstall(nodes) {
      for (const node of nodes) refuseToWipe(node);
      const names = nodesToArm(nodes);
      await checkReinstall(names);
      for (const name of names) {
        void standing.order(name, 'wipe');
        void configServer?.arm(name, armMs);
      }
    },
    refuseInstalled(nodes) {
      const installed = nodes.find(({ name }) => standing.diskOf(name) === 'installed');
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
      `${name} is a control plane, and its disk holds a member of etcd. \`ichor reset ${name} system-disk\` takes that out of the cluster first; then type \`boot ${name}\``,
    );
  if (image.secureboot)
    throw new IchorError(
      'refused',
      `${name} boots with Secure Boot, and takes no order to wipe its disk from here. Use \`ichor reset ${name} system-disk\`, then type \`boot ${name}\``,
    );
}
