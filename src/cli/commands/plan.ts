/** `ichor plan`: what `ichor apply` would do, and why. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { detailsFlag, filesArgument, withFileArguments } from '../file-argument.ts';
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
  readonly details?: boolean;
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
    brief: 'Allow a disruptive or destructive action in the plan, such as reboot:cp-1 or erase:w-1/sdb',
    optional: true,
    variadic: ',',
    placeholder: 'ACTION:SUBJECT',
  },
} as const;

export const planCommand = buildCommand<PlanFlags, string[], IchorContext>({
  loader: withFileArguments('plan', async () => (await import('./plan.run.ts')).runPlan),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      ...confirmFlag,
      prune: {
        kind: 'boolean',
        brief: 'Show what `ichor apply --prune` would do',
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
        brief: 'Plan from --observation or --since, without network access or secrets',
        default: false,
      },
      observation: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: the file from `ichor status --out`',
        optional: true,
        placeholder: 'FILE',
      },
      since: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: assume that all nodes run this Git revision of the file',
        optional: true,
        placeholder: 'REVISION',
      },
      until: {
        kind: 'parsed',
        parse: String,
        brief: 'With --offline: plan for this Git revision instead of the working copy',
        optional: true,
        placeholder: 'REVISION',
      },
      ...verboseFlag,
      ...worldFlag,
      output: {
        ...outputFlag.output,
        values: ['text', 'json', 'markdown'],
        brief: 'Output format. Use markdown for a pull request comment',
      },
      ...detailsFlag,
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: filesArgument,
  },
  docs: docsOf(
    BRIEFS.plan,
    'Ichor reads every machine and changes nothing. Until you run `ichor secrets generate`, the plan uses temporary secrets and cannot be saved with --out.',
    'Exit code 0: no changes. 1: invalid input. 2: changes are pending, or a running config differs. 4: the plan has an error, or `apply` would refuse a step that is certain to fail. 5: no node is reachable.',
  ),
});
