import { schematicId } from '../../../talos/schematic/schematic.ts';
import type { IchorContext } from '../../context.ts';
import type { OutputFlags } from '../../flags.ts';
import { readInput } from '../../input.ts';
import { print, printJson, say } from '../../output.ts';
import { unredacted } from '../../unredacted-output.ts';

export async function runId(this: IchorContext, flags: OutputFlags, file: string): Promise<void> {
  const { id, idOlder, canonical } = schematicId(await readInput(this, file));
  if (flags.output === 'json')
    return printJson(unredacted(this), { id, ...(idOlder === undefined ? {} : { idOlder }), canonical });
  print(this, id);
  if (idOlder !== undefined) say(this, `On Image Factory 1.4.0 or older, its id is ${idOlder}.`);
}
