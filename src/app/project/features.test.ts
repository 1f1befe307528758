import { expect, test } from 'vitest';
import { SOUND, loadSound } from '../../../test/support/cluster-file.ts';
import type { IchorContext } from '../../cli/context.ts';
import { openFeatures } from './features.ts';
import { createRedactor } from '../../secrets/redact.ts';

const MINTED =
  'features: { tailscale: { authKey: { env: MINTED, ephemeral: true }, loginServer: "https://headscale.example" } }\n';

function contextWith(env: Readonly<Record<string, string>>): IchorContext {
  const stream = { write: () => undefined };
  return {
    redactor: createRedactor(),
    say: () => undefined,
    process: { stdout: stream, stderr: stream },
    env,
    cwd: '/nowhere',
    homeDir: '/nowhere',
    random: { bytes: (count) => new Uint8Array(count) },
    signal: new AbortController().signal,
    readStdin: () => Promise.resolve(''),
    runProgram: () => Promise.resolve(0),
  };
}

test('only commands that send or write a config fetch a short-lived secret', async () => {
  const cluster = await loadSound(SOUND + MINTED);
  const value = '0123456789abcdef-minted';

  const looking = await openFeatures(contextWith({}), cluster, { fetchesEphemeral: false });
  const sending = await openFeatures(contextWith({ MINTED: value }), cluster, { fetchesEphemeral: true });

  expect(looking.ephemeral).toEqual([expect.stringMatching(/./)]);
  expect(sending).toMatchObject({ features: [{ options: { authKey: value } }], ephemeral: [value] });
  await expect(openFeatures(contextWith({}), cluster, { fetchesEphemeral: true })).rejects.toThrow(
    /env: MINTED .*is not set/,
  );
});
