/** `backup`: where backups go, how many are kept, and how old the newest may be. */
import * as z from 'zod';
import { secretReference } from './scalars.ts';

const PLACE = 'expected a folder, or s3://BUCKET/PREFIX';
const AGE = 'expected an age such as 90m, 36h or 7d';
const RECIPIENT = 'expected an age recipient: age1…';

function count(period: string): z.ZodOptional<z.ZodInt> {
  return z
    .int('expected a whole number')
    .min(1, 'at least 1')
    .optional()
    .meta({ description: `Keep the newest backup of each of the last so many ${period} that have one.` });
}

export const backup = z
  .strictObject({
    to: z
      .string(PLACE)
      .regex(/^(?:s3:\/\/[^/\s]+(?:\/.*)?|(?!\w+:\/\/).+)$/, PLACE)
      .optional()
      .meta({
        description:
          'A folder, relative to this file, or s3://BUCKET/PREFIX. Default: the state folder of this computer.',
      }),
    s3: z
      .strictObject({
        endpoint: z
          .url({ protocol: /^https?$/, error: 'expected an address such as https://s3.example.com' })
          .optional()
          .meta({ description: 'Address of the store, without the bucket. Default: AWS_ENDPOINT_URL, else AWS.' }),
        region: z.string().optional().meta({ description: 'Default: AWS_REGION, else us-east-1.' }),
        accessKeyId: secretReference.optional().meta({ description: 'Default: AWS_ACCESS_KEY_ID.' }),
        secretAccessKey: secretReference.optional().meta({ description: 'Default: AWS_SECRET_ACCESS_KEY.' }),
      })
      .optional()
      .meta({ description: 'Access to the bucket.' }),
    recipients: z
      .array(z.string(RECIPIENT).regex(/^age1[a-z0-9]+$/, RECIPIENT))
      .optional()
      .meta({ description: 'age recipients that can decrypt backups, besides those of the secrets bundle.' }),
    retention: z
      .strictObject({ hourly: count('hours'), daily: count('days'), weekly: count('weeks') })
      .refine((rules) => Object.keys(rules).length > 0, 'expected at least one of hourly, daily and weekly')
      .optional()
      .meta({ description: 'What `ichor backup prune` keeps. Without it nothing is pruned.' }),
    maxAge: z
      .string(AGE)
      .regex(/^[1-9]\d{0,4}[mhd]$/, AGE)
      .optional()
      .meta({ description: '`ichor status` warns when the newest backup is older: 90m, 36h, 7d.' }),
  })
  .meta({ description: 'Backups of the cluster, made by `ichor backup` or by the feature etcd-backup.' });
