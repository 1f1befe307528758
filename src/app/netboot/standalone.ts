/** A standalone boot server opens the secrets only if it is armed. Without them, it tracks no install and refuses every order. */
import { IchorError } from '../../base/errors.ts';
import type { Standalone } from '../../netboot/boot/decider.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { BootOrders } from './boot-orders.ts';
import type { ClusterSource } from './host.ts';
import type { InstallTracker } from './install-tracker.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

/** Undefined for an ordinary server. Throws if a node could never boot from this server. */
export function standaloneMode(
  { nodes }: Cluster,
  { standalone, arm = [] }: { readonly standalone: boolean; readonly arm?: readonly string[] },
): Standalone | undefined {
  if (!standalone) return undefined;
  if (arm.length > 0) return 'armed';

  const persistent = nodes.find(({ boot }) => boot.persistent === true);
  if (persistent === undefined) return 'keyless';

  throw new IchorError(
    'invalid-input',
    `${persistent.name} has \`boot.persistent\`, but a server without the secrets cannot learn which Talos is on its disk`,
    { hint: 'Omit --standalone, and give this computer the age key.' },
  );
}

/** Undefined if the server needs no secrets, or the cluster has none yet. */
export async function openServerBundle(
  source: Pick<ClusterSource, 'hasBundle' | 'openBundle'>,
  cluster: Cluster,
  standalone: Standalone | undefined,
): Promise<SecretsBundle | undefined> {
  if (standalone === 'keyless' || !source.hasBundle(cluster)) return undefined;
  try {
    return await source.openBundle(cluster);
  } catch (cause) {
    if (!(cause instanceof IchorError) || cause.code !== 'secret-unavailable') throw cause;
    const hint = `${cause.hint ?? ''} With --standalone and without --arm, the boot server needs no key.`.trim();
    throw new IchorError(cause.code, cause.message, { hint, cause });
  }
}

/** Any disk may hold an installed node. No journal is read, so no wipe can be ordered. */
export const KEYLESS_TRACKER: InstallTracker = {
  diskOf: () => 'installed',
  diskImageOf: () => undefined,
  recordTalosServed: () => undefined,
  recordAddress: () => undefined,
  order: refuseOrder,
  recordWipe: refuseOrder,
  catchUp: async () => false,
};

export const KEYLESS_ORDERS: BootOrders = { boot: refuseOrder, reinstall: refuseOrder, refuseInstalled: refuseOrder };

function refuseOrder(): never {
  throw new IchorError('refused', 'this boot server has no secrets, so it cannot order a boot, a wipe or a config', {
    hint: `To reinstall a node, run ${reinstallText('NODE', { wholeDisk: true })} on a computer that has the age key.`,
  });
}
