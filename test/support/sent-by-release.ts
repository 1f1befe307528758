/** What a release sends to the machines of an example: each node's config, and each chart with its values. `npm run gen:sent` records it. */
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { changesCluster } from '../../src/addons/helm/port.ts';
import { simulatedAddons } from '../../src/app/runs/addon-sources.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from './example-world.ts';

export const SENT_FOLDER = 'test/fixtures/sent';

/** `files` is the example's folder. `charts` tells what the world's runs have given to Helm. */
export async function recordingWorld(
  files: ReadonlyMap<string, string>,
  options: WorldOptions = {},
): Promise<{ world: OperatorWorld; charts: () => string }> {
  const calls: unknown[] = [];
  const world = await operatorWorld(
    { text: files.get('cluster.yaml') ?? '', files: Object.fromEntries(files) },
    {
      ...options,
      bundle: parse(readFileSync('test/fixtures/secrets/a-contract-1.11.yaml', 'utf8')),
      addonSources: {
        helm(command, session, signal) {
          if (changesCluster(command)) calls.push({ args: command.args.join(' '), values: command.source?.values });
          return simulatedAddons.helm(command, session, signal);
        },
        readRepository: async ({ checkout }) => (checkout === undefined ? undefined : files),
        readFile: async (place, signal) => files.get(place) ?? simulatedAddons.readFile(place, signal),
      },
    },
  );

  return { world, charts: () => stringify(calls, { sortMapEntries: true }) };
}
