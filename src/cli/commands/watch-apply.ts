/** The flags of `ichor watch` for changing clusters and following Git. */
import type { FlagParametersForType } from '@stricli/core';
import { IchorError } from '../../base/errors.ts';
import type { IchorContext } from '../context.ts';

export interface UnattendedFlags {
  readonly apply: boolean;
  readonly order?: readonly string[];
  readonly git?: string;
  readonly branch?: string;
  readonly fromCommit?: string;
  readonly allowExec: boolean;
  readonly allowPath?: readonly string[];
}

const text = { kind: 'parsed', parse: notEmpty, optional: true } as const;
const toggle = { kind: 'boolean', default: false, withNegated: false } as const;

export const unattendedFlags: FlagParametersForType<UnattendedFlags, IchorContext> = {
  apply: {
    ...toggle,
    brief: 'Automatically apply changes that need no --confirm. Nodes are taken down only in a maintenance window',
  },
  order: {
    ...text,
    variadic: ',',
    brief: 'Clusters that must be up to date and healthy before the others',
    placeholder: 'CLUSTER',
  },
  git: { ...text, brief: 'Read the cluster files from this Git repository', placeholder: 'URL' },
  branch: { ...text, brief: "The branch to follow (default: the repository's default branch)", placeholder: 'NAME' },
  fromCommit: {
    ...text,
    parse: parseCommit,
    brief: 'After a force-push: resume from this commit',
    placeholder: 'COMMIT',
  },
  allowExec: { ...toggle, brief: 'Let files from Git run commands on this computer' },
  allowPath: {
    ...text,
    variadic: true,
    brief: 'A directory outside the repository that files from Git may refer to',
    placeholder: 'DIR',
  },
};

function notEmpty(given: string): string {
  if (given !== '') return given;
  throw new IchorError('invalid-input', 'it is empty');
}

function parseCommit(given: string): string {
  if (/^[\da-f]{7,64}$/.test(given)) return given;
  throw new IchorError('invalid-input', 'expected the id of a commit, at least 7 hexadecimal digits');
}
