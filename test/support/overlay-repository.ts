/** Generates a Flux repository whose releases differ in quotes, variables, overlays, components, patches and annotations. */
import { stringify } from 'yaml';
import { seededHex } from '../../src/sim/seeded.ts';

export const VARIABLES: Readonly<Record<string, string>> = {
  ID: '1',
  ON: 'true',
  YES: 'yes',
  MODE: '0640',
  RATIO: '1.10',
  BIG: '1_000',
  HOST: 'home.example',
  NOTHING: '',
  LIST: '[1, b]',
  QUOTED: '"7"',
  DAY: '2026-01-31',
  TAG: '2.0.0',
};

export const NO_SUBSTITUTION = 'kustomize.toolkit.fluxcd.io/substitute';

const WORDS = ['ID', 'ON', 'YES', 'MODE', 'RATIO', 'BIG', 'HOST', 'NOTHING', 'DAY'];
/** Written as they are. */
const LITERALS = [
  '7',
  '"7"',
  'true',
  'yes',
  '"yes"',
  'off',
  'n',
  '0640',
  '0x1F',
  '1_000',
  '1.10',
  '1e3',
  'null',
  '~',
  '',
  '""',
  '2026-01-31',
  'word',
  "'{{ .Release.Name }}'",
  '10.0.0.1',
  '12:30',
  '$1',
  'a$$b',
];
/** `V` stands for a variable's name. */
const TEXTS = [
  '${V}',
  '${V}',
  '${V}',
  '${V}${V}',
  'a-${V}',
  '${UNSET:=${V}}',
  '${V:=5}',
  '${UNSET:-off}',
  '$${V}',
  '$$${V}',
  '${V^^}',
  '${V/e/3}',
  'key: ${V}',
  '*${V}',
  "it's ${V}",
  ' ${V}',
  'a #${V}',
  '${LIST}',
  '${QUOTED}',
  'Zoë ${V}',
  'echo ${V}\nexit $$?\n',
  'tab\t${V}',
  `${'long '.repeat(15)}x\${V} ${'line '.repeat(15)}end`,
];

