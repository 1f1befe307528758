/** `ichor plan`: what `ichor apply` would do, and why. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { fileArgument, takingFile } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import {
  fileFlag,
  nodeFlag,
  outputFlag,
  verboseFlag,
  worldFlag,
  type VerboseFlags,
  type FileFlags,
  type NodeFlags,
  type OutputFormat,
  type WorldFlags,
} from '../flags.ts';

export interface PlanFlags extends FileFlags, NodeFlags, VerboseFlags, WorldFlags {
  readonly output: OutputFormat | 'markdown';
  readonly out?: string;
  readonly confirm?: readonly string[];
  readonly prune: boolean;
  readonly offline: boolean;
  readonly observation?: string;
  readonly since?: string;
  readonly until?: string;
}

export const confirmFlag = {
  confirm: {
    kind: 'parsed',
    parse: String,
    brief:
      'Accept a loss, as the plan or the refusal names it: erase:w-1/nvme0n1, reboot:cp-1, move:w-1, skip:gate/ceph',
    optional: true,
    variadic: ',',
    placeholder: 'ACTION:SUBJECT',
  },
} as const;

export const planCommand = buildCommand<PlanFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./plan.run.ts')).runPlan),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      ...confirmFlag,
      prune: {
        kind: 'boolean',
        brief: 'Plan as for `ichor apply --prune`',
        default: false,
      },
      out: {
        kind: 'parsed',
        parse: String,
        brief: 'Also write the plan to a file, for review and `ichor apply --plan FILE`',
        optional: true,
        placeholder: 'FILE',
      },
      offline: {
        kind: 'boolean',
        brief: 'Plan without network and secrets, from --observation or --since',
        default: false,
      },
      observation: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: what `ichor status --out FILE` has seen',
        optional: true,
        placeholder: 'FILE',
      },
      since: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: plan from this Git revision of the file, as if all nodes ran that',
        optional: true,
        placeholder: 'REVISION',
      },
      until: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: plan for this Git revision of the file, not for the file as it is now',
        optional: true,
        placeholder: 'REVISION',
      },
      ...verboseFlag,
      ...worldFlag,
      output: {
        ...outputFlag.output,
        values: ['text', 'json', 'markdown'],
        brief: 'Form of standard output; markdown is for a comment on a pull request',
      },
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.plan,
    'Looks at every machine and plans; nothing is changed. Before the cluster has secrets (`ichor secrets generate`, once) it plans with temporary ones',
    'that are thrown away: enough to see what a new cluster needs, but not for --out.',
    'Exit code 0: nothing to do. 2: something to do, or a running config differs. 1: the file is wrong. 4: refused. 5: nothing could be reached.',
  ),
});
