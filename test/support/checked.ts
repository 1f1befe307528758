/** Runs `ichor check` on small variations of a sound cluster file with one control plane and one worker. */
import { writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import type { Finding } from '../../src/spec/finding.ts';
import { isRecord } from '../../src/talos/effective/accessors.ts';
import { CommandFolder } from './cli-in-process.ts';

const SOUND = parse(`ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.34.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S2 } } }
`);

/**
 * The content of a YAML flow map that is merged into the sound file; `null` removes a key. Some keys are special: `cp` and `w` are the two
 * nodes, and `files` has the texts of other files. `tail` is appended to the cluster file as text.
 */
export type Variation = string;

export function variedFile(...variations: readonly Variation[]): string {
  return filesOf(variations)['cluster.yaml'] ?? '';
}

export async function checked(...variations: readonly Variation[]): Promise<readonly Finding[]> {
  const folder = new CommandFolder();
  try {
    for (const [name, text] of Object.entries(filesOf(variations))) writeFileSync(folder.path(name), text);
    const { stdout, stderr } = await folder.run(['check', '--output', 'json']);
    const { findings }: { readonly findings?: readonly Finding[] } = JSON.parse(stdout || '{}');
    if (findings === undefined) throw new Error(stdout + stderr);
    return findings;
  } finally {
    folder.remove();
  }
}

/** The distinct errors and warnings, as `SEVERITY RULE`. */
export async function verdict(...variations: readonly Variation[]): Promise<readonly string[]> {
  const findings = (await checked(...variations)).filter(
    // New defects of the releases in these files become known over time.
    ({ severity, rule }) => severity !== 'notice' && rule !== 'talos-known-bad',
  );
  return [...new Set(findings.map(({ severity, rule }) => `${severity} ${rule}`))].toSorted();
}

/** A Talos document for a list of patches. */
export function document(kind: string, fields: string): string {
  return `{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }`;
}

function filesOf(variations: readonly Variation[]): Readonly<Record<string, string>> {
  let cluster = SOUND;
  let end = '';
  let others = {};

  for (const variation of variations) {
    const { cp, w, files, tail = end, ...top } = parse(`{ ${variation} }`);
    cluster = merged(merged(cluster, top), { nodes: { cp, w } });
    end = tail;
    others = Object.fromEntries(Object.entries({ ...others, ...files }).filter(([, text]) => text !== null));
  }

  return { 'cluster.yaml': stringify(cluster) + end, ...others };
}

function merged(base: unknown, change: unknown): unknown {
  if (change === undefined) return base;
  if (!isRecord(base) || !isRecord(change)) return change;
  const keys = Object.keys({ ...base, ...change }).filter((key) => change[key] !== null);
  return Object.fromEntries(keys.map((key) => [key, merged(base[key], change[key])]));
}
