/** `ichor apply`: makes the cluster match the file. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { filesArgument, withFileArguments } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { nodeFlag, type NodeFlags } from '../flags.ts';
import { rebootingFlags, type RebootingFlags } from './operation.ts';

export interface ApplyFlags extends RebootingFlags, NodeFlags {
  readonly order?: readonly string[];
  readonly plan?: string;
  readonly age?: readonly string[];
  readonly plaintext: boolean;
  readonly prune: boolean;
  readonly submit: boolean;
}

export const applyCommand = buildCommand<ApplyFlags, string[], IchorContext>({
  loader: withFileArguments('apply', async () => (await import('./apply.run.ts')).runApply),
  parameters: {
    flags: {
      ...rebootingFlags,
      ...nodeFlag,
      plan: {
        kind: 'parsed',
        parse: String,
        brief: 'Apply a plan saved by `ichor plan --out` without asking. An outdated plan is refused',
        optional: true,
        placeholder: 'FILE',
      },
      prune: {
        kind: 'boolean',
        brief: 'Also remove node settings that were never in the cluster file',
        default: false,
      },
      age: {
        kind: 'parsed',
        parse: String,
        brief: 'For a new cluster: the age public keys to encrypt its secrets for (default: those in .sops.yaml)',
        optional: true,
        variadic: ',',
        placeholder: 'age1…',
      },
      plaintext: { kind: 'boolean', brief: 'For a new cluster: write its secrets unencrypted', default: false },
      submit: {
        kind: 'boolean',
        brief: 'Submit schematics to the Image Factory, and wait for the installers before changing a node',
        default: true,
      },
      order: {
        kind: 'parsed',
        parse: String,
        brief: 'The names of the clusters to apply first. Required with a directory',
        optional: true,
        variadic: ',',
        placeholder: 'CLUSTER',
      },
    },
    aliases: { f: 'file', n: 'node', y: 'yes', o: 'output' },
    positional: filesArgument,
  },
  docs: docsOf(
    BRIEFS.apply,
    'Ichor reads every machine, shows a plan and asks for approval. It then installs new nodes, bootstraps etcd, applies config changes, creates volumes, and upgrades Talos and Kubernetes. Control planes are changed one at a time.',
    'A config change that needs a reboot is not applied until you pass `--confirm reboot:NODE`.',
    'If a change breaks something that worked before, Ichor reverts it.',
    'After Ctrl-C, Ichor starts no new change but still tests those already applied. A second Ctrl-C stops it immediately. Run the command again to resume. Repeating a successful run changes nothing.',
    'Exit code 0: done or nothing to do. 1: invalid input. 2: a running config differs. 3: failed on a node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
