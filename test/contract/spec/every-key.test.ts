/**
 * No edit is ignored. The schema is walked: each of its objects refuses an unknown key, and each key changes what Ichor sends, or is a finding.
 * A new key is tried with the values `one` and `two`; where these do not fit, it needs a line in `test/support/key-samples.ts`.
 */
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { podImages } from '../../../src/addons/pod-images.ts';
import { recipesOf, recipeText } from '../../../src/addons/recipes.ts';
import { verifyCluster } from '../../../src/app/project/verify.ts';
import { systemRandom } from '../../../src/base/system.ts';
import { FEATURES } from '../../../src/catalog/features/features.ts';
import { mediaImageOf, wantedImages } from '../../../src/images/node-image.ts';
import { diffConfigs } from '../../../src/observe/machine-config/diff.ts';
import { renderAll } from '../../../src/observe/machine-config/render-nodes.ts';
import { vmOptions } from '../../../src/providers/proxmox/vm-options.ts';
import { sampleBundle } from '../../../src/secrets/sample-bundle.ts';
import { gitOpsOf } from '../../../src/spec/gitops.ts';
import { hasErrors, loadCluster } from '../../../src/spec/load.ts';
import type { Cluster } from '../../../src/spec/model.ts';
import { manifestsOf, sampleOf, withSecrets } from '../../../src/spec/node-features.ts';
import { machineShape } from '../../../src/spec/schema/node.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import {
  factsOf,
  featureOf,
  fileWith,
  KEYS,
  merged,
  named,
  optionsOf,
  PLACES,
  samplesOf,
} from '../../support/key-files.ts';
import { SAMPLE_FILES } from '../../support/key-samples.ts';
import type { Place } from '../../support/schema-walk.ts';
import { effectOf } from '../../../src/talos/settings/table.ts';

const bundle = await sampleBundle('v1.13.9', systemRandom);

/** Keys without an effect, and the finding that says so. */
const SAID: readonly (readonly [RegExp, string])[] = [
  [/^ichor$/, 'invalid-value'],
  [/\.after$|ipmi\.fingerprint$|local-path\.namespace$/, 'no-effect'],
];

/** Keys that are sent nowhere: they tell a run where to look, whom to trust or when to act. Their tests are those of the readers. */
const READ_BY_RUNS: readonly (readonly [RegExp, (cluster: Cluster) => unknown])[] = [
  [/^secrets$/, ({ secrets }) => secrets],
  [/^endpoint\.outside$/, ({ endpoint }) => endpoint.outside],
  [/^limits\./, ({ limits }) => limits],
  [/^accept\./, ({ accept }) => accept],
  [/^gates\./, ({ gates }) => gates],
  [/^backup\./, ({ backup }) => backup],
  [/^keep\.secrets/, ({ keep }) => keep],
  [/tailscale\.(expires|oauth)$/, ({ features }) => features.map(({ options }) => options)],
  [/\.power\./, ({ nodes }) => nodes.map(({ power }) => ({ ...power, written: undefined }))],
  [/\.dnsName$/, ({ nodes }) => nodes.map(({ dnsName }) => dnsName)],
  [/\.notes\./, ({ nodes }) => nodes.map(({ notes }) => notes)],
  [/^literal/, ({ literal }) => literal],
  [/^chartLogins\./, ({ chartLogins }) => chartLogins],
  [/^podImages\./, podImages],
  [/\.checkout$|argocd.*(knownHosts|release)$/, gitOpsOf],
  [/^nodes\.\*\.(uuid|serial|proxmox\.vmid)$/, ({ nodes }) => nodes.map(({ identity }) => identity)],
  [/\.address\.(reserved|unmanaged)$/, ({ nodes }) => nodes.map(({ address }) => address)],
  [/\.boot\.(primary|backup|persistent|server)$/, ({ nodes }) => nodes.map(({ boot }) => boot)],
  [
    /\.proxmox\.(url|token|tokenId|fingerprint|ca|node(\.0)?|isoStorage|hostReserve)$/,
    ({ nodes }) => nodes.map(({ proxmox }) => proxmox),
  ],
];

function featuresOf(cluster: Cluster) {
  return withSecrets(
    cluster,
    (secret) => `${sampleOf(secret)}${'name' in secret.reference ? secret.reference.name : ''}`,
  );
}

