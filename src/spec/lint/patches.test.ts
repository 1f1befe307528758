import { describe, expect, test } from 'vitest';
import { SOUND, load, places } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules } from '../../../test/support/linted.ts';

describe('patches', () => {
  test('the same path twice in machine.files is an error that names both places', async () => {
    const findings = await lintWith(`patches:
  - machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, content: a, op: create }] }
  - machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, content: b, op: create }] }
`);

    expect(places(findings)).toEqual(['error duplicate-file 17:24']);
    expect(findings[0]?.message).toContain('cluster.yaml:16');
  });

  test('etcd arguments that differ between members are a warning', async () => {
    const findings = await lint([
      'cp-2: { role: controlplane',
      'cp-2: { patches: [{ cluster: { etcd: { extraArgs: { quota-backend-bytes: "8589934592" } } } }], role: controlplane',
    ]);

    expect(rules(findings)).toEqual(['warning etcd-args-differ']);
    expect(findings[0]?.message).toBe(
      'etcd argument `quota-backend-bytes` differs between members: not set on cp-1, cp-3; "8589934592" on cp-2',
    );
  });

  test('an etcd argument that a later patch deletes on one member differs too', async () => {
    const findings = await lint(
      ['nodes:', 'patches: [{ cluster: { etcd: { extraArgs: { election-timeout: "5000" } } } }]\nnodes:'],
      [
        'cp-2: { role',
        'cp-2: { patches: [{ cluster: { etcd: { extraArgs: { election-timeout: { $patch: delete } } } } }], role',
      ],
    );

    expect(findings.map(({ message }) => message)).toEqual([
      'etcd argument `election-timeout` differs between members: "5000" on cp-1, cp-3; not set on cp-2',
    ]);
  });

  test('a hostname in a patch is an error if it differs from the node name', async () => {
    expect(rules(await lintWith('patches:\n  - machine: { network: { hostname: other } }\n'))).toContain(
      'error hostname-in-patch',
    );
    expect(
      rules(
        await lintWith('patches:\n  - { apiVersion: v1alpha1, kind: HostnameConfig, hostname: other, auto: off }\n'),
      ),
    ).toContain('error hostname-in-patch');
  });

  test('an unfilled placeholder is an error, but a script may use shell variables', async () => {
    const named =
      'patches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: ["TS_AUTHKEY=${TAILSCALE_AUTHKEY}"] }\nimage: { extensions: [tailscale] }\n';
    expect(rules(await lintWith(named))).toEqual(['error unresolved-placeholder']);

    const script =
      'patches:\n  - machine:\n      files:\n        - path: /var/a\n          op: create\n          content: |\n            echo ${HOME}\n            true\n';
    expect(await lintWith(script)).toEqual([]);
  });

  test('a partial evictionHard is a warning', async () => {
    expect(
      rules(
        await lintWith(
          'patches:\n  - machine: { kubelet: { extraConfig: { evictionHard: { memory.available: 512Mi } } } }\n',
        ),
      ),
    ).toEqual(['warning eviction-incomplete']);
  });

  test('invalid YAML in a patch is an error at its line', async () => {
    expect(places(await lintWith('patches:\n  - |\n    machine:\n      a: [b\n'))[0]).toMatch(
      /^error patch-unreadable 1[89]:/,
    );
  });

  test('each service document in a patch is reported if its extension is missing', async () => {
    const document = (name: string): string =>
      `    apiVersion: v1alpha1\n    kind: ExtensionServiceConfig\n    name: ${name}\n    environment: [A=b]\n`;
    const findings = await lintWith(`patches:\n  - |\n${document('tailscale')}    ---\n${document('netbird')}`);

    expect(rules(findings)).toEqual(Array.from({ length: 2 }, () => 'warning service-config-without-extension'));
  });

  test('a mistake in a shared patch is reported once, however many nodes have it', async () => {
    const findings = await lintWith('patches:\n  - machine: { install: { extraKernelArgs: [quiet] } }\n');

    expect(findings).toHaveLength(1);
  });
});

