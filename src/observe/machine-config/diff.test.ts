import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { canonicalConfig } from './canonical.ts';
import { diffConfigs, settingDifferences, shownName, withContentShown } from './diff.ts';
import { markUnknown } from './unknown-settings.ts';
import { isShownWhole } from '../../talos/settings/shown.ts';

const running = `
machine:
  type: controlplane
  token: abcdef.0123456789abcdef
  sysctls: {vm.max_map_count: "262144"}
  certSANs: [10.0.4.101]
  install: {}
---
apiVersion: v1alpha1
kind: HostnameConfig
hostname: cp-1
`;

describe('diffConfigs', () => {
  test('ignores key order, document order, quoting and empty fields', () => {
    const same = `
kind: HostnameConfig
apiVersion: v1alpha1
hostname: "cp-1"
---
machine:
  certSANs:
    - 10.0.4.101
  sysctls:
    vm.max_map_count: '262144'
  token: abcdef.0123456789abcdef
  type: controlplane
cluster: {}
`;

    expect(diffConfigs(running, same)).toEqual([]);
    expect(canonicalConfig(running)).toBe(canonicalConfig(same));
  });

  test('reports the document, path and both values of each difference', () => {
    const wanted = running
      .replace('"262144"', '"1"')
      .replace('hostname: cp-1', 'hostname: cp-9')
      .replace('[10.0.4.101]', '[10.0.4.101, 10.0.4.100]');

    expect(diffConfigs(running, wanted)).toEqual([
      { document: 'v1alpha1', path: 'machine.sysctls.vm.max_map_count', change: 'changed', from: '262144', to: '1' },
      { document: 'v1alpha1', path: 'machine.certSANs[1]', change: 'added', to: '10.0.4.100' },
      { document: 'HostnameConfig', path: 'hostname', change: 'changed', from: 'cp-1', to: 'cp-9' },
    ]);
  });

  test('a changed secret is reported with its path but without its values', () => {
    const wanted = running.replace('abcdef.0123456789abcdef', 'fedcba.fedcba9876543210');

    const text = JSON.stringify(diffConfigs(running, wanted));

    expect(text).toContain('machine.token');
    expect(text).not.toContain('fedcba');
    expect(text).not.toContain('abcdef');
  });

  test('an added or removed document is one difference', () => {
    const wanted = running.slice(0, running.indexOf('---'));

    expect(diffConfigs(running, wanted)).toEqual([{ document: 'HostnameConfig', path: '', change: 'removed' }]);
  });

  test('a config equals itself, and unequal configs have at least one difference', async () => {
    const tree = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.string(),
        fc.integer(),
        fc.boolean(),
        fc.array(tie('value'), { maxLength: 3 }),
        fc.dictionary(fc.stringMatching(/^[a-z]{1,4}$/), tie('value'), { maxKeys: 3 }),
      ),
    })).value;
    const config = fc.dictionary(fc.constantFrom('machine', 'cluster', 'debug'), tree).map((value) => stringify(value));

    await fc.assert(
      fc.property(config, config, (left, right) => {
        expect(diffConfigs(left, left)).toEqual([]);
        expect(diffConfigs(left, right).length === 0).toBe(canonicalConfig(left) === canonicalConfig(right));
      }),
    );
  });
});