/** What is sent to machines, factories, Proxmox VE and Kubernetes. */
function sent(cluster: Cluster): string {
  const features = featuresOf(cluster);
  return JSON.stringify([
    [...renderAll(cluster, { bundle, features }).values()].map(({ config, released }) => [config, released]),
    [...wantedImages(cluster).values()],
    cluster.nodes.map((node) => mediaImageOf(cluster, node).urls),
    cluster.nodes.map(
      (node) =>
        node.proxmox && vmOptions({ cluster, node, vm: node.proxmox, iso: 'a', uuid: 'b', hasGuestAgent: false }),
    ),
    recipesOf(cluster).map(recipeText),
    manifestsOf(cluster),
  ]);
}

function loadText(text: string) {
  return loadCluster({
    path: 'cluster.yaml',
    readFile: (path) => (path === 'cluster.yaml' ? text : SAMPLE_FILES[path]),
  });
}

async function outcome(text: string) {
  const { cluster, findings } = await loadText(text);
  const more =
    cluster === undefined || hasErrors(findings) ? [] : await verifyCluster(silentContext('/').context, cluster);
  return { cluster, findings: [...findings, ...more] };
}

async function expectEffect(place: Place, more?: string, rule?: string): Promise<void> {
  const name = place.path.join('.');
  const outcomes = await Promise.all(samplesOf(place).map((value) => outcome(fileWith(place.path, value, more))));
  const findings = outcomes.flatMap((one) => one.findings);
  const said = rule ?? SAID.find(([pattern]) => pattern.test(name))?.[1];
  if (said !== undefined) return expect(findings.map((finding) => finding.rule)).toContain(said);

  const read = READ_BY_RUNS.find(([pattern]) => pattern.test(name))?.[1] ?? sent;

  const errors = findings.filter(({ severity }) => severity === 'error');
  expect(errors, errors[0]?.message).toEqual([]);
  const [first, second] = outcomes.map(({ cluster }) => cluster && stringify(read(cluster)));
  expect(first === second, 'both values come to the same').toBe(false);
}

describe('an unknown key is an error', () => {
  // Patches are judged by Talos' rules; the others are words of a chart, an overlay or Proxmox VE, which Ichor does not know.
  const OPEN = /(patches\.0|values(\.0)?|overlay\.options|meta\.0\.value|proxmox\.(disks|hostpci)\.0)$/;

  it.each(named(PLACES.filter(({ kind, path }) => kind !== 'value' && !OPEN.test(path.join('.')))))(
    'in `%s`',
    async (_, place) => {
      const [sample] = place.kind === 'object' ? [] : samplesOf(place);
      const { findings } = await outcome(fileWith(place.path, merged(sample, { misspelt: 'x' })));

      const errors = findings.filter(({ severity }) => severity === 'error');
      expect(errors.map(({ message }) => message).join('\n')).toContain('misspelt');
    },
  );
});

describe('another value changes what is sent, or is a finding', () => {
  it.each(KEYS)('%s', (_, place) => expectEffect(place));

  it.each(named(FEATURES.flatMap(optionsOf)))('%s', (_, place) => expectEffect(place, featureOf(place)));

  const IN_CONFIGS =
    /^(network\.(?!cni\.)|scheduling|nodes\.\*\.(install|volumes|links|labels|annotations|taints|certSANs|\w+servers|gateway|link|hostname)\b)/;
  describe.each(['v1.11.6', 'v1.14.1'])('on Talos %s, whose configs have another form', (talos) => {
    it.each(KEYS.filter(([name]) => IN_CONFIGS.test(name)))('%s', (_, place) => expectEffect(place, `talos: ${talos}`));
  });

  describe.each([
    ['address: dhcp', /\.gateway$/],
    ['address: { unmanaged: 10.0.4.111 }', /\.(gateway|link|links\..*)$/],
    ['volumes: { data: { kind: existing, disk: null, minSize: null } }', /\.volumes\.\*\.(?!kind|disk\.match|disk$)/],
  ])('a key that `%s` leaves without an effect', (keys, pattern) => {
    it.each(KEYS.filter(([name]) => name.startsWith('nodes.') && pattern.test(name)))('%s', (_, place) =>
      expectEffect(place, `nodes: { w-1: { ${keys} } }`, 'no-effect'),
    );
  });

  it.each(['argocd', 'flux'])('the path of %s without a repository', (tool) =>
    expectEffect({ path: ['gitops', tool, 'path'], kind: 'value' }, `gitops: { ${tool}: { repo: null } }`, 'no-effect'),
  );
});

