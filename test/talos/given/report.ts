/** The report for an issue. It quotes no file and no config, and its only free text is that of failures and of the pod probe. */
import { readFileSync } from 'node:fs';
import { replaceQuotedSecrets } from '../../../src/base/secret-guesses.ts';
import { isContainer } from '../../../src/catalog/platforms.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { createRedactor, REDACTED, secretValuesOf } from '../../../src/secrets/redact.ts';
import { secretsByShape } from '../../../src/secrets/secret-shapes.ts';
import { writtenObjects } from '../../../src/secrets/written-values.ts';
import { at } from '../shared/fields.ts';
import type { BlankNode } from './guards.ts';
import { SCENARIOS } from './scenarios.ts';
import type { Progress, TestCluster } from './test-cluster.ts';
import { isShownWhole } from '../../../src/talos/settings/shown.ts';
import { LEGACY_KIND } from '../../../src/talos/settings/setting.ts';

export function renderReport({ file, nodes, progress, outside }: TestCluster): string {
  const results = SCENARIOS.map(({ name }) => {
    const {
      state = 'not run',
      seconds = '',
      about = outside.about,
      text = 'an earlier scenario has not passed',
    } = progress.results[name] ?? {};
    return [name, state, seconds, about === outside.about ? text : `${text} (in an earlier run: ${about})`];
  });
  const machines = nodes.map(({ name, role, talos, platform }) => [
    name,
    role,
    talos,
    platform,
    progress.hardware[name] ?? '',
  ]);

  return `${[
    '# Ichor on given machines',
    `${summaryOf(progress)}. ${outside.about}.`,
    table(['Scenario', 'Result', 'Seconds', 'Evidence or reason'], results),
    `These results do not include pod traffic. Ichor's last pod probe: ${progress.probe ?? 'none has run'}.`,
    `The cluster started with Kubernetes ${file.cluster.kubernetes} on these nodes:`,
    table(['Node', 'Role', 'Talos', 'Platform', 'Machine'], machines),
    `Settings of the file that were not tested: ${file.leftOut.join(', ') || 'none'}.`,
    ...progress.failures.map(
      ({ scenario, text }) => `## A failed attempt of ${scenario}\n\n${text.replaceAll(/^/gm, '    ')}`,
    ),
  ].join('\n\n')}\n`;
}

/** `5 passed, 2 skipped` */
export function summaryOf({ results }: Progress): string {
  const states = SCENARIOS.map(({ name }) => results[name]?.state ?? 'not run');
  return [...new Set(states)].map((state) => `${states.filter((other) => other === state).length} ${state}`).join(', ');
}

/** The maker and the model, without a serial number. */
export async function readHardware({ node, witness }: BlankNode): Promise<string> {
  if (isContainer(node)) return '';

  const [system] = await witness.resources(
    node.name,
    'hardware',
    'SystemInformations.hardware.talos.dev',
    'maintenance',
  );

  return ['manufacturer', 'productName']
    .map((key) => at(system?.spec, key))
    .filter(Boolean)
    .join(' ');
}

/** Ichor redacts its own output, but talosctl and kubectl do not. */
export function withoutSecrets(cluster: TestCluster, text: string): string {
  const inPatches = cluster.nodes
    .flatMap(({ patches }) => patches.flatMap((patch) => writtenObjects(patch.text)))
    .flatMap(({ values }) =>
      values.filter(({ path }) => !isShownWhole({ document: LEGACY_KIND, keys: path.map(String), origin: 'file' }, '')),
    );
  const bundle = parseBundle(readFileSync(cluster.path('secrets.yaml'), 'utf8'));
  const secrets = [...secretValuesOf(bundle), ...cluster.outside.secrets, ...inPatches.map((value) => value.text)];

  return redact(text, secrets).replaceAll(cluster.outside.folder, '.');
}

/** Removes these values, and whatever else looks like a secret. */
export function redact(text: string, secrets: readonly string[]): string {
  const redacted = replaceQuotedSecrets(createRedactor(secrets).redact(text), REDACTED);
  // The end of an unknown key is not known, so the text ends where one begins.
  const offsets = secretsByShape(redacted).map(({ offset }) => offset);
  return offsets.length === 0 ? redacted : redacted.slice(0, Math.min(...offsets)) + REDACTED;
}

function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
