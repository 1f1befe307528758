/** Control commands for a running simulation, which inject faults and inspect its state. Each command and each reply is one line of JSON. */
import * as z from 'zod';
import { IchorError, messageOf } from '../base/errors.ts';
import { parseFaultScript } from './fault-script.ts';
import { editNode, nodePatch, type WirePatch } from './cluster/node-edit.ts';
import type { MachineFault } from './faults.ts';
import { settle } from './settle.ts';
import type { MachineSummary, Simulation } from './simulation.ts';

const machineFault = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('dead') }),
  z.strictObject({ kind: z.literal('silent') }),
  z.strictObject({ kind: z.literal('heal') }),
  z.strictObject({ kind: z.literal('restart') }),
  z.strictObject({ kind: z.literal('wrong-certificate') }),
  z.strictObject({ kind: z.literal('clock-skew'), ms: z.number() }),
  z.strictObject({ kind: z.literal('disk-missing'), disk: z.string() }),
  z.strictObject({ kind: z.literal('install-fails'), message: z.string() }),
  z.strictObject({ kind: z.literal('boot-fails'), talos: z.string(), message: z.string() }),
  z.strictObject({ kind: z.literal('boot-entry'), entry: z.enum(['reset', 'reset-maintenance', 'previous']) }),
  z.strictObject({
    kind: z.literal('recreate'),
    talos: z.string().optional(),
    wipe: z.array(z.enum(['STATE', 'EPHEMERAL'])).optional(),
  }),
  z.strictObject({ kind: z.literal('etcd-size'), fileBytes: z.int().min(0), usedBytes: z.int().min(0) }),
  z.strictObject({ kind: z.literal('time-server-silent'), server: z.string() }),
  z.strictObject({ kind: z.literal('keys-unavailable') }),
  z.strictObject({ kind: z.literal('disk-names-swap') }),
  z.strictObject({ kind: z.literal('zero-offsets') }),
  z.strictObject({ kind: z.literal('config-ignored') }),
  z.strictObject({ kind: z.literal('kernel-log'), line: z.string() }),
  z.strictObject({
    kind: z.literal('pressure'),
    resource: z.enum(['memory', 'io']),
    percent: z.number().min(0).max(100),
  }),
  z.strictObject({
    kind: z.literal('mount'),
    source: z.string(),
    path: z.string().startsWith('/var'),
    sizeBytes: z.int().min(0),
    usedBytes: z.int().min(0),
    growthPerMinute: z.int().optional(),
    state: z.enum(['read-only', 'failed', 'hung']).optional(),
  }),
  z.strictObject({ kind: z.literal('smart-fails'), disk: z.string(), message: z.string() }),
  z.strictObject({
    kind: z.literal('images'),
    unusedBytes: z.number().optional(),
    pulling: z.strictObject({ image: z.string(), sizeBytes: z.number() }).optional(),
  }),
  z.strictObject({ kind: z.literal('image-missing'), image: z.string() }),
  z.strictObject({ kind: z.literal('file'), path: z.string().startsWith('/var/') }),
  z.strictObject({ kind: z.literal('moved'), subnet: z.string(), gateway: z.string(), ip: z.string().optional() }),
  z.strictObject({ kind: z.literal('address'), ip: z.string(), atOnce: z.boolean() }),
]) satisfies z.ZodType<MachineFault>;

const command = z.union([
  z.strictObject({ machine: z.string(), fault: machineFault }),
  z.strictObject({ machine: z.string(), power: z.enum(['on', 'off']) }),
  /** One fault script rule, validated later by the script parser. */
  z.strictObject({ rule: z.unknown() }),
  /** An edit to a Node that does not come from its machine. */
  z.strictObject({ node: z.string(), patch: nodePatch, manager: z.string() }),
  z.strictObject({ do: z.enum(['release', 'clear', 'inspect', 'install-cni', 'settle']) }),
]);

export type ControlAnswer =
  | { readonly v: 1; readonly ok: true; readonly state?: WorldState }
  | { readonly v: 1; readonly ok: false; readonly error: string };

export interface WorldState {
  readonly machines: readonly MachineSummary[];
  /** How many etcd clusters were ever bootstrapped. More than one means a split brain. */
  readonly etcdBirths: number;
  /** `machine method` → how often it was called. */
  readonly calls: Readonly<Record<string, number>>;
}

/** One example of each command, for error messages. */
const EXAMPLES: readonly string[] = [
  '{"machine":"cp-1","fault":{"kind":"silent"}}',
  '{"machine":"cp-1","power":"off"}',
  '{"rule":{"machine":"cp-1","method":"Bootstrap","fault":{"kind":"broken"}}}',
  '{"node":"w-1","patch":{"metadata":{"labels":{"tier":"db"}}},"manager":"kubectl-label"}',
  '{"do":"inspect"}',
];

/** Never throws: errors are returned in the answer. */
export async function runControl(simulation: Simulation, line: string, signal?: AbortSignal): Promise<ControlAnswer> {
  try {
    return await executeCommand(simulation, parseCommand(line), signal);
  } catch (reason) {
    const isNone = reason instanceof z.ZodError || reason instanceof SyntaxError;
    const why = isNone ? `not a command; expected one of: ${EXAMPLES.join(' | ')}` : messageOf(reason);
    return { v: 1, ok: false, error: why };
  }
}

function parseCommand(line: string): z.infer<typeof command> {
  const json: unknown = JSON.parse(line);
  const kind = z.object({ fault: z.object({ kind: z.string() }) }).safeParse(json).data?.fault.kind;
  const kinds: readonly string[] = machineFault.options.map(({ shape }) => shape.kind.value);
  if (kind !== undefined && !kinds.includes(kind))
    throw new IchorError('invalid-input', `"${kind}" is not a machine fault; expected one of: ${kinds.join(', ')}`);
  return command.parse(json);
}

function readWorldState(simulation: Simulation): WorldState {
  const clusters = Object.values(simulation.world().clusters);
  return {
    machines: simulation.inspect(),
    etcdBirths: clusters.reduce((sum, { etcd }) => sum + etcd.generation, 0),
    calls: Object.fromEntries(simulation.faults.calls),
  };
}

async function executeCommand(
  simulation: Simulation,
  wanted: z.infer<typeof command>,
  signal?: AbortSignal,
): Promise<ControlAnswer> {
  if ('rule' in wanted) for (const rule of parseFaultScript([wanted.rule])) simulation.faults.add(rule);
  else if ('fault' in wanted) simulation.fault(wanted.machine, wanted.fault);
  else if ('node' in wanted) edit(simulation, wanted.node, wanted.patch, wanted.manager);
  else if ('power' in wanted) simulation.power(wanted.machine, wanted.power);
  else if (wanted.do === 'inspect') return { v: 1, ok: true, state: readWorldState(simulation) };
  else if (wanted.do === 'install-cni') simulation.installCni();
  else if (wanted.do === 'settle') await settle(simulation, signal);
  else simulation.faults[wanted.do]();
  return { v: 1, ok: true };
}

function edit(simulation: Simulation, node: string, patch: WirePatch, manager: string): void {
  if (editNode(simulation, node, patch, manager)) return;
  throw new IchorError('not-found', `no cluster has a Node named ${node}`);
}