class Dice {
  readonly #seed: string;
  #count = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  below(limit: number): number {
    this.#count += 1;
    return Number.parseInt(seededHex(this.#seed, String(this.#count), 4), 16) % limit;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  /** Each item with the chance of one in `odds`. */
  some<T>(items: readonly T[], odds = 2): T[] {
    return items.filter(() => this.below(odds) === 0);
  }

  maybe(fields: object, odds = 3): object {
    return this.below(odds) === 0 ? fields : {};
  }
}

function scalar(dice: Dice, texts: readonly string[]): string {
  if (dice.below(3) === 0) return dice.pick(LITERALS);
  const text = dice.pick(texts).replaceAll('V', () => dice.pick(WORDS));
  const forms = [JSON.stringify(text), ...(/[\n\t]/.test(text) ? [] : [`'${text.replaceAll("'", "''")}'`])];
  return dice.pick(/^[$a-z][^#\n\t]*$/i.test(text) && !text.includes(': ') ? [...forms, text] : forms);
}

/** Lines of YAML. A key has the same type everywhere, since Kustomize refuses a patch that changes it. */
function values(dice: Dice, isPatch: boolean, texts = TEXTS, depth = 0): string[] {
  const lines = [
    `z${depth}: ${scalar(dice, texts)}`,
    ...dice.some(['a', 'b', 'c']).map((key) => `${key}: ${scalar(dice, texts)}`),
  ];
  if (dice.below(3) === 0)
    lines.push('list:', `  - ${scalar(dice, texts)}`, '  - name: one', `    a: ${scalar(dice, texts)}`);

  for (const key of depth < 2 ? dice.some(['inner', 'other']) : []) {
    const directive = isPatch ? dice.pick(['', '', '', 'replace', 'delete']) : '';
    const inner = directive === 'delete' ? [] : values(dice, isPatch && directive === '', texts, depth + 1);
    lines.push(`${key}:`, ...indented([...(directive === '' ? [] : [`$patch: ${directive}`]), ...inner]));
  }

  return lines;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

function release(metadata: object, spec: readonly string[]): string {
  const head = stringify({ apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', metadata });
  return `${head}spec:\n${indented(spec).join('\n')}\n`;
}

function mergePatch(dice: Dice, name: string): string {
  return release({ name }, ['values:', ...indented(values(dice, true))]);
}

/** Only these operations touch `fixed`, so they always apply. */
function jsonPatch(dice: Dice): string {
  const at = (path: string): string => `path: /spec/values/fixed/${path}`;
  const value = (): string => `value: ${scalar(dice, TEXTS) || 'null'}`;
  const operations = [
    ['op: replace', at('one'), value()],
    ['op: add', at('items/-'), value()],
    ['op: add', at('items/0'), value()],
    ['op: remove', at('items/1')],
    ['op: add', at('a~1b'), value()],
    ['op: copy', 'from: /spec/values/fixed/two', at('copy')],
    ['op: move', 'from: /spec/values/fixed/three', at('moved')],
    ['op: add', 'path: /spec/releaseName', 'value: renamed'],
  ];
  const chosen = [['op: test', at('two'), 'value: 2'], ...dice.some(operations)];

  return chosen.map((lines) => `- ${lines.join('\n  ')}\n`).join('');
}

function target(dice: Dice): object {
  return {
    kind: 'HelmRelease',
    ...dice.pick([
      { name: 'app[1-4]x' },
      { name: 'pre-.*' },
      { namespace: dice.pick(['written', 'moved', 'default']) },
      { labelSelector: dice.pick(['tier=a', 'tier!=a', 'tier', '!tier', 'tier in (a, b),team', 'tier notin (b)']) },
      { annotationSelector: 'note=one' },
      { group: 'helm.toolkit.fluxcd.io', version: dice.pick(['v2', 'v1']) },
    ]),
  };
}

/** Within a file's text, some values would break the YAML that holds them. */
const TEXTS_IN_FILE = TEXTS.filter((text) => !text.includes('QUOTED'));

function base(dice: Dice, name: string): Record<string, string> {
  const metadata = {
    name,
    ...dice.maybe({ namespace: 'written' }, 2),
    labels: { ...dice.maybe({ tier: dice.pick(['a', 'b']) }, 2), ...dice.maybe({ [NO_SUBSTITUTION]: 'disabled' }, 12) },
    annotations: { ...dice.maybe({ note: 'one' }), ...dice.maybe({ [NO_SUBSTITUTION]: 'disabled' }, 8) },
  };
  const { namespace } = { namespace: undefined, ...metadata };
  const spec = [
    `chartRef: { kind: OCIRepository, name: ${name} }`,
    `valuesFrom: [{ kind: ConfigMap, name: ${name} }]`,
    ...dice.some(['targetNamespace: target'], 4),
    'values:',
    '  fixed: &fixed { one: 1, two: 2, three: 3, items: [p, q] }',
    ...dice.some(['  alias: *fixed', '  merged: { <<: *fixed, one: "${ID}" }', '  ${HOST}/key: 1'], 4),
    ...indented(values(dice, false)),
  ];

  return {
    'release.yaml': release(metadata, spec),
    'source.yaml': stringify({
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'OCIRepository',
      metadata: { name, namespace },
      spec: { url: `oci://charts.example/${name}`, ref: { tag: dice.pick(['1.0.0', '${TAG}', 'v${RATIO}']) } },
    }),
    'values.yaml': `${values(dice, false, TEXTS_IN_FILE).join('\n')}\n`,
    'kustomization.yaml': stringify({
      resources: ['release.yaml', 'source.yaml'],
      configMapGenerator: [{ name, namespace, files: ['values.yaml'] }],
      generatorOptions: {
        disableNameSuffixHash: true,
        ...dice.maybe({ annotations: { [NO_SUBSTITUTION]: 'disabled' } }, 5),
      },
    }),
  };
}

function overlay(dice: Dice, name: string): Record<string, string> {
  const own = { kind: 'HelmRelease', name };
  const json = { patch: jsonPatch(dice), target: own };
  const patches = [
    { path: 'patch.yaml', target: own },
    { patch: mergePatch(dice, 'any'), target: target(dice) },
  ];
  const isLegacy = dice.below(4) === 0;
  const replacement = {
    source: { kind: 'OCIRepository', fieldPath: 'spec.url' },
    targets: [{ select: { kind: 'HelmRelease' }, fieldPaths: ['spec.values.from.url'], options: { create: true } }],
  };

  return {
    'patch.yaml': mergePatch(dice, name),
    'kustomization.yaml': stringify({
      resources: [`../../base/${name}`],
      components: dice.some(['../../components/one', '../../components/two'], 3),
      patches: dice.some([...patches, ...(isLegacy ? [] : [json])]),
      ...(isLegacy && { patchesJson6902: [json] }),
      ...dice.maybe({ namespace: 'moved' }),
      ...dice.maybe({ namePrefix: 'pre-' }, 6),
      ...dice.maybe({ labels: [{ pairs: { team: 'net' } }] }),
      ...dice.maybe({ commonAnnotations: dice.pick([{ note: 'one' }, { [NO_SUBSTITUTION]: 'disabled' }]) }, 5),
      ...dice.maybe({ replacements: [replacement] }, 5),
    }),
  };
}

export interface OverlayRepository {
  readonly files: ReadonlyMap<string, string>;
  readonly releases: readonly string[];
}

/** The Kustomization in `clusters/main/apps.yaml` deploys `apps/main`. With `hasSettings` it has patches and such of its own. */
export function overlayRepository(seed: string, count: number, hasSettings: boolean): OverlayRepository {
  const dice = new Dice(seed);
  const releases = Array.from({ length: count }, (_, index) => `app${index}x`);
  const files = new Map<string, string>();
  const add = (folder: string, own: Record<string, string>): void => {
    for (const [name, text] of Object.entries(own)) files.set(`${folder}/${name}`, text);
  };
  const patches = (): object[] => [0, 1].map(() => ({ patch: mergePatch(dice, 'any'), target: target(dice) }));

  for (const name of ['one', 'two', 'three']) {
    const kind = { apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' };
    add(`apps/components/${name}`, { 'kustomization.yaml': stringify({ ...kind, patches: patches() }) });
  }

  for (const name of releases) add(`apps/base/${name}`, base(dice, name));
  for (const cluster of ['main', 'staging']) {
    for (const name of releases) add(`apps/${cluster}/${name}`, overlay(dice, name));
    const top = { resources: releases, patches: patches(), ...dice.maybe({ namespace: 'top' }) };
    add(`apps/${cluster}`, { 'kustomization.yaml': stringify(top) });
    const settings = {
      patches: patches(),
      components: ['../components/three'],
      ...dice.maybe({ targetNamespace: 'flux' }, 2),
    };
    const spec = {
      path: `./apps/${cluster}`,
      sourceRef: { kind: 'GitRepository', name: 'flux-system' },
      postBuild: { substitute: cluster === 'main' ? VARIABLES : { ID: '2' } },
      ...(hasSettings && settings),
    };
    const metadata = { name: 'apps', namespace: 'flux-system' };
    const sync = { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', kind: 'Kustomization', metadata, spec };
    add(`clusters/${cluster}`, { 'apps.yaml': stringify(sync, { defaultStringType: 'QUOTE_DOUBLE' }) });
  }

  return { files, releases };
}