describe('secrets', () => {
  test('a plaintext secret instead of a reference is an error, and the secret is not shown', async () => {
    const findings = await lintWith('features: { tailscale: { authKey: tskey-auth-abc } }\n');

    expect(rules(findings)).toContain('error secret-as-text');
    expect(JSON.stringify(findings)).not.toContain('tskey-auth-abc');
  });

  test('a plaintext secret in a patch is a warning, and the secret is not shown', async () => {
    const findings = await lintWith(`patches:
  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_AUTHKEY=tskey-auth-abc] }
  - { apiVersion: v1alpha1, kind: RegistryAuthConfig, name: r.example, username: me, password: hunter2 }
image: { extensions: [tailscale] }
`);

    expect(places(findings)).toEqual(['warning secret-in-patch 16:90', 'warning secret-in-patch 17:86']);
    expect(JSON.stringify(findings)).not.toMatch(/tskey|hunter2/);
  });

  test('plaintext secrets and references in chart values are reported, and no secret is shown', async () => {
    const cni = 'cni: { cilium: { values: { kubeProxyReplacement: true, ui: { password: hunter2 } } } }';
    const argocd = 'gitops: { argocd: { values: { redis: { password: { env: REDIS } }, log: { file: /a } } } }';
    const findings = await lint(['  vip:', `  ${cni}\n  vip:`], ['network:', `${argocd}\nnetwork:`]);

    expect(rules(findings).toSorted()).toEqual([
      'error reference-in-values',
      'warning kube-proxy-replacement',
      'warning secret-in-values',
    ]);
    expect(JSON.stringify(findings)).not.toContain('hunter2');
  });

  test.each([
    ['the cluster', (feature: string) => `features: { ${feature} }\n`],
    ['a class', (feature: string) => `classes: { metal: { features: { ${feature} } } }\n`],
  ])('secrets and references are reported in the chart values of a feature that %s installs', async (_, written) => {
    const secrets = 'a: { password: hunter2 }, b: { password: { env: B } }';
    const feature = written(`longhorn: { install: { values: { ${secrets} } } }`);
    const { findings } = await load(`${SOUND.replace('role: worker,', 'role: worker, class: metal,')}${feature}`);

    const found = findings.filter(({ rule }) => /secret|reference/.test(rule));
    expect(rules(found).toSorted()).toEqual(['error reference-in-values', 'warning secret-in-values']);
    expect(found.map(({ where }) => where?.line)).toEqual([15, 15]);
    expect(JSON.stringify(findings)).not.toContain('hunter2');
  });

  test('the code frame of a nearby finding hides a secret, even a multi-line one', async () => {
    const { findings } = await load(`${SOUND}features:
  tailscale:
    authKey: |
      tskey-auth-abc
      second-line
    nodes: [w-9]
`);

    expect(rules(findings)).toEqual(['error secret-as-text', 'error unknown-node']);
    expect(JSON.stringify(findings)).not.toMatch(/tskey|second-line/);
    expect(findings[1]?.frame).toContain('nodes: [w-9]');
  });

  test('an encrypted patch file is an error, because Talos would get the ciphertext', async () => {
    const { findings } = await load({
      'cluster.yaml': `${SOUND}patches: ["@p.yaml"]\n`,
      'p.yaml': 'machine:\n  token: ENC[AES256_GCM,data:x]\nsops:\n  mac: ENC[x]\n',
    });

    expect(findings).toContainEqual(
      expect.objectContaining({ rule: 'patch-encrypted', where: { file: 'p.yaml', line: 3, column: 1 } }),
    );
  });

  test('a reference is fine', async () => {
    expect(rules(await lintWith('features: { tailscale: { authKey: { sops: keys.sops.yaml#tailscale } } }\n'))).toEqual(
      [],
    );
  });
});

describe('references', () => {
  test('hardware is looked up in the catalogue', async () => {
    const unknown = await lint(['w-1: { role: worker', 'w-1: { hardware: [nvidia-prodution], role: worker']);
    expect(places(unknown)).toEqual(['error unknown-hardware 14:21']);
    expect(unknown[0]?.hint).toBe('Did you mean `nvidia-production`?');

    expect(rules(await lint(['w-1: { role: worker', 'w-1: { hardware: [qemu], role: worker']))).toEqual([]);
    expect(
      await lint(['w-1: { role: worker', 'w-1: { image: { extensions: [qemu-guest-agent] }, role: worker']),
    ).toMatchObject([
      {
        rule: 'extension-wrong-platform',
        hint: expect.stringContaining('If the node is such a VM, write `hardware: [qemu]`'),
      },
    ]);
    expect(
      rules(await lint(['w-1: { role: worker', 'w-1: { hardware: [intel], proxmox: { vmid: 300 }, role: worker'])),
    ).toContain('warning hardware-on-vm');
  });

  test('the image’s guest agent and the VM’s agent device need each other', async () => {
    const vm = async (agent: boolean, hardware: string): Promise<readonly string[]> =>
      rules(
        await lint([
          'w-1: { role: worker',
          `w-1: { proxmox: { vmid: 300, agent: ${String(agent)} }, hardware: [${hardware}], role: worker`,
        ]),
      ).filter((rule) => rule.endsWith('guest-agent'));

    expect(await vm(true, 'qemu')).toEqual([]);
    expect(await vm(false, '')).toEqual([]);
    expect(await vm(true, '')).toEqual(['warning guest-agent']);
    expect(await vm(false, 'qemu')).toEqual(['error guest-agent']);
  });

  test('the Proxmox key `ipconfig0` gets a hint about which image reads it', async () => {
    const findings = await lint([
      'w-1: { role: worker',
      'w-1: { proxmox: { vmid: 300, ipconfig0: "ip=10.0.4.111/24" }, role: worker',
    ]);

    const finding = findings.find(({ rule }) => rule === 'unknown-key');
    expect(finding?.hint).toMatch(/the metal image ignores it .* the nocloud image reads .*`address:`/);
  });

  test('`packages` is rejected with a hint that lists the equivalent extensions', async () => {
    const findings = await lintWith('packages: [open-iscsi, nfs-common, htop]\n');

    expect(rules(findings)).toEqual(['error unknown-key']);
    expect(findings[0]?.hint).toContain('root file system is read-only and there is no package manager');
    expect(findings[0]?.hint).toContain('`image: {extensions: [iscsi-tools, nfs-utils]}`');
  });

  test('a feature’s `nodes` must exist', async () => {
    const findings = await lintWith('features: { gvisor: { nodes: [w-2] } }\n');

    expect(rules(findings)).toEqual(['error unknown-node']);
    expect(findings[0]?.hint).toBe('Did you mean `w-1`?');
  });

  test('control plane settings on a worker are a warning', async () => {
    expect(
      rules(
        await lint([
          'w-1: { role: worker',
          'w-1: { patches: [{ cluster: { etcd: { extraArgs: { a: b } } } }], role: worker',
        ]),
      ),
    ).toEqual(['warning control-plane-setting-on-worker']);
  });
});
