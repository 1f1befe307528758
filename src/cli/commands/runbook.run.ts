/** The code of `ichor runbook`. */
import { selectNodes } from '../../app/project/cluster-file.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import type { FileFlags } from '../flags.ts';
import { withWorldNamed } from '../../app/views/cluster-commands.ts';
import { print } from '../output.ts';
import { renderRunbook } from '../terminal/runbook.ts';

export async function runRunbook(this: IchorContext, flags: FileFlags, name: string): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  for (const node of selectNodes(cluster, [name]))
    print(this, withWorldNamed(renderRunbook(cluster, node), this.world));
}
