/** `ichor wipe`: erases and recreates one volume of a node. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { nodeParameter } from '../node-argument.ts';

export const wipeCommand = buildCommand<OperationFlags, [string, string], IchorContext>({
  loader: runs(({ wipe }, _, node, volume) => wipe({ node, volume })),
  parameters: {
    flags: operationFlags,
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        nodeParameter,
        { brief: 'The volume: data or u-data, r-raw, EPHEMERAL', parse: String, placeholder: 'VOLUME' },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.wipe,
    'Talos unmounts the volume, deletes its partition and recreates it, without a reboot. Wiping EPHEMERAL requires a drain and a reboot, and a control plane leaves and rejoins etcd.',
    'The data is lost, so it needs `--confirm erase:NODE/u-NAME`. A volume that a pod uses is not wiped, and one that is no longer in the file is not recreated. After an interruption, run the same command again.',
    'Exit code 0: done or nothing to do. 1: invalid input. 2: --dry-run found work. 3: failed on the node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
