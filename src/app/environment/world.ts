/** Chooses between real machines and those of a running simulation. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import { realEnvironment, simulatedEnvironment, type Environment } from './environment.ts';
import { createFollowingClock } from '../../sim/clock/following-clock.ts';
import { createScaledClock } from '../../base/system.ts';
import type { Host } from './host.ts';
import { withNamedStore } from './shared-store.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { parseWorld } from '../../base/world.ts';

/** `worldFile` defaults to `$ICHOR_WORLD`. If neither is set, real machines are used. */
export function chooseEnvironment(host: Host, worldFile: string | undefined): Environment {
  // An empty value usually comes from an unset script variable. Do not fall back to real machines.
  if (worldFile === '')
    throw new IchorError('invalid-input', '--world is empty', {
      hint: 'Pass the world file of a running `ichor sim`, or omit --world for real machines.',
    });

  const named = worldFile ?? host.env['ICHOR_WORLD'];
  if (named === undefined || named === '') return withNamedStore(host, realEnvironment(host));

  const file = resolve(host.cwd, named);
  const world = parseWorld(readWorld(file, named), named);
  host.say(`Simulated machines (${named}, time ×${world.speed}): nothing on your network is touched.`);
  const clock =
    world.clock === undefined ? createScaledClock(world.speed) : createFollowingClock(world.clock, world.speed);

  return withNamedStore(host, simulatedEnvironment(file, clock));
}

function readWorld(file: string, named: string): string {
  try {
    return readTextFile(file, named);
  } catch (reason) {
    throw new IchorError('not-found', `the world file ${named} cannot be read: ${describeFileError(reason)}`, {
      hint: 'The world file exists only while `ichor sim` runs. For real machines, omit --world and unset $ICHOR_WORLD.',
      cause: reason,
    });
  }
}
