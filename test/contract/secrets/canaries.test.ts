/**
 * A value of a machine config is secret unless its field is public. This test puts a distinct canary into each text field, takes a cluster
 * through its life, and searches everything that Ichor prints, writes or sends to Kubernetes.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { minorOf } from '../../../src/catalog/version.ts';
import { patchConfig } from '../../../src/talos/patch/patch.ts';
import { standInManifests } from '../../../src/sim/cluster/stand-ins.ts';
import { reasonForNoCanary } from '../../support/canaries/fields-without-canary.ts';
import { liesInField, textFields } from '../../support/canaries/text-fields.ts';
import {
  CANARY_PATTERN,
  makeCanary,
  plant,
  type Canary,
  type Origin,
  type Planting,
} from '../../support/canaries/planting.ts';
import { describeLeaks } from '../../support/canaries/search.ts';
import { NODE, watchedCluster, type Outage, type WatchedCluster } from '../../support/canaries/watched-cluster.ts';

interface Form {
  readonly name: string;
  readonly talos: string;
  /** The version to which the cluster is upgraded after it has got its first canaries. */
  readonly upgradesTo?: string;
  /** The templates that `ichor apply` takes to the node. Each has a disruptive counterpart, which gets there by hand. */
  readonly templates: readonly string[];
  readonly origins: readonly Origin[];
}

const ALL: readonly Origin[] = ['reference', 'clear', 'node'];
/** Other forms have all the fields of these, so the file's clear text is tried only there. */
const UNWRITTEN: readonly Origin[] = ['reference', 'node'];

const FORMS: readonly Form[] = [
  { name: 'the old form on 1.13', talos: 'v1.13.9', templates: ['old-form'], origins: ALL },
  { name: 'documents on 1.14', talos: 'v1.14.1', templates: ['documents', 'documents-1.14'], origins: ALL },
  { name: 'what is new in 1.15', talos: 'v1.15.0', templates: ['documents-1.15'], origins: ALL },
  { name: 'documents on 1.13', talos: 'v1.13.9', templates: ['documents'], origins: UNWRITTEN },
  {
    name: 'the old form on 1.14',
    talos: 'v1.13.9',
    upgradesTo: 'v1.14.1',
    templates: ['old-form'],
    origins: UNWRITTEN,
  },
];

const FLUX_MANIFEST = 'https://github.com/fluxcd/flux2/releases/download/v2.8.8/install.yaml';

/** Keys of the cluster file that take a reference. In this order, they get a variable, a file, a SOPS file and a program. */
const SECRET_KEYS = [
  'features.nut-client.password',
  'features.cloudflared.token',
  'gitops.flux.credentials.password',
  'features.tailscale.authKey',
  'features.cloudflared.environment.TUNNEL_NAME',
];

const WITH_FILE = [
  'status --evidence',
  'status -o json --out observation.json',
  'plan --verbose --prune',
  'plan -o json --out plan.json',
  'doctor --report report.json',
  'doctor -o json',
];

const WITHOUT_FILE = [
  'status --talosconfig talosconfig --evidence',
  'status --talosconfig talosconfig -o json',
  'doctor --talosconfig talosconfig --report report-without-file.json',
  'doctor --talosconfig talosconfig -o json',
];

const AFTER_RUN = [
  'status --evidence',
  'status -o json --out observation.json',
  'plan -o markdown',
  'doctor --report report.json',
  'doctor --talosconfig talosconfig --report report-without-file.json',
];

