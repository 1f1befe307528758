/** `limits`: how many nodes may be down at once, in what order, and when. */
import * as z from 'zod';
import { hostname } from './scalars.ts';
import { HOURS, WEEKDAYS } from './window.ts';

const window = z.strictObject({
  days: z
    .array(z.enum(WEEKDAYS, `expected one of ${WEEKDAYS.join(', ')}`))
    .min(1, 'expected at least one day')
    .optional(),
  hours: z.string('expected hours such as 22:00-04:00').regex(HOURS, 'expected hours such as 22:00-04:00'),
  timezone: z
    .string('expected a time zone such as Europe/Berlin')
    .refine(isTimeZone, 'expected a time zone such as Europe/Berlin or UTC'),
});

const windows = z.array(window).min(1, 'expected at least one window').optional();

export const limits = z.strictObject({
  maxUnavailable: z.int('expected a whole number').min(1, 'at least 1').optional(),
  canary: hostname.optional(),
  waves: z
    .array(
      z.strictObject({
        nodes: z.array(hostname).optional(),
        labels: z.record(z.string(), z.string()).optional(),
        windows,
      }),
    )
    .optional(),
  windows,
  onFailure: z.enum(['stop', 'revert'], 'expected stop or revert').optional(),
  upgradeOnlyControlPlane: z.enum(['ask', 'unattended'], 'expected ask or unattended').optional(),
});

/** Asks Temporal, which computes the windows. `Intl` also takes abbreviations such as BST. Without Temporal, a plan refuses every window. */
function isTimeZone(name: string): boolean {
  try {
    return typeof Temporal === 'undefined' || new Temporal.ZonedDateTime(0n, name).timeZoneId !== '';
  } catch {
    return false;
  }
}
