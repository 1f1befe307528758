import { generateIdentity } from '../../../src/secrets/age.ts';
import { expect } from 'vitest';
import type { Lab } from '../lab/lab.ts';

/** Starts on three healthy control planes that match the file, and ends so. `node` is one of them, chosen by the seed. */
export type Move = (lab: Lab, node: string) => Promise<unknown>;

/** Kills the command at this line, and types it again. */
export async function killAndRepeat(lab: Lab, command: string, line: RegExp): Promise<void> {
  const run = lab.start(command);
  expect(await run.says(line), `a line like ${String(line)} in:\n${run.said().slice(-2_000)}`).toBe(true);
  await run.stop('SIGKILL');
  await lab.ichor(command);
}

export function editNode(lab: Lab, node: string, keys: object): void {
  lab.edit((file) => Object.assign(file.nodes[node] ?? {}, keys));
}

export function patchNode(lab: Lab, node: string, patch: object): void {
  editNode(lab, node, { patches: [lab.file.nodes[node]?.['patches'] ?? [], patch].flat() });
}

/** Resolves with the backup's location. */
export async function backUp(lab: Lab): Promise<string> {
  if (lab.file['backup'] === undefined) {
    const { identity, recipient } = await generateIdentity();
    lab.writeFile('home/.config/sops/age/keys.txt', identity);
    lab.writeFile('.sops.yaml', `creation_rules: [{ age: ${recipient} }]\n`);
    lab.edit((file) => Object.assign(file, { backup: { recipients: [recipient] } }));
  }

  const { text } = await lab.ichor('backup --output json');
  return /"location": "(.+)"/.exec(text)?.[1] ?? '';
}