describe.each(FORMS)('$name', (form) => {
  test.each(form.origins)('no canary of the origin "%s" leaks', async (origin) => {
    const life = await beginLife(form.talos, origin);
    const { cluster } = life;

    cluster.beginStage('first values');
    const first = plant(form.templates, { origin });
    await life.put(first);
    await life.applyFile(first, '--verbose');

    if (form.upgradesTo !== undefined) {
      cluster.beginStage('upgrade');
      cluster.setTalos(form.upgradesTo);
      await life.apply('--verbose');
    }

    cluster.beginStage('edited values');
    const edited = plant(form.templates, { origin, isEdited: true });
    await life.put(edited);
    await life.inspect();
    await life.applyFile(edited, '-o json');
    await life.inspectBriefly();
    const report = await life.importAll();
    const firstPlan = await cluster.run('plan -f imported/cluster/cluster.yaml');
    expect(firstPlan.code, `${report}\n${firstPlan.output}`).toBe(0);

    cluster.beginStage('removed values');
    cluster.writeClusterFile({});
    await life.inspect();
    await life.apply('--prune');
    expect((await cluster.activeConfig()).match(CANARY_PATTERN)).toBeNull();

    await life.inspectBriefly();

    cluster.beginStage('disruptive values');
    const templates = form.templates.map((name) => `${name}-disruptive`);
    const disruptive = plant(templates, { origin, firstNumber: 300 });
    await life.put(disruptive);
    await life.sendFileByHand(disruptive);
    await life.put(plant(templates, { origin, firstNumber: 300, isEdited: true }));
    await life.inspect();
    await life.importAll();

    life.expectNoLeak();
  });
});

test('no secret of a feature or a GitOps tool leaks, whatever kind of reference holds it', async () => {
  const life = await beginLife('v1.14.1', 'reference');
  const { cluster } = life;
  cluster.write('flux.yaml', standInManifests(FLUX_MANIFEST, 'kube-system'));

  for (const isEdited of [false, true]) {
    cluster.beginStage(isEdited ? 'edited values' : 'first values');
    const canaries = SECRET_KEYS.map((path, number) => ({
      ...makeCanary('WORD', number, isEdited),
      document: 'file',
      path,
    }));
    const [nut, tunnel, git, authKey, site] = Object.values(await cluster.storeReferences(canaries));
    life.canaries.push(...canaries);

    cluster.writeClusterFile({
      features: {
        'nut-client': { ups: 'ups@10.5.0.5', username: 'monitor', password: nut },
        cloudflared: { token: tunnel, environment: { TUNNEL_NAME: site } },
        tailscale: { loginServer: 'https://headscale.invalid', authKey: { ...authKey, ephemeral: true } },
      },
      gitops: {
        flux: {
          repo: 'https://git.example/ops',
          credentials: { username: 'me', password: git },
          manifests: ['flux.yaml'],
        },
      },
    });
    if (isEdited) await life.inspect();
    await life.apply('--verbose');
  }

  await life.importAll();

  cluster.beginStage('removed values');
  cluster.writeClusterFile({});
  await life.inspect();
  await life.apply('--verbose');
  await life.inspectBriefly();

  life.expectNoLeak();
});

test.each(['1.13', '1.14', '1.15'] as const)(
  'each text field of Talos %s has a canary, or a reason for having none',
  (minor) => {
    // Talos 1.15 only adds fields, so its form leaves the others to that of 1.14.
    const minors = minor === '1.15' ? ['1.14', minor] : [minor];
    const templates = FORMS.filter(({ talos, upgradesTo = talos }) => minors.includes(minorOf(upgradesTo)))
      .flatMap((form) => form.templates)
      .flatMap((name) => [name, `${name}-disruptive`]);
    const { canaries } = plant(templates, { origin: 'clear' });

    const unplanted = textFields(minor).filter((field) => !canaries.some((canary) => liesInField(canary, field)));

    expect(unplanted.filter((field) => reasonForNoCanary(field) === undefined)).toEqual([]);
  },
);

