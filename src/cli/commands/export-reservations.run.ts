import { fixedLeases, renderReservations } from '../../netboot/existing/reservations.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { print, printJson, say } from '../output.ts';
import type { ExportReservationsFlags } from './export.ts';

export async function runExportReservations(this: IchorContext, flags: ExportReservationsFlags): Promise<void> {
  const { leases, left } = fixedLeases(await requireCluster(this, flags.file));
  for (const name of left) say(this, `warning: ${name} was skipped: the cluster file has no MAC or no address for it`);
  if (flags.output === 'json') return printJson(this, { reservations: leases, left });
  print(this, renderReservations(flags.for, leases));
}