describe('the reference', () => {
  const places = [...KEYS, ...named(FEATURES.flatMap(optionsOf))];
  /** The effects that a documented change can have; it has the first. Others are not about the machine config. */
  const EFFECTS: Readonly<Record<string, readonly string[]>> = {
    none: [],
    live: ['live'],
    restart: ['restart', 'live'],
    network: ['network', 'restart', 'live'],
    upgrade: ['image', 'installer', 'reboot', 'restart', 'live'],
    kubernetes: ['kubernetes'],
    manifests: ['kubernetes'],
    volume: ['volumes'],
  };

  function effectsOf(clusters: readonly Cluster[]): readonly string[] {
    const [before, after] = clusters.map((cluster) => ({
      configs: renderAll(cluster, { bundle, features: featuresOf(cluster) }),
      images: JSON.stringify([...wantedImages(cluster).values()].map(({ installer }) => installer)),
    }));
    const kinds = [...(before?.configs ?? [])].flatMap(([node, { config }]) =>
      diffConfigs(config, after?.configs.get(node)?.config ?? '').map((one) => effectOf(one, 'v1.13.9').kind),
    );

    return [...new Set([...(before?.images === after?.images ? [] : ['image']), ...kinds])];
  }

  it('names the effect that the planner gives a change of each key', async () => {
    const wrong = [];
    for (const [name, place] of places) {
      const { change = 'varies' } = factsOf(name) ?? {};
      const allowed = EFFECTS[change];

      // A VM and a volume that exists have planners of their own.
      if (allowed === undefined || (change !== 'none' && /proxmox\.|\.(minSize|grow)$/.test(name))) continue;

      const files = samplesOf(place).map((value) => fileWith(place.path, value, featureOf(place)));
      const clusters = await Promise.all(files.map(async (text) => (await loadText(text)).cluster));
      if (!clusters.every((cluster) => cluster !== undefined)) continue;

      const effects = effectsOf(clusters);
      const isRight =
        effects.every((one) => allowed.includes(one)) && allowed.slice(0, 1).every((one) => effects.includes(one));
      if (!isRight) wrong.push(`${name}: documented as ${change}, but has the effects [${effects.join(', ')}]`);
    }

    expect(wrong).toEqual([]);
  });

  it('names defaults that change nothing when they are written', async () => {
    const wrong = [];
    for (const [name, place] of places) {
      const [, byDefault] = /^`([^`]*)`$/.exec(factsOf(name)?.byDefault ?? '') ?? [];
      // Passed on as written, and mean the same to their reader.
      const isPassedOn = byDefault === 'false' || /\.(filesystem|backup|isoStorage)$/.test(name);
      if (byDefault === undefined || name.endsWith('.0') || isPassedOn) continue;

      const files = [parse(byDefault), null].map((value) => fileWith(place.path, value, featureOf(place)));
      const read = READ_BY_RUNS.find(([pattern]) => pattern.test(name))?.[1] ?? sent;
      const clusters = await Promise.all(files.map(async (text) => (await loadText(text)).cluster));
      const [written, absent] = clusters.map((cluster) => cluster && stringify(read(cluster)));
      if (written !== absent) wrong.push(name);
    }

    expect(wrong).toEqual([]);
  });
});

it.each(Object.keys(machineShape))('`%s` of the cluster and of a class reaches the node', async (key) => {
  const [, place] = KEYS.find(([name]) => `${name}.`.startsWith(`nodes.*.${key}.`)) ?? [];
  const file = parse(fileWith(place?.path ?? [], place && samplesOf(place)[1]));
  const { [key]: value, ...bare } = file.nodes['w-1'];
  const workerOf = async (edit: object, own: object) => {
    const { cluster } = await outcome(
      stringify({ ...file, ...edit, nodes: { 'cp-1': { ...file.nodes['cp-1'], [key]: null }, 'w-1': own } }),
    );
    const worker = cluster?.nodes[1];

    return (
      worker && {
        ...worker,
        classes: [],
        origin: {},
        patches: worker.patches.map(({ text }) => text.replaceAll(/\s+/g, ' ')),
      }
    );
  };
  const own = await workerOf({}, file.nodes['w-1']);

  expect(own).toBeDefined();
  expect(await workerOf({ [key]: value }, bare)).toEqual(own);
  expect(await workerOf({ classes: { a: { [key]: value } } }, { ...bare, class: 'a' })).toEqual(own);
});
