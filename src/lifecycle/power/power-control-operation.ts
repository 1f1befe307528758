/** `ichor power on|off|cycle|boot`: power control through a BMC, a smart plug or the user. See `power-operation.ts` for actions through Talos. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { mediaImageOf } from '../../images/node-image.ts';
import type { BootChoice, BootSource } from '../../providers/power/port.ts';
import type { Finding } from '../../spec/finding.ts';
import { nodeIn, type NodeFacts, type NodeObservation } from '../../observe/facts/observation.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import { planNetworkWipe, planPowerCycle, planPowerOff, planPowerOn } from './plan-power-control.ts';
import type { Ending, Operation, Run } from '../core/runner/operation.ts';
import { draftOf, type Draft, type PlanInput } from '../core/step/draft.ts';
import { RUN_AGAIN } from './power-operation.ts';

type PowerFact = NodeFacts['power'] | undefined;

interface NodePowerOptions {
  readonly node: string;
  /** Skips the drain and does not wait for the node to be idle. */
  readonly force?: boolean;
}

export function powerOn({ node }: { readonly node: string }): Operation<PowerFact> {
  return {
    ...basePowerOperation('on', node, () => undefined),
    idle: `${node} is already powered on`,
    plan(input, power) {
      const draft = draftOf(withPower(input, node, power));
      planPowerOn(draft, node);
      return planOf(draft);
    },
    end: () => ({ exit: 0, message: `${node} is powered on`, next: 'ichor status --watch' }),
  };
}

/** `soft` presses the power button, which makes Talos shut down. */
export function powerOff({
  node,
  soft = false,
  force = false,
}: NodePowerOptions & { readonly soft?: boolean }): Operation<PowerFact> {
  return {
    ...basePowerOperation('off', node, (draft) => planPowerOff(draft, node, { soft, force })),
    idle: `${node} is already powered off`,
    end: () => ({ exit: 0, message: `${node} is powered off` }),
  };
}

export function powerCycle({ node, force = false }: NodePowerOptions): Operation<PowerFact> {
  return {
    ...basePowerOperation('cycle', node, (draft) => planPowerCycle(draft, node, { force })),
    stoppedHint: mayBeOffHint(node),
    end: (run) => endRestart(run, node, 'was power-cycled'),
  };
}

export interface BootWork extends NodePowerOptions {
  readonly from?: BootSource;
  /** The image to boot. For `cd` it defaults to the node's ISO at the Image Factory. */
  readonly url?: string;
  /** The boot wipes the system disk of a node that does not answer. */
  readonly wipe?: boolean;
}

export function powerBoot({ node, from = 'pxe', url, wipe = false, force = false }: BootWork): Operation<PowerFact> {
  const network = from === 'pxe' || from === 'http' ? from : undefined;
  if (wipe && network === undefined)
    throw new IchorError('invalid-input', `only a network boot can wipe the disk, not a boot from ${from}`, {
      hint: 'Use `--from pxe`.',
    });

  if (url !== undefined && ((from !== 'cd' && from !== 'http') || wipe || !/^https?:\/\/[^\s/@]+\/\S+$/.test(url)))
    throw new IchorError(
      'invalid-input',
      '--url takes an http or https URL without credentials, for `--from cd` or `--from http`',
    );

  const choiceOf = ({ input: { cluster } }: Draft): BootChoice => {
    const spec = cluster.nodes.find(({ name }) => name === node);
    return { source: from, url: url ?? (from === 'cd' && spec ? mediaImageOf(cluster, spec).urls.iso : undefined) };
  };
  const add = (draft: Draft): readonly Finding[] | void =>
    wipe ? planNetworkWipe(draft, node, network) : planPowerCycle(draft, node, { choice: choiceOf(draft), force });

  return {
    ...basePowerOperation('boot', node, add),
    idle: `${node} is in maintenance mode, so there is nothing to wipe`,
    stoppedHint: mayBeOffHint(node),
    end: (run) =>
      from === 'bios'
        ? { exit: 0, message: `${node} is booting into firmware setup` }
        : endRestart(run, node, wipe ? 'was network-booted to wipe its disk' : `was restarted to boot from ${from}`),
  };
}

function basePowerOperation(
  verb: string,
  node: string,
  add: (draft: Draft) => readonly Finding[] | void,
): Omit<Operation<PowerFact>, 'end'> {
  return {
    command: `ichor power ${verb}`,
    node,
    sends: 'none',
    withoutLease: 'runs',
    runsWithoutSecrets: true,
    stoppedHint: RUN_AGAIN,
    // The full observation reads power devices only for unreachable nodes.
    async read({ observer }, { observation }, signal) {
      const known = nodeIn(observation, node)?.facts.power;
      if (known?.kind === 'read') return known;
      return nodeIn(await observer.observe({ nodes: [node], facts: ['power'], kubernetes: false }, signal), node)?.facts
        .power;
    },
    plan: (input, power) => planOnNode(withPower(input, node, power), node, add),
  };
}

function withPower(input: PlanInput, node: string, power: PowerFact): PlanInput {
  if (power?.kind === 'unread')
    throw new IchorError('failed', `the power state of ${node} cannot be read: ${power.why}`);
  const add = (seen: NodeObservation): NodeObservation =>
    seen.node === node && power ? { ...seen, facts: { ...seen.facts, power } } : seen;
  return { ...input, observation: { ...input.observation, nodes: input.observation.nodes.map(add) } };
}

function mayBeOffHint(node: string): string {
  return `The machine may be off: \`ichor power status ${shellWord(node)}\` shows it. The same command would restart it again.`;
}

async function endRestart(
  { parts: { observer }, signal }: Run<PowerFact>,
  node: string,
  what: string,
): Promise<Ending> {
  const seen = nodeIn(await observer.observe({ nodes: [node], facts: [], kubernetes: false }, signal), node);
  if (seen?.reached.kind !== 'maintenance') return { exit: 0, message: `${node} ${what}, and Talos answers` };
  return { exit: 0, message: `${node} ${what}, and is in maintenance mode`, next: 'ichor apply' };
}