/** Brings up a cluster without canaries, and returns what its operator can do next. */
async function beginLife(talos: string, origin: Origin) {
  const cluster = await watchedCluster(talos);
  const canaries: Canary[] = [];

  await applyWithConsents(cluster, '--verbose');
  await cluster.run('talosconfig --to talosconfig');
  const plainConfig = await cluster.activeConfig();

  const patchedConfig = (patches: readonly object[]): string =>
    patchConfig(
      plainConfig,
      patches.map((patch) => stringify(patch)),
      talos,
    ).text;

  async function expectOnNode(planting: Planting): Promise<void> {
    const config = await cluster.activeConfig();
    expect(planting.canaries.filter(({ text }) => !config.includes(text))).toEqual([]);
  }

  return {
    cluster,
    canaries,
    apply: (flags: string) => applyWithConsents(cluster, flags),

    expectNoLeak(): void {
      const leaks = describeLeaks(cluster.sightings, canaries, origin);

      expect(cluster.placesWithBundleSecrets).toEqual([]);
      if (leaks !== '') expect.fail(`Canaries leaked.\n${leaks}`);
    },

    /** Puts the canaries where their origin says: onto the node, behind references, or into the cluster file. */
    async put(planting: Planting): Promise<void> {
      const { patches } = planting;
      canaries.push(...planting.canaries);

      if (origin === 'node') {
        await cluster.applyByHand(patchedConfig(patches));
        await expectOnNode(planting);
      } else if (origin === 'clear') cluster.writeClusterFile({ patches });
      else cluster.writeClusterFile({ variables: await cluster.storeReferences(planting.canaries), patches });
    },

    async applyFile(planting: Planting, flags: string): Promise<void> {
      if (origin === 'node') return;

      await applyWithConsents(cluster, flags);
      await expectOnNode(planting);
    },

    /** Sends the file's config with talosctl, after Ichor has had its say on it. */
    async sendFileByHand(planting: Planting): Promise<void> {
      if (origin === 'node') return;

      await cluster.run('plan --verbose --prune');
      const patches = planting.patches.map((patch): object => JSON.parse(withValues(JSON.stringify(patch), planting)));
      await cluster.applyByHand(patchedConfig(patches));
      await expectOnNode(planting);
    },

    async inspect(): Promise<void> {
      const outages: readonly Outage[] = [{}, { isWithoutKubernetes: true }];
      const withoutReferences = outages.map((outage) => ({ ...outage, isWithoutReferences: true }));

      for (const outage of origin === 'reference' ? [...outages, ...withoutReferences] : outages)
        for (const command of WITH_FILE) await cluster.run(command, outage);

      await cluster.run('plan --offline --observation observation.json -o markdown');

      for (const outage of outages) for (const command of WITHOUT_FILE) await cluster.run(command, outage);
    },

    /** After a run, the file and the node agree, and only what the run left behind is of interest. */
    async inspectBriefly(): Promise<void> {
      for (const command of AFTER_RUN) await cluster.run(command);
    },

    /** Resolves with the report of the import from the cluster. */
    async importAll(): Promise<string> {
      rmSync(join(cluster.folder, 'imported'), { recursive: true, force: true });
      for (const source of ['cluster', 'talosctl'])
        mkdirSync(join(cluster.folder, 'imported', source), { recursive: true });
      cluster.write('rendered/controlplane.yaml', await cluster.activeConfig());

      const command = 'import cluster --talosconfig talosconfig --to imported/cluster/cluster.yaml';
      const { output } = await cluster.run(command);

      await cluster.run(
        'import talosctl rendered --offline --to imported/talosctl/cluster.yaml --secrets-to imported/talosctl/secrets.sops.yaml',
      );
      await cluster.run(`import live ${NODE} --dry-run`);

      return output;
    },
  };
}

function withValues(text: string, { canaries }: Planting): string {
  const values = new Map(canaries.map(({ variable, value }) => [variable, value]));

  return text.replaceAll(/\$\{(\w+)\}/g, (reference, variable: string) => values.get(variable) ?? reference);
}

/** Runs `ichor apply` with each consent that it asks for. Exit code 2 is fine: settings that were made by hand stay without `--prune`. */
async function applyWithConsents(cluster: WatchedCluster, flags: string): Promise<void> {
  const preview = await cluster.run(flags === '--prune' ? 'apply --dry-run --prune' : 'apply --dry-run');
  const consents = [...new Set(preview.output.match(/(?<=--confirm )[\w:,./-]*\w/g))];
  const command = ['apply --yes', flags, ...consents.map((consent) => `--confirm ${consent}`)].join(' ');

  const { code, output } = await cluster.run(command);

  if (code !== 0 && code !== 2) expect.fail(`\`ichor apply\` exited with ${code}:\n${output.slice(-3000)}`);
}
