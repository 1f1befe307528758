/** Loads every command, for the reference and its tests. */
import type { Command } from '@stricli/core';
import { COMMANDS, type Target } from '../../src/cli/command-loaders.ts';
import { HELP_GROUPS } from '../../src/cli/commands.ts';
import type { IchorContext } from '../../src/cli/context.ts';

export interface NamedTarget<T extends Target = Target> {
  /** `image bundle create` */
  readonly name: string;
  readonly group: string;
  readonly target: T;
}

/** Commands and the nouns above them, in the order of `ichor help all`. */
export async function loadTargets(): Promise<readonly NamedTarget[]> {
  const found: NamedTarget[] = [];
  for (const [group, { common, rare }] of Object.entries(HELP_GROUPS))
    for (const name of [...common, ...rare])
      found.push(...withChildren({ name, group, target: await COMMANDS[name]() }));
  return found;
}

export function isCommand(named: NamedTarget): named is NamedTarget<Command<IchorContext>> {
  return 'parameters' in named.target;
}

function withChildren(named: NamedTarget): readonly NamedTarget[] {
  const { name, group, target } = named;
  const entries = 'getAllEntries' in target ? target.getAllEntries().filter(({ hidden }) => !hidden) : [];

  return [
    named,
    ...entries.flatMap((entry) =>
      withChildren({ name: `${name} ${entry.name['convert-camel-to-kebab']}`, group, target: entry.target }),
    ),
  ];
}
