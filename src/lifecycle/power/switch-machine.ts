/** What the steps of power control share: the machine's devices, the comparison of its identity, and the request to a person. */
import { IchorError } from '../../base/errors.ts';
import { optional } from '../../base/record.ts';
import { shellWord } from '../../base/shell-word.ts';
import { withDeadline } from '../../base/system.ts';
import type { PowerCall } from '../../providers/power/control.ts';
import type { MachinePower } from '../../providers/power/machines.ts';
import type { BootSource } from '../../providers/power/port.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { DEFAULT_POWER } from '../../spec/power.ts';
import { refuseMiswired } from '../../observe/inventory/power.ts';
import { specOf } from '../core/step/change-node.ts';
import type { ActionOutcome, StepContext, StepTools } from '../core/step/step-context.ts';

export interface Switch extends MachinePower {
  readonly spec: NodeSpec;
  readonly call: PowerCall;
}

/**
 * A task that returns nothing was accepted. The control has read its orders back, so its errors are final: the engine must not take one for a
 * lost answer, and cut the power again.
 */
export async function switchMachine(
  node: string,
  context: StepContext,
  task: (machine: Switch) => Promise<ActionOutcome | undefined>,
): Promise<ActionOutcome> {
  const { powerOf, cluster, observation, signal } = context;
  const spec = specOf(context, node);
  if (powerOf === undefined) throw new IchorError('internal', `no power control for ${node}`);
  const call: PowerCall = {
    signal,
    report: (message) => context.report(message),
    verify: (methods) => refuseMiswired({ spec, specs: cluster.nodes, observation }, methods),
  };
  try {
    return (await task({ ...powerOf(spec), spec, call })) ?? { kind: 'accepted' };
  } catch (cause) {
    if (signal.aborted || !(cause instanceof IchorError) || !['unreachable', 'deadline'].includes(cause.code))
      throw cause;
    throw new IchorError('failed', cause.message, { cause, ...optional('hint', cause.hint) });
  } finally {
    context.reach.release(node);
  }
}

type ManualWork = 'on' | 'off' | 'shutDown' | 'cycle';

const MENU_ENTRIES: Readonly<Record<BootSource, string>> = {
  disk: 'the disk',
  pxe: 'the network (PXE)',
  http: 'the network (HTTP boot)',
  usb: 'the USB drive',
  cd: 'the CD drive',
  bios: 'the firmware setup',
};

/** `work` absent: Ichor restarts it. Throws where the file wants nobody to be asked. */
export function askPerson(spec: NodeSpec, work: ManualWork | undefined, from?: BootSource): ActionOutcome {
  const { name, power: { manual, offMs } = DEFAULT_POWER } = spec;
  if (manual === false) throw needsPerson(name, work, from);
  const on = manual.on ?? 'press its power button';
  const off = manual.off ?? 'hold its power button until it is off';
  const texts: Readonly<Record<ManualWork, string>> = {
    on: `power ${name} on: ${on}`,
    off: `power ${name} off: ${off}`,
    shutDown: `shut ${name} down: press its power button briefly`,
    cycle: `power-cycle ${name}: ${off}, wait ${offMs / 1000} s, then ${on}`,
  };
  const key = manual.bootMenu === undefined ? '' : ` (${manual.bootMenu})`;
  const menu = from && `choose ${MENU_ENTRIES[from]} in the boot menu of ${name}${key}`;
  return {
    kind: 'manual',
    task: { action: work === 'off' || work === 'shutDown' ? 'stop' : 'restart', wipe: [] },
    instruction: [work && texts[work], menu].filter(Boolean).join('; '),
  };
}

const WORKS: Readonly<Record<ManualWork, string>> = {
  on: 'power it on',
  off: 'cut its power',
  shutDown: 'press its power button',
  cycle: 'cut its power',
};

function needsPerson(node: string, work: ManualWork | undefined, from?: BootSource): IchorError {
  return new IchorError(
    'unsupported',
    `no power method of ${node} can ${work === undefined ? `boot it from ${from}` : WORKS[work]}`,
    {
      hint: 'Add one under `power`, or remove `manual: false` to be asked.',
    },
  );
}

/** A run that is stopped still takes its override back, and does not wait for ever. */
const RELEASE_MS = 2 * 60_000;

/** For `afterwards` of a step. */
export async function releaseBoot({ node }: { readonly node: string }, tools: StepTools): Promise<readonly string[]> {
  const deadline = withDeadline(tools.clock, RELEASE_MS);
  const problems = (await tools.powerOf?.(specOf(tools, node)).nextBoot.release(deadline.signal)) ?? [];
  deadline.dispose();
  return problems.map(
    (problem) => `warning: ${problem}. \`ichor power status ${shellWord(node)}\` shows the next boot`,
  );
}
