/** Shared code of the power steps: access to a machine's power devices, identity checks, and manual instructions. */
import { IchorError } from '../../base/errors.ts';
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

export interface PowerTarget extends MachinePower {
  readonly spec: NodeSpec;
  readonly call: PowerCall;
}

/**
 * Runs a power task; one that returns nothing counts as accepted. Power control verifies its own commands, so its errors are made final.
 * Otherwise the engine would assume a lost response and cut the power again.
 */
export async function switchMachine(
  node: string,
  context: StepContext,
  task: (machine: PowerTarget) => Promise<ActionOutcome | undefined>,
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
    throw new IchorError('failed', cause.message, { cause, hint: cause.hint });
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

/** Builds the user's instruction. `work` is absent if Ichor restarts the machine itself. Throws if the file sets `manual: false`. */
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

const MANUAL_WORK_TEXTS: Readonly<Record<ManualWork, string>> = {
  on: 'power it on',
  off: 'cut its power',
  shutDown: 'press its power button',
  cycle: 'cut its power',
};

function needsPerson(node: string, work: ManualWork | undefined, from?: BootSource): IchorError {
  return new IchorError(
    'unsupported',
    `no power method of ${node} can ${work === undefined ? `boot it from ${from}` : MANUAL_WORK_TEXTS[work]}`,
    {
      hint: 'Add one under `power`, or remove `manual: false` to be prompted to do it by hand.',
    },
  );
}

/** The time limit for clearing a boot override, which happens even if the run is stopped. */
const RELEASE_MS = 2 * 60_000;

/** Clears the boot override. Used as a step's `afterwards` hook. */
export async function releaseBoot({ node }: { readonly node: string }, tools: StepTools): Promise<readonly string[]> {
  using deadline = withDeadline(tools.clock, RELEASE_MS);
  const problems = (await tools.powerOf?.(specOf(tools, node)).nextBoot.release(deadline.signal)) ?? [];
  return problems.map(
    (problem) => `warning: ${problem}. \`ichor power status ${shellWord(node)}\` shows the next boot`,
  );
}
