/** Schemas of streamed JSON output. A missing or obsolete event kind is a compile error. */
import * as z from 'zod';
import { ERROR_CODES } from '../base/errors.ts';
import type { EventBody } from '../lifecycle/core/index.ts';
import type { NetbootFact } from '../netboot/boot/event.ts';
import type { ConfigServerFact } from '../netboot/http/event.ts';

const text = z.string();
const count = z.number();

/** Builds a union of schemas, discriminated by `kind`. */
function oneOf<Kind extends string>(head: z.ZodRawShape, kinds: Readonly<Record<Kind, z.ZodRawShape>>): z.ZodType {
  const all = Object.entries<z.ZodRawShape>(kinds).map(([kind, shape]) =>
    z.looseObject({ ...head, kind: z.literal(kind), ...shape }),
  );
  return z.union(all);
}

export const condition = z.looseObject({
  name: text,
  title: text,
  stage: text,
  state: z.enum(['succeeded', 'failed', 'waiting', 'running', 'skipped']),
  message: text,
  evidence: z.array(text),
  nodes: z.array(text).optional(),
  isNotChecked: z.literal(true).optional(),
  isInProgress: z.literal(true).optional(),
  unsynced: z.array(z.looseObject({ object: text, state: text, why: text })).optional(),
  hint: text.optional(),
});

/** The schema of run events, as printed by `apply`, `rehearse`, `wipe` and `recover`. */
export function runEvent(plan: z.ZodType): z.ZodType {
  return oneOf<EventBody['kind']>(
    { runId: text, seq: z.int().min(1), time: count, node: text.optional(), step: text.optional() },
    {
      'run-started': { cluster: text, command: text, commit: text.optional() },
      observed: { nodes: z.array(z.looseObject({ node: text })), complete: z.boolean() },
      plan: { plan, title: text.optional() },
      'step-started': { description: text, expectedMs: count },
      'step-waiting': { what: text, since: count, sinceMs: count, expectedMs: count, deadlineMs: count },
      'step-progress': {
        message: text,
        isNotice: z.literal(true).optional(),
        isDetail: z.literal(true).optional(),
        manual: z.looseObject({ action: z.enum(['restart', 'stop']), wipe: z.array(text) }).optional(),
      },
      'step-done': { evidence: text, tookMs: count, remark: text.optional(), isUnproven: z.literal(true).optional() },
      'step-skipped': { evidence: text },
      'step-replanned': { why: text },
      'step-blocked': { by: text },
      'step-failed': { code: z.enum(Object.keys(ERROR_CODES)), message: text, hint: text.optional() },
      condition: { condition },
      drill: {
        drill: z.looseObject({
          endpointSilentMs: count.optional(),
          notReadyMs: count,
          unwatchedMs: count.optional(),
          longestPending: z.looseObject({ pod: text, ms: count }).optional(),
          healthyMs: count,
        }),
      },
      'run-finished': {
        exit: z.int(),
        message: text,
        hint: text.optional(),
        applications: z.array(z.looseObject({ name: text, url: text.optional(), unready: text.optional() })).optional(),
        up: z.looseObject({ remarks: z.array(text) }).optional(),
      },
    },
  );
}

const machine = z.looseObject({
  address: text,
  uuid: text.optional(),
  mac: text.optional(),
  serial: text.optional(),
  neighbour: text.optional(),
});

export const configServerEvent = oneOf<ConfigServerFact['kind'] | 'listening'>(
  { time: count },
  {
    listening: { listen: text, url: text, kernelArguments: z.array(text) },
    armed: { node: text, until: count },
    waiting: { machine, node: text.optional(), why: text },
    approved: { machine, by: z.enum(['window', 'code']), node: text },
    'to-maintenance': { machine },
    sending: { machine, node: text, by: z.enum(['window', 'code']) },
    served: { machine, node: text },
    'not-delivered': { machine, node: text },
    installed: { node: text },
    'turned-away': { address: text, why: text },
  },
);

export const netbootEvent = oneOf<NetbootFact['kind'] | 'listening'>(
  { time: count, node: text.optional(), mac: text.optional(), address: text.optional() },
  {
    listening: { interface: text, http: text, nodes: z.array(text) },
    asked: { port: count, firmware: text.optional(), file: text.optional(), why: text },
    address: { by: text },
    script: { gives: z.enum(['talos', 'wipe', 'disk', 'hold']), machine: z.looseObject({}), why: text },
    fetched: { file: text, sizeBytes: count, ms: count },
    'not-fetched': { file: text, why: text },
    stage: { stage: text },
    stuck: { step: text, why: text, symptom: text.optional() },
    problem: { why: text },
  },
);

/** The output of `ichor sim`: the machine list, then console lines, fault hits and command replies. */
export const simulatorLine = z.union([
  z.looseObject({
    world: text,
    machines: z.array(z.looseObject({ name: text, stage: text, addresses: z.array(text) })),
  }),
  z.looseObject({ console: z.looseObject({ machine: text, line: text }) }),
  z.looseObject({ hit: z.looseObject({ machine: text, method: text, fault: z.looseObject({ kind: text }) }) }),
  z.looseObject({ ok: z.literal(true), state: z.looseObject({}).optional() }),
  z.looseObject({ ok: z.literal(false), error: text }),
  z.looseObject({ behaviours: z.array(z.looseObject({ name: text, what: text, mark: text, source: text })) }),
]);
