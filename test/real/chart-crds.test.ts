/** The real Helm decides which CRDs a chart brings. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { previewChart } from '../../src/addons/helm/commands.ts';
import { addonSources } from '../../src/app/runs/addon-sources.ts';
import { CommandFolder, silentContext } from '../support/cli-in-process.ts';
import { loadSound, SOUND } from '../support/cluster-file.ts';
import { EMPTY_KUBERNETES } from '../support/empty-kubernetes.ts';
import { real } from '../support/real.ts';

function crd(name: string): string {
  return `apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata:\n  name: ${name}\n`;
}

const CHART = {
  'Chart.yaml':
    'apiVersion: v2\nname: gpu\nversion: 1.0.0\ndependencies: [{ name: sub, version: 1.0.0, condition: sub.enabled }]',
  'crds/own.yaml': `---\n# Source: gpu/templates/own.yaml\n${crd('own')}`,
  'templates/crd.yaml': crd('templated'),
  'templates/random.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x{{ randNumeric 9 }}',
  'charts/sub/Chart.yaml': 'apiVersion: v2\nname: sub\nversion: 1.0.0',
  'charts/sub/crds/sub.yaml': crd('sub'),
};

for (const name of ['helm-3', 'helm']) {
  const program = real(name);
  test.skipIf(program === undefined).each([
    [true, ['own', 'sub']],
    [false, ['own']],
  ])(
    `${name}: a chart with \`sub.enabled: %s\` has the CRDs %j, whatever their comments say`,
    async (enabled, names) => {
      const folder = new CommandFolder();
      onTestFinished(() => folder.remove());

      for (const [path, text] of Object.entries(CHART)) {
        mkdirSync(dirname(folder.path(`gpu/${path}`)), { recursive: true });
        writeFileSync(folder.path(`gpu/${path}`), text);
      }

      const env = { HOME: folder.path(), PATH: `${dirname(program ?? '')}${delimiter}${process.env['PATH']}` };
      const { helm } = addonSources(silentContext(folder.path(), env).context, await loadSound(SOUND));
      const chart = {
        kind: 'chart',
        chart: './gpu',
        release: 'gpu',
        namespace: 'default',
        version: undefined,
      } as const;
      const session = { ...EMPTY_KUBERNETES, version: async () => 'v1.36.0' };

      const { crds, objects } = await previewChart(
        helm,
        { ...chart, values: { sub: { enabled } } },
        session,
        new AbortController().signal,
      );

      expect(crds.map(({ metadata }) => metadata.name)).toEqual(names);
      expect(objects.map(({ kind }) => kind)).toEqual(['ConfigMap', 'CustomResourceDefinition']);
    },
  );
}