describe('a list, a map or a document that changes', () => {
  const document = (kind: string, fields: string): string => `{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }`;
  const added = (before: string, after: string) =>
    settingDifferences(`${running}${before && `---\n${before}`}`, `${running}---\n${after}`);
  const shown = (before: string, after: string) => added(before, after).map((one) => withContentShown(one).to);

  test.each([
    [
      'KubeAuthenticationConfig',
      'configuration: { jwt: [] }',
      'configuration: { jwt: [{ issuer: { url: "https://id.example", audiences: [lab] }, claimMappings: { username: { claim: email } } }] }',
      '[{issuer: {url: https://id.example, audiences: [lab]}, claimMappings: {username: {claim: email}}}]',
    ],
    [
      'KubeAuditPolicyConfig',
      'configuration: { rules: [{ level: Metadata }] }',
      'configuration: { rules: [{ level: None, verbs: [get, list] }, { level: Metadata }] }',
      '{level: None, verbs: [get, list]}',
    ],
    [
      'NetworkRuleConfig',
      '',
      'name: kubelet, portSelector: { ports: [10250], protocol: tcp }, ingress: [{ subnet: 10.0.4.0/24 }]',
      '{portSelector: {ports: [10250], protocol: tcp}, ingress: [{subnet: 10.0.4.0/24}]}',
    ],
  ])('is shown in full: %s', (kind, before, after, text) => {
    expect(shown(before && document(kind, before), document(kind, after))).toEqual([text]);
  });

  test.each([
    ['RegistryAuthConfig', 'name: r.example, username: canary, password: canary'],
    ['WireguardConfig', 'name: wg0, privateKey: canary, peers: [{ presharedKey: canary, allowedIPs: [10.9.0.0/24] }]'],
    ['ExtensionServiceConfig', 'name: a, environment: [A=canary], configFiles: [{ content: canary, mountPath: /a }]'],
    ['UserVolumeConfig', 'name: a, encryption: { keys: [{ slot: 0, static: { passphrase: canary } }] }'],
    ['KubeInlineManifestConfig', 'name: a, manifest: "{ kind: Secret, stringData: { a: canary } }"'],
    ['KubeStaticPodConfig', 'name: a, pod: { spec: { containers: [{ args: [canary] }] } }'],
    ['SideroLinkConfig', 'apiUrl: "https://omni.example?jointoken=canary", uniqueToken: canary'],
  ])('shows no secret: %s', (kind, fields) => {
    const differences = added('', document(kind, fields));

    expect(differences).toHaveLength(1);
    expect(JSON.stringify(differences)).not.toContain('canary');
  });

  const pod = (fields: string): string => `name: a, pod: { spec: { containers: [{ name: a, ${fields} }] } }`;
  const selector = (match: string): string => `name: a, provisioning: { diskSelector: { match: '${match}' } }`;
  const byId = '"/dev/disk/by-id/nvme-Samsung_SSD_990_PRO_2TB_S6Z1NJ0W123456" in disk.symlinks';

  test.each([
    [
      'KubeStaticPodConfig',
      '',
      pod('image: "db:1", command: [mysql, -pcanary], env: [{ name: A, value: canary }]'),
      '[{name: a, image: db:1, command: [mysql, (secret)], env: (secret)}]',
    ],
    ['KubeStaticPodConfig', pod('image: "db:1"'), pod('image: "db:2"'), 'db:2'],
    ['UserVolumeConfig', '', selector(byId), byId],
    ['UserVolumeConfig', selector('system_disk'), selector(byId), byId],
  ])('shows what only looks like a secret: %s', (kind, before, after, text) => {
    expect(shown(before && document(kind, before), document(kind, after))).toEqual([expect.stringContaining(text)]);
  });

  test('shows nothing of a setting that is newer than Ichor', () => {
    const unknown = [{ document: 'LaterConfig', path: '' }];

    const marked = added('', document('LaterConfig', 'pin: canary')).map((one) => markUnknown(one, unknown));

    expect(marked).toMatchObject([{ isUnknown: true }]);
    expect(JSON.stringify(marked)).not.toContain('canary');
  });
});

describe('the guesses at what the user has written', () => {
  test.each([
    ['machine.network.hostname', 'cp-1', true],
    ['machine.install.image', `factory.talos.dev/metal-installer/${'3f'.repeat(32)}:v1.13.9`, true],
    ['machine.kubelet.extraConfig.featureGates.SidecarContainers', 'true', true],
    ['machine.ca.crt', 'LS0t', false],
    ['cluster.aescbcEncryptionSecret', 'x', false],
    ['machine.registries.config.auth', 'x', false],
    ['machine.files.content', 'x', false],
    ['machine.sysctls.a', 'q8yKx2Zb0Nf3aQ7uTt9VYw1eR4cD6mS5hJ8kL0pO', false],
    ['machine.note', '-----BEGIN CERTIFICATE-----', false],
    ['variables.HTTPS_PROXY', 'proxy', false],
    ['machine.pods.spec.containers.args', 'x', false],
    ['url', 'https://logs.example:8080/in', true],
    ['url', 'https://me:hunter2@logs.example', false],
    ['apiUrl', 'https://siderolink.example?jointoken=x', false],
    ['args', '--admin-password=x', false],
    ['machine.kubelet.extraArgs.v', '4', true],
  ])('%s', (path, value, isShown) => {
    expect(isShownWhole({ document: 'v1alpha1', keys: path.split('.'), origin: 'file' }, value)).toBe(isShown);
  });
});

test.each([
  ['TS_ROUTES=10.0.4.0/24', 'environment TS_ROUTES'],
  ['c2VjcmV0IHRva2Vu==', 'environment[1]'],
  ['JBSWYDPEHPKPXP==', 'environment[1]'],
])('the variable %s is named %s', (entry, name) => {
  const config = (...more: string[]): string =>
    stringify({ apiVersion: 'v1alpha1', kind: 'ExtensionServiceConfig', name: 'a', environment: ['A_B=c', ...more] });

  expect(settingDifferences(config(entry), config()).map(shownName)).toEqual([`ExtensionServiceConfig/a ${name}`]);
});

test.each([
  ['the old form', (params: object) => ({ version: 'v1alpha1', machine: { sysctls: params } })],
  ['a document', (params: object) => ({ apiVersion: 'v1alpha1', kind: 'SysctlConfig', params })],
])('a secret of the kernel in %s is hidden, and its neighbour is shown', (_, documentOf) => {
  const config = (secret: string, maxKeys: string): string =>
    stringify(documentOf({ 'net.ipv6.conf.eth0.stable_secret': secret, 'kernel.keys.maxkeys': maxKeys }));
  const without = stringify({ version: 'v1alpha1', machine: { type: 'worker' } });
  const wanted = config('2001:db8::cafe', '7777');

  for (const running of [config('2001:db8::f00d', '200'), without]) {
    const shown = JSON.stringify([settingDifferences(wanted, running), settingDifferences(running, wanted)]);

    expect(shown).not.toMatch(/::cafe|::f00d/);
    expect(shown).toContain('7777');
  }
});
