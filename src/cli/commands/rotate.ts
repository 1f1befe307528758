/** `ichor rotate`: replaces secrets of the running cluster. */
import { buildChoiceParser, buildCommand } from '@stricli/core';
import { IchorError } from '../../base/errors.ts';
import { SECRET_NAMES, type SecretName } from '../../talos/secrets-bundle.ts';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { rebootingFlags, runs, type RebootingFlags } from './operation.ts';

const CHOICES = [...SECRET_NAMES, 'all'] as const;

export const rotateCommand = buildCommand<
  RebootingFlags & { readonly dropOld: boolean },
  [SecretName | 'all'],
  IchorContext
>({
  loader: runs((operations, { dropOld }, secret) => {
    if (dropOld && secret !== 'secrets-key')
      throw new IchorError('invalid-input', `--drop-old is for secrets-key, not for ${secret}`, {
        hint: 'Every other rotation drops the old secret by itself.',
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
          placeholder: 'what',
          parse: buildChoiceParser(CHOICES),
          proposeCompletions: (begun) => CHOICES.filter((choice) => choice.startsWith(begun)),
        },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.rotate,
    'The new secret is stored in the bundle before any node gets it. If the run is interrupted, run it again to finish. If the bundle has leaked, run `ichor rotate all`. `ichor secrets rotate` only re-encrypts a file, and changes no secret of the cluster.',
    'Exit code 0: done. 1: invalid input. 2: --dry-run found work. 3: failed on a node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
