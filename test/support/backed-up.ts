/** A small simulated cluster that commands run on in this process, and an age key for its backups. */
import { join } from 'node:path';
import { generateIdentity } from '../../src/secrets/age.ts';
import { Lab } from '../talos/lab/lab.ts';
import { openSimulatedBackend } from '../talos/lab/simulated-backend.ts';
import { runInProcess } from './cli-in-process.ts';

export async function openBackedUp() {
  const backend = await openSimulatedBackend({ controlPlanes: 1, workers: 0, talos: '1.13.9', kubernetes: '1.34.3' });
  const lab = new Lab(backend, () => {});
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('home/.config/sops/age/keys.txt', identity);
  await lab.ichor('apply --yes');
  const path = (...parts: string[]): string => join(backend.folder, ...parts);

  return {
    lab,
    identity,
    recipient,
    path,
    /** A command that needs no machine. */
    offline: (words: string, env: Record<string, string> = {}, folder = path()) =>
      runInProcess(words.split(' '), folder, { SOPS_AGE_KEY: identity, ...env }),
    /** Resolves with the location. */
    async backup(flags = '--to backups'): Promise<string> {
      const { text } = await lab.ichor(`backup ${flags}`.trim());
      return /^Saved (\S+)/m.exec(text)?.[1] ?? text;
    },
  };
}

export type BackedUp = Awaited<ReturnType<typeof openBackedUp>>;
