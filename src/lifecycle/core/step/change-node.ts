/**
 * Connects a step's action to its node. Errors that mean "ask again later" become `retry` here; all others end the
 * step.
 */
import { IchorError } from '../../../base/errors.ts';
import type { OpenConnection } from '../../../observe/discovery/node-connection.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { NodeMachines } from '../../../providers/proxmox/machines.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../../talos-api/port.ts';
import type { ActionOutcome, StepContext, StepTools } from './step-context.ts';

export interface OpenNode {
  readonly name: string;
  readonly session: TalosNodeSession;
  readonly reached: OpenConnection['reached'];
  /** Call options for `session` that abort with the run. */
  readonly options: CallOptions & { readonly signal: AbortSignal };
}

type Mode = OpenConnection['reached']['kind'];

/** Returns undefined unless the node answers in the given mode. */
export async function openNode(
  name: string,
  { reach, signal }: Pick<StepTools, 'reach'> & { readonly signal: AbortSignal },
  mode: Mode = 'secure',
): Promise<OpenNode | undefined> {
  const connection = await reach.reach(name, 'quick', signal);
  if (connection.kind === 'closed' || connection.reached.kind !== mode) return undefined;
  return { name, session: connection.session, reached: connection.reached, options: { signal } };
}

export interface ChangeOptions {
  /** This defaults to `secure`, the mode of a configured node. */
  readonly mode?: Mode;
  /** Set if the call reboots the node or changes its certificates. The connection is then closed, and the next poll reconnects. */
  readonly goesAway?: boolean;
}

/** Runs `task` on the node. A task that returns nothing counts as accepted. */
export async function changeNode(
  { node: name = '' }: { readonly node?: string },
  context: StepContext,
  task: (node: OpenNode) => Promise<ActionOutcome | void>,
  { mode = 'secure', goesAway = false }: ChangeOptions = {},
): Promise<ActionOutcome> {
  const node = await openNode(name, context, mode);
  if (node === undefined)
    return { kind: 'retry', why: mode === 'secure' ? `${name} to answer` : `${name} to answer in maintenance mode` };

  try {
    return (await task(node)) ?? { kind: 'accepted' };
  } catch (reason) {
    // Retry on `bootstrap is not available yet`, on `time is not in sync yet`, and while another change is running.
    if (isTalosError(reason, 'not-available-yet', 'in-progress'))
      return { kind: 'retry', why: `${name}: ${reason.message}` };

    // The node was configured after this session opened, and now requires the cluster's certificates.
    if (mode === 'maintenance' && isTalosError(reason, 'permission-denied', 'certificate-required'))
      return { kind: 'retry', why: `${name} to be seen with its config` };

    throw reason;
  } finally {
    if (goesAway) context.reach.release(name);
  }
}

export function specOf({ cluster }: Pick<StepTools, 'cluster'>, name: string): NodeSpec {
  const spec = cluster.nodes.find((node) => node.name === name);
  if (spec) return spec;
  throw new IchorError('not-found', `the file has no node ${name}`);
}

export function renderedConfig({ rendered }: Pick<StepTools, 'rendered'>, name: string): WantedConfig {
  const wanted = rendered.get(name);
  if (wanted) return wanted;
  throw new IchorError('internal', `the config of ${name} was not rendered`);
}

/** Builds a step's `run` function from a task on its own node. */
export function onNode<S extends { readonly node: string }>(
  task: (step: S, context: StepContext, node: OpenNode) => Promise<ActionOutcome | void>,
  options?: ChangeOptions,
): (step: S, context: StepContext) => Promise<ActionOutcome> {
  return (step, context) => changeNode(step, context, (node) => task(step, context, node), options);
}

export function machinesOf({ machines }: Pick<StepTools, 'machines'>): NodeMachines {
  if (machines === undefined) throw new IchorError('internal', 'this run has no connection to Proxmox');
  return machines;
}
