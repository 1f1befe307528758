/** `ichor rotate`: replaces secrets of the running cluster. */
import { buildChoiceParser, buildCommand } from '@stricli/core';
import { IchorError } from '../../base/errors.ts';
import { SECRET_NAMES, type SecretName } from '../../talos/secrets-bundle.ts';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { rebootingFlags, runs, type RebootingFlags } from './operation.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

const CHOICES = [...SECRET_NAMES, 'all'] as const;

export const rotateCommand = buildCommand<
  RebootingFlags & { readonly dropOld: boolean },
  [SecretName | 'all'],
  IchorContext
>({
  loader: runs((operations, { dropOld }, secret) => {
    if (dropOld && secret !== 'secrets-key')
      throw new IchorError('invalid-input', `--drop-old is for secrets-key, not for ${secret}`, {
        hint: 'Every other rotation drops the old secret automatically.',
      });
    return operations.rotate({ secret, dropsOld: dropOld });
  }),
  parameters: {
    flags: {
      ...rebootingFlags,
      dropOld: { kind: 'boolean', brief: 'With secrets-key: remove the old keys that no backup needs', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: CHOICES.join(', '),
          placeholder: 'SECRET',
          parse: buildChoiceParser(CHOICES),
          proposeCompletions: (begun) => CHOICES.filter((choice) => choice.startsWith(begun)),
        },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.rotate,
    'Ichor saves the new secret in the secrets bundle before sending it to any node. If the command is interrupted, run it again to finish. If the bundle has leaked, run `ichor rotate all`. The similar `ichor secrets rotate` only re-encrypts a file, and does not change the cluster’s secrets.',
    RUN_EXIT_CODES,
  ),
});
