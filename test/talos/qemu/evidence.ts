/** What a failed job publishes. Files are chosen by name, since their folders also have keys. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { createRedactor, secretValuesOf } from '../../../src/secrets/redact.ts';
import { decryptSops } from '../../../src/secrets/sops/file.ts';
import { redact } from '../given/report.ts';

export interface Folders {
  /** It has the cluster file and its secrets. */
  readonly project: string;
  /** talosctl's state, with a log of each machine's console. */
  readonly machines: string;
  readonly to: string;
}

/** `known` are the secrets outside the bundle, among them the age key of an encrypted bundle. */
export async function keepEvidence({ project, machines, to }: Folders, known: readonly string[]): Promise<void> {
  const secrets = [...known, ...(await bundleSecrets(project, known))];
  const logs = existsSync(machines) ? readdirSync(machines).filter((name) => name.endsWith('.log')) : [];
  const paths = [
    ...logs.map((name) => join(machines, name)),
    ...['transcript.log', 'report.md', 'doctor.txt', 'doctor.json'].map((name) => join(project, name)),
  ];

  mkdirSync(to, { recursive: true });

  for (const path of paths.filter((candidate) => existsSync(candidate))) {
    const text = readFileSync(path, 'utf8');

    // Ichor has redacted its report, and a guess at further secrets could break the JSON.
    writeFileSync(
      join(to, basename(path)),
      path.endsWith('.json') ? createRedactor(secrets).redact(text) : redact(text, secrets),
    );
  }
}

async function bundleSecrets(project: string, known: readonly string[]): Promise<readonly string[]> {
  const keys = known.filter((secret) => secret.startsWith('AGE-SECRET-KEY-'));
  const encrypted = readTextFileIfThere(join(project, 'secrets.sops.yaml'));
  const text =
    encrypted === undefined
      ? readTextFileIfThere(join(project, 'secrets.yaml'))
      : await decryptSops(encrypted, 'the bundle', { keys, looked: [] });

  return text === undefined ? [] : secretValuesOf(parseBundle(text));
}
