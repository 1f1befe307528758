/** `ichor wipe`: erases and recreates one volume of a node. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { nodeParameter } from '../node-argument.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

export const wipeCommand = buildCommand<OperationFlags, [string, string], IchorContext>({
  loader: runs(({ wipe }, _, node, volume) => wipe({ node, volume })),
  parameters: {
    flags: operationFlags,
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        nodeParameter,
        { brief: 'The volume, such as data, u-data, r-raw or EPHEMERAL', parse: String, placeholder: 'VOLUME' },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.wipe,
    'Talos unmounts the volume, deletes its partition and recreates it, without a reboot. Wiping EPHEMERAL requires a drain and a reboot, and a control plane leaves and rejoins etcd.',
    'The volume’s data is lost, so you must pass `--confirm erase:NODE/u-NAME`. Ichor does not wipe a volume that a pod is using, and does not recreate one that is no longer in the cluster file. If the command is interrupted, run it again.',
    RUN_EXIT_CODES,
  ),
});
