/** The check of a bootstrap chain, with the real Helm and without a cluster. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Forecast } from '../../src/addons/chain/forecast.ts';
import { recipesOf } from '../../src/addons/recipes.ts';
import { addonSources } from '../../src/app/runs/addon-sources.ts';
import { checkChain } from '../../src/lifecycle/add-ons/check-chain.ts';
import { configuredDns } from '../../src/render/configured.ts';
import { CommandFolder, silentContext } from '../support/cli-in-process.ts';
import { loadSound, SOUND } from '../support/cluster-file.ts';
import { real } from '../support/real.ts';

const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: pools.net.example }
spec: { group: net.example, names: { kind: Pool }, versions: [{ name: v1, served: true }] }`;
const POOL = 'apiVersion: net.example/v1\nkind: Pool\nmetadata: { name: first }';
const ROLE = `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: installer, annotations: { helm.sh/hook: pre-install } }
rules: [{ apiGroups: [apiextensions.k8s.io], resources: ["*"], verbs: [create] }]`;

const CHARTS = {
  definition: { 'templates/crd.yaml': CRD },
  user: { 'templates/pool.yaml': POOL },
  whole: { 'crds/crd.yaml': CRD, 'templates/pool.yaml': POOL, 'templates/role.yaml': ROLE },
  templated: { 'templates/crd.yaml': CRD, 'templates/pool.yaml': POOL },
  operator: { 'templates/role.yaml': ROLE },
  asking: {
    'templates/check.yaml':
      '{{ if not (.Capabilities.APIVersions.Has "net.example/v1/Pool") }}{{ fail "no pools" }}{{ end }}',
  },
  strict: { 'values.schema.json': '{"type":"object","required":["zone"]}' },
};

const items = (names: readonly string[]) => names.map((name) => ({ name, chart: `./${name}` }));

for (const helm of ['helm-3', 'helm']) {
  const program = real(helm);
  test.skipIf(program === undefined).each<[string[], string[], string[]]>([
    [['definition'], ['user', 'asking'], []],
    [[], ['whole'], []],
    [[], ['user', 'definition'], ['bootstrap-needs-crds always']],
    [[], ['templated'], ['bootstrap-needs-crds always']],
    [[], ['operator', 'user', 'asking'], ['bootstrap-needs-crds maybe', 'bootstrap-not-rendered maybe']],
    [['user'], [], ['bootstrap-needs-crds maybe']],
    [
      [],
      ['asking', 'strict', 'absent'],
      ['bootstrap-fails always', 'bootstrap-fails always', 'bootstrap-fails always'],
    ],
  ])(`${helm}: the CRDs of %j and the releases %j give %j`, async (crds, releases, expected) => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());

    for (const [name, files] of Object.entries(CHARTS))
      for (const [path, text] of Object.entries({
        ...files,
        'Chart.yaml': `apiVersion: v2\nname: ${name}\nversion: 1.0.0`,
      })) {
        mkdirSync(dirname(folder.path(`${name}/${path}`)), { recursive: true });
        writeFileSync(folder.path(`${name}/${path}`), text);
      }

    const env = { HOME: folder.path(), PATH: `${dirname(program ?? '')}${delimiter}${process.env['PATH']}` };
    const cluster = await loadSound(
      `${SOUND}\nbootstrap: ${JSON.stringify({ crds: items(crds), releases: items(releases) })}\n`,
    );

    const findings = await checkChain(recipesOf(cluster), {
      sources: addonSources(silentContext(folder.path(), env).context, cluster),
      kubernetes: cluster.kubernetes,
      forecast: new Forecast([], configuredDns(cluster)),
      complete: async (recipe) => recipe,
      signal: new AbortController().signal,
    });

    expect(
      findings.map(({ rule, certain = 'maybe' }) => `${rule} ${certain}`),
      JSON.stringify(findings),
    ).toEqual(expected);
  });
}
