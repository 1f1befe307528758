/** `cluster-file.md` and `features-and-hardware.md`: every key. */
import { FEATURES } from '../../src/catalog/features/features.ts';
import { HARDWARE } from '../../src/catalog/hardware/hardware.ts';
import { CHANGES } from '../../src/reference/keys/key-entry.ts';
import { exampleLines, keyFacts, layersOf, optionFacts, type KeyFacts } from '../../src/spec/schema/key-facts.ts';
import { schemaKeys } from '../../src/spec/schema/keys.ts';
import { code, fenced, link, page, prose, table } from './markdown.ts';

const INTRODUCTION = `One YAML file, \`cluster.yaml\`, describes a cluster. \`ichor init\` writes a first one, and \`ichor explain KEY\` prints any entry of this page.
Editors complete and check the file with \`schema/cluster.schema.json\`. In the paths below, \`NAME\` is any name in a map, and \`[]\` is an item of a list.
A size has a unit: \`500GB\` is decimal, and \`8GiB\` is binary. If no default is shown, the key is optional and has none.`;

const LAYERS = `## Layers

A node's settings come from four layers. Each overrides the ones before it: the base files of \`extends\`, the top level of the file, the node's class, and the node.

| You write | Result |
|---|---|
| a map | merges with the inherited map, key by key |
| a value or a list | replaces the inherited one |
| \`KEY+: [...]\` | appends to the inherited list |
| \`KEY: null\` | removes the inherited value |
| \`patches\` | always appends |

\`\`\`yaml
image: { extensions: [iscsi-tools] }
labels: { tier: general }
classes:
  storage:
    image: { extensions+: [zfs] }   # iscsi-tools and zfs
    labels: { tier: null }          # no tier label
\`\`\`

A base file has the same keys as a cluster file, and can leave out required ones. \`ichor explain NODE PATH\` shows which layer set a value of a machine config.

## Patch files

An item of \`patches\` that begins with \`@\` refers to a file. The path is relative to the file that has the item, and YAML needs the quotes.

\`\`\`yaml
patches:
  - "@patches/kubelet.yaml"
  - machine: { sysctls: { vm.max_map_count: "262144" } }
\`\`\`

## Secret references

The file never holds a secret. Where a key takes one, write where Ichor finds it. A patch uses \`\${NAME}\`, with the reference under \`variables\`.

| Reference | The secret is |
|---|---|
| \`{ env: NAME }\` | the value of an environment variable |
| \`{ file: PATH }\` | the content of a file, relative to the cluster file |
| \`{ sops: "FILE#KEY" }\` | one value of a SOPS file |
| \`{ exec: [PROGRAM, ARG] }\` | all that the program prints, without the last line end |

Add \`ephemeral: true\` for a secret that differs each time, such as a one-time auth key. Ichor then fetches it only to send a config, and does not count it as a change.`;

export function clusterFilePage(): string {
  const keys = keyFacts();
  const top = keys.filter(({ name }) => !name.includes('.') || name === 'nodes.NAME.links');
  const headingOf = ({ name }: KeyFacts): string => name.replace(/^.*\./, '');
  const ownerOf = ({ name }: KeyFacts): KeyFacts | undefined =>
    top.findLast((one) => name === one.name || name.startsWith(`${one.name}.`) || name.startsWith(`${one.name}[`));

  return page(
    'The cluster file',
    INTRODUCTION,
    ['Layers', 'Patch files', 'Secret references', 'Changes'].map((title) => link(title)).join(' · '),
    top.map((key) => link(headingOf(key), code(headingOf(key)))).join(' · '),
    LAYERS,
    '## Changes',
    'The column "On change" says what `ichor apply` does after you change a key of a running cluster. `ichor plan` shows it for your own change.',
    table(['On change', 'Meaning'], Object.entries(CHANGES)),
    top.flatMap((key) =>
      section(
        headingOf(key),
        key,
        keys.filter((one) => ownerOf(one) === key),
      ),
    ),
  );
}

