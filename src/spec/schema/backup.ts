/** The `backup` key: where backups go, how many are kept, and the maximum age of the latest backup. */
import * as z from 'zod';
import { backupLocationProblem } from '../../catalog/backup-location.ts';
import { secretReference } from './scalars.ts';

const PLACE = 'expected a directory, or s3://BUCKET/PREFIX';
const AGE = 'expected an age such as 90m, 36h or 7d';
const PERIOD = 'expected a period such as 30m, 6h or 1d';
const RECIPIENT = 'expected an age recipient: age1…';

const count = z.int('expected a whole number').min(1, 'at least 1').optional();

export const backup = z.strictObject({
  to: z
    .string(PLACE)
    .superRefine((text, context) => {
      const message = backupLocationProblem(text);
      if (message !== undefined) context.addIssue({ code: 'custom', message });
    })
    .optional(),
  s3: z
    .strictObject({
      endpoint: z.url({ protocol: /^https?$/, error: 'expected an address such as https://s3.example.com' }).optional(),
      region: z.string().optional(),
      ca: z.string('expected the path of a PEM file').min(1, 'expected the path of a PEM file').optional(),
      accessKeyId: secretReference.optional(),
      secretAccessKey: secretReference.optional(),
    })
    .optional(),
  recipients: z.array(z.string(RECIPIENT).regex(/^age1[a-z0-9]+$/, RECIPIENT)).optional(),
  retention: z
    .strictObject({ hourly: count, daily: count, weekly: count })
    .refine((rules) => Object.keys(rules).length > 0, 'expected at least one of hourly, daily and weekly')
    .optional(),
  every: z
    .string(PERIOD)
    .regex(/^[1-9]\d{0,4}[mhd]$/, PERIOD)
    .optional(),
  maxAge: z
    .string(AGE)
    .regex(/^[1-9]\d{0,4}[mhd]$/, AGE)
    .optional(),
});
