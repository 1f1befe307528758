/** Parses and validates JSON fault scripts. */
import * as z from 'zod';
import type { FaultScript } from './faults.ts';
import { REFUSAL_CODES } from './machine/refusal.ts';

const milliseconds = z.number().int().nonnegative();

const fault = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('slow'), ms: milliseconds }),
  z.strictObject({ kind: z.literal('silent') }),
  z.strictObject({ kind: z.literal('reply-held') }),
  z.strictObject({ kind: z.literal('reply-lost') }),
  z.strictObject({ kind: z.literal('broken') }),
  z.strictObject({ kind: z.literal('cut-stream'), afterMessages: milliseconds }),
  z.strictObject({ kind: z.literal('end-stream'), afterMessages: milliseconds }),
  z.strictObject({ kind: z.literal('refused'), code: z.enum(REFUSAL_CODES), message: z.string() }),
]);

const script = z.array(
  z.strictObject({
    machine: z.string().optional(),
    method: z.string().optional(),
    nth: z.number().int().positive().optional(),
    times: z.number().int().positive().optional(),
    fault,
  }),
);

/** Throws an error that names each invalid field. */
export function parseFaultScript(value: unknown): FaultScript {
  const result = script.safeParse(value);
  if (!result.success) throw new Error(z.prettifyError(result.error));
  return result.data;
}