function section(heading: string, key: KeyFacts, keys: readonly KeyFacts[]): readonly string[] {
  const layers = layersOf(key);
  const below = keys.length === 1 ? keys : keys.filter((one) => one !== key);
  const facts = `Type: ${key.type}.${defaultOf(key)}`;

  return [
    `## ${heading}`,
    prose(key.description),
    prose(`${facts}${layers === undefined ? '' : ` Valid at ${layers}.`} On change: ${changeOf(key, '')}`),
    fenced('yaml', exampleLines(key)),
    ...(keys.length === 1 ? [] : [keyTable(below, '')]),
  ];
}

function defaultOf({ byDefault }: KeyFacts): string {
  if (byDefault === 'none') return '';
  return byDefault.startsWith('required') ? ` R${byDefault.slice(1)}.` : ` Default: ${byDefault}.`;
}

export function featuresPage(): string {
  const options = optionFacts();
  return page(
    'Features and hardware',
    `A feature is an entry under ${link('features', '`features`', 'cluster-file.md')}, which also lists the options that all features take.
\`ichor explain NAME\` shows the extensions, health checks and removal steps of a feature or a ${link('Hardware', 'hardware profile')}.`,
    table(
      ['Feature', 'What it is', 'Takes `install`'],
      FEATURES.map(({ name, title, addon, options: own }) => [
        Object.keys(own).length === 0 ? code(name) : link(name, code(name)),
        title,
        addon === undefined ? '' : 'yes',
      ]),
    ),
    FEATURES.flatMap(({ name }) => {
      const own = options.filter((option) => option.name.startsWith(`features.${name}.`));
      return own.length === 0 ? [] : [`## ${name}`, keyTable(own, 'cluster-file.md')];
    }),
    '## Hardware',
    table(
      ['`hardware`', 'What it is', 'Extensions'],
      HARDWARE.map(({ name, title, extensions }) => [code(name), title, extensions.join(', ')]),
    ),
  );
}

/** If a change of any key has the same effect, the table states it once instead of in a column. */
function keyTable(keys: readonly KeyFacts[], file: string): string {
  const head = ['Key', 'Type', 'Default', 'Description'];
  const cellsOf = (key: KeyFacts): readonly string[] => [
    shortName(key),
    key.type.replace('secret reference', link('Secret references', 'secret reference', file)),
    key.byDefault === 'none' ? '' : key.byDefault,
    `${descriptionOf(key, keys)}\nExample: ${code(key.example)}`,
  ];

  const changes = new Set(keys.map((key) => changeOf(key, file)));
  if (changes.size === 1)
    return `${table(head, keys.map(cellsOf))}\n\n${prose(`On change of these keys: ${[...changes].join('')}`)}`;

  return table(
    [...head, 'On change'],
    keys.map((key) => [...cellsOf(key), changeOf(key, file)]),
  );
}

function shortName({ name }: KeyFacts): string {
  return code(name.replace(/^features\.(?!NAME)[^.]+\.|^nodes\.NAME\.(?=links)/, ''));
}

/** A shorter description is quicker to read again than to look up. */
const MIN_REFERRED_LENGTH = 50;

/** A long description that an earlier row has too becomes a reference to that row. */
function descriptionOf(key: KeyFacts, rows: readonly KeyFacts[]): string {
  const first = rows.find(({ description }) => description === key.description) ?? key;
  const isRepeated = first !== key && key.description.length >= MIN_REFERRED_LENGTH;
  const shared = sharedWith(key);

  if (!isRepeated) return `${key.description}${shared}`;
  return `Like ${shortName(first)}.${shared.includes(code(first.name)) ? '' : shared}`;
}

function changeOf({ change, changeNote }: KeyFacts, file: string): string {
  return `${link('Changes', change, file)}${changeNote === undefined ? '' : `. ${changeNote}`}`;
}

const SCHEMA_KEYS = schemaKeys();

/** For a map whose keys are documented under another one. */
function sharedWith({ name }: KeyFacts): string {
  const child = SCHEMA_KEYS.find(({ path }) => path.startsWith(name) && /^(\[\])?\.\w+$/.test(path.slice(name.length)));
  if (child === undefined || child.entry === child.path) return '';
  return ` It takes the keys of ${code(child.entry.replace(/(\[\])?\.\w+$/, ''))}.`;
}
