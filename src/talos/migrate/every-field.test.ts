/** Every field of the old schema, and every argument that the converter touches, is converted, kept or reported. */
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { documentTable, type TypeRef } from '../documents/tables.ts';
import { migrateConfig } from './migrate.ts';

const TABLE = documentTable('1.13');
type Path = readonly (string | number)[];

const KEY_PAIRS = ['b25l', 'dHdv'].map((text) => ({ crt: text, key: text }));
/** For the fields with a format of their own, or with a few allowed words. */
const OWN_VALUES: Readonly<Record<string, readonly unknown[]>> = {
  ca: KEY_PAIRS,
  aggregatorCA: KEY_PAIRS,
  clientIdentity: KEY_PAIRS,
  serviceAccount: KEY_PAIRS,
  inlineManifests: ['one', 'two'].map((contents) => [{ name: 'a', contents }]),
  'cluster.network.cni.name': ['flannel', 'none'],
};

/** Each leaf of the schema, with two values that differ. */
function leavesOf(type: TypeRef, path: Path): readonly (readonly [Path, readonly unknown[]])[] {
  const own = OWN_VALUES[String(path.at(-1))] ?? OWN_VALUES[path.join('.')];
  if (own !== undefined && path.slice(-2).join() !== 'tls,ca') return [[path, own]];
  if (type.kind === 'pointer') return leavesOf(type.of, path);
  if (type.kind === 'any') return [[path, ['one', 'two']]];
  if (type.kind === 'scalar') return [[path, valuesOf(JSON.stringify(type))]];
  if (type.kind !== 'named') return leavesOf(type.of, [...path, type.kind === 'map' ? 'key' : 0]);

  const shape = TABLE.types.get(type.name);
  if (shape === undefined || shape.ownFormat) return [[path, ['b25l', 'dHdv']]];
  if (shape.element !== undefined) return leavesOf(shape.element, [...path, shape.go === 'map' ? 'key' : 0]);
  if (shape.go !== 'struct') return [[path, valuesOf(shape.go)]];
  if (shape.fields.length === 0)
    return [
      [
        [...path, 'key'],
        ['one', 'two'],
      ],
    ];

  return shape.fields.flatMap((field) => leavesOf(field.type, [...path, field.key]));
}

function valuesOf(go: string): readonly unknown[] {
  return /bool/.test(go) ? [true, false] : /int/.test(go) ? [7001, 7002] : ['b25l', 'dHdv'];
}

/** What a field needs beside it to mean anything. */
const COMPANIONS: Readonly<Record<string, string>> = {
  'machine.install': '{ disk: /dev/sda }',
  'machine.registries.mirrors.key': '{ endpoints: ["https://a.test"] }',
  'machine.pods.0': '{ metadata: { name: a } }',
};

function patchWith(path: Path, value: unknown, at: Path = []): unknown {
  const [key, ...rest] = path;
  if (key === undefined) return value;
  const inner = patchWith(rest, value, [...at, key]);
  const isCustomCni = at.join('.') === 'cluster.network.cni' && key === 'urls';
  const beside = isCustomCni ? { name: 'custom' } : parse(COMPANIONS[at.join('.')] ?? '{}');
  return typeof key === 'number' ? [inner] : { ...beside, [key]: inner };
}

/** False if the result is the same whatever the value, and no loss names the setting. Other notices do not count: `check` omits them. */
function isAccountedFor(patches: readonly unknown[], name: string): boolean {
  const results = patches.map((patch) => migrateConfig(stringify(patch), { from: 'v1.11', to: 'v1.14' }));
  const isReported = results.some(({ notices }) =>
    notices.some(
      ({ path, message, isLoss }) => isLoss === true && `${path} ${message}`.toLowerCase().includes(name.toLowerCase()),
    ),
  );

  return isReported || new Set(results.map(({ text }) => text)).size > 1;
}

/** Talos 1.13 ignores these too, or heeds them only beside a field that is reported. */
const WITHOUT_EFFECT = [
  'machine.install.extensions.0.image',
  'machine.install.bootloader',
  'machine.install.grubUseUKICmdline',
  'cluster.apiServer.disablePodSecurityPolicy',
];

test('no field of Talos 1.13 goes in silence', () => {
  const leaves = leavesOf({ kind: 'named', name: TABLE.kinds.get('v1alpha1')?.root ?? '' }, []);
  const lost = leaves.filter(([path, values]) => {
    // A notice about a list stands for the fields of its entries.
    const name = path.slice(0, path.includes(0) ? path.indexOf(0) : undefined).findLast((key) => key !== 'key');
    return !isAccountedFor(
      values.map((value) => patchWith(path, value)),
      String(name),
    );
  });

  expect(leaves.length).toBeGreaterThan(250);
  expect(lost.map(([path]) => path.join('.'))).toEqual(WITHOUT_EFFECT);
});

const OIDC = { 'oidc-issuer-url': 'https://id.test', 'oidc-client-id': 'k8s', 'oidc-groups-claim': 'groups' };
const OF_API_SERVER = `anonymous-auth authentication-config authorization-mode authorization-config authorization-webhook-config-file oidc-issuer-url
  oidc-client-id oidc-ca-file oidc-signing-algs oidc-username-claim oidc-username-prefix oidc-groups-claim oidc-groups-prefix oidc-required-claim
  oidc-of-a-later-release`;
const OF_PROXY = `bind-address healthz-bind-address metrics-bind-address nodeport-addresses ipvs-strict-arp ipvs-scheduler ipvs-exclude-cidrs
  proxy-mode v`;

test.each([
  ...OF_API_SERVER.split(/\s+/).map((name) => ['apiServer', name, OIDC] as const),
  ...OF_PROXY.split(/\s+/).map((name) => ['proxy', name, {}] as const),
])('the argument of %s %s does not go in silence', (component, name, others) => {
  const patches = ['true', 'false'].map((value) => ({
    cluster: { [component]: { extraArgs: { ...others, [name]: value } } },
  }));

  expect(isAccountedFor(patches, name)).toBe(true);
});

test('a refusal of anonymous requests is reported, since Talos 1.14 answers its health checks', () => {
  const patch = stringify({ cluster: { apiServer: { extraArgs: { 'anonymous-auth': 'false' } } } });

  expect(migrateConfig(patch, { from: 'v1.13', to: 'v1.14' }).notices).toMatchObject([{ isLoss: true }]);
});
