/**
 * Runs a gate's commands before and after a node's disruption. The gate is first recorded on the Node, so that any later run can run its `after`
 * command. A command may therefore run twice, and `after` may follow a failed `before`.
 */
import { IchorError } from '../../../base/errors.ts';
import { dueCommands, noteCommands } from '../../../kubernetes/gates/due-gates.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { skippedGates } from '../consent/consent.ts';
import type { GateCommands, StepTools } from './step-context.ts';

export interface GatedNode extends Pick<StepTools, 'gateCommands' | 'confirmed'> {
  readonly objects: ObjectServer;
  /** The node's name in the file. */
  readonly node: string;
  /** The node's name in Kubernetes. */
  readonly registeredAs: string;
  /** The gates that this run has begun, remembered in case the Node is replaced. */
  readonly begun?: Set<string>;
  readonly signal: AbortSignal;
  report(message: string): void;
}

/** Runs the `before` commands in file order. Throws if one fails, so that the node is not disrupted. */
export async function runBefore(gated: GatedNode): Promise<void> {
  const { gateCommands = [], objects, node, registeredAs, begun, signal } = gated;
  for (const gate of gateCommands) {
    if (gate.after !== undefined) {
      begun?.add(gate.name);
      const due = await dueCommands(objects, registeredAs, { signal });
      await noteCommands(objects, registeredAs, [...new Set([...due, gate.name])], { signal });
    }

    const why = await run(gate, 'before', gated);
    if (why !== undefined)
      throw new IchorError('failed', `${node} was not taken down: ${why}`, {
        hint: `Fix the command and run this again. \`--confirm skip:gate/${gate.name}\` ignores a failure of this gate.`,
      });
  }
}

/** Runs the due `after` commands in reverse order. If one fails, it stays due and the reason is returned. */
export async function runAfter(gated: GatedNode): Promise<string | undefined> {
  const { gateCommands = [], objects, node, registeredAs, begun, report, signal } = gated;
  const due = [...new Set([...(await dueCommands(objects, registeredAs, { signal })), ...(begun ?? [])])];

  for (let name = due.pop(); name !== undefined; name = due.pop()) {
    const gate = gateCommands.find((candidate) => candidate.name === name && candidate.after !== undefined);
    // The recorded name is untrusted, and is used only to select one of the file's commands.
    if (gate === undefined)
      report(
        `the file has no \`after\` command for the gate ${visibleText(name)} any more. Undo its \`before\` command for ${node} yourself`,
      );

    const why = gate && (await run(gate, 'after', gated));
    if (why !== undefined) return `${why} (\`--confirm skip:gate/${name}\` ignores a failure of this gate)`;

    await noteCommands(objects, registeredAs, due, { signal });
    begun?.delete(name);
  }

  return undefined;
}

/** A skipped gate still runs its command, but a failure does not block the run. */
async function run(
  gate: GateCommands,
  when: 'before' | 'after',
  { confirmed, node, report, signal }: GatedNode,
): Promise<string | undefined> {
  const command = gate[when];
  if (command === undefined) return undefined;

  const failure = await command(node, signal);
  signal.throwIfAborted();
  const why = failure === undefined ? undefined : `the \`${when}\` command of the gate ${gate.name} failed: ${failure}`;
  if (why !== undefined && !skippedGates(confirmed)(gate.name)) return why;

  report(why ?? `the gate ${gate.name} has run its \`${when}\` command for ${node}`);
  return undefined;
}
