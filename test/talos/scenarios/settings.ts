/**
 * A setting of each kind of effect (src/talos/settings/effect.ts) is added, changed and removed. A container has no installer and no
 * volumes; the kind `network` is in network.ts.
 */
import { expect } from 'vitest';
import { stringify } from 'yaml';
import type { ClusterFile } from '../cluster/site.ts';
import { at, configMap, configMapPath, configOf, listAt, nodeObject, runningContainer, specOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

interface Setting {
  /** The value that is added, and the one that it is changed to. */
  readonly values: readonly [string, string];
  write(file: ClusterFile, value: string): unknown;
  /** The value that is in effect, for each node that has the setting. */
  read(lab: Lab): Promise<readonly unknown[]>;
  /** What `read` gives without the setting. */
  readonly otherwise?: unknown;
}

export const liveSettings: Scenario = lifeOf(
  'live-settings',
  'a sysctl, a label, an annotation and a taint',
  { on: {} },
  [
    {
      values: ['600', '900'],
      write: (file, value) => file.patches.push({ machine: { sysctls: { 'net.ipv4.tcp_fin_timeout': value } } }),
      read: (lab) =>
        each(lab.nodes, async (node) => {
          const kind = 'runtime/KernelParamStatuses.runtime.talos.dev';
          return at(await specOf(lab, node, kind, 'proc.sys.net.ipv4.tcp_fin_timeout'), 'current');
        }),
    },
    ...['labels', 'annotations'].map((key): Setting => ({
      values: ['gold', 'silver'],
      write: (file, value) => (file[key] = { 'example.org/tier': value }),
      read: (lab) =>
        each(lab.nodes, async (node) => at(await nodeObject(lab, node), 'metadata', key, 'example.org/tier')),
    })),
    {
      values: ['PreferNoSchedule', 'NoSchedule'],
      write: (file, value) => Object.assign(file.nodes['w-1'] ?? {}, { taints: { 'example.org/special': value } }),
      async read(lab) {
        const taints = listAt(await nodeObject(lab, 'w-1'), 'spec', 'taints');
        return [
          taints
            .filter((taint) => at(taint, 'key') === 'example.org/special')
            .map((taint) => at(taint, 'effect'))
            .join(),
        ];
      },
      otherwise: '',
    },
  ],
);

export const kubeletSetting: Scenario = lifeOf('kubelet-setting', "the kubelet's limit of pods", { on: {} }, [
  {
    values: ['150', '200'],
    write: (file, value) => file.patches.push({ machine: { kubelet: { extraConfig: { maxPods: Number(value) } } } }),
    read: (lab) => each(lab.nodes, async (node) => at(await nodeObject(lab, node), 'status', 'capacity', 'pods')),
    otherwise: '110',
  },
]);

export const controlPlaneSettings: Scenario = lifeOf(
  'control-plane-settings',
  'arguments of the API server, the controller manager and the scheduler',
  { on: { controlPlanes: 1 } },
  [
    argument('kube-apiserver', 'apiServer', 'event-ttl', ['2h', '3h']),
    argument('kube-controller-manager', 'controllerManager', 'terminated-pod-gc-threshold', ['100', '200']),
    argument('kube-scheduler', 'scheduler', 'v', ['1', '2']),
  ],
);

export const rebootSetting: Scenario = lifeOf(
  'reboot-setting',
  "a part of containerd's configuration, which takes a reboot,",
  { on: {}, confirm: 'reboot:w-1' },
  [
    {
      values: ['4', '5'],
      write(file, value) {
        const content = `[plugins."io.containerd.cri.v1.images"]\nmax_concurrent_downloads = ${value}\n`;
        const files = [{ path: '/etc/cri/conf.d/20-customization.part', op: 'create', content }];
        Object.assign(file.nodes['w-1'] ?? {}, { patches: [{ machine: { files } }] });
      },
      read: async ({ witness }) => [
        /max_concurrent_downloads = (\d+)/.exec(await witness.readFile('w-1', '/etc/cri/conf.d/cri.toml'))?.[1],
      ],
    },
  ],
);

export const manifestSetting: Scenario = lifeOf(
  'manifest-setting',
  'an inline manifest',
  { on: {}, confirm: 'sync:manifests' },
  [
    {
      values: ['first', 'second'],
      write: (file, value) =>
        file.patches.push({
          cluster: { inlineManifests: [{ name: 'inline', contents: stringify(configMap('inline', value)) }] },
        }),
      read: async (lab) => [at(await lab.witness.get(configMapPath('inline')), 'data', 'value')],
      // An object stays when its manifest goes.
      otherwise: 'second',
    },
  ],
);

export const impossibleSettings: Scenario = {
  name: 'impossible-settings',
  makesFaults: true,
  title: 'a range of pods and a role, which a running node cannot take, are named and not sent',
  on: {},
  async run(lab) {
    const base = lab.file;
    const before = await each(lab.nodes, (node) => configOf(lab, node));
    const changes: readonly (readonly [(file: ClusterFile) => unknown, RegExp])[] = [
      [(file) => (file.network['pods'] = '10.200.0.0/16'), /keep their old IP ranges/],
      [(file) => Object.assign(file.nodes['w-1'] ?? {}, { role: 'controlplane' }), /reset/],
    ];

    for (const [change, reason] of changes) {
      lab.edit(change, base);
      const { code, text } = await lab.start('apply --yes').ended;

      expect(text).toMatch(reason);
      expect(code).not.toBe(0);
      expect(await each(lab.nodes, (node) => configOf(lab, node))).toEqual(before);
    }

    lab.write(base);
  },
};

function lifeOf(
  name: string,
  subject: string,
  { on, confirm }: Pick<Scenario, 'on'> & { confirm?: string },
  settings: readonly Setting[],
): Scenario {
  return {
    name,
    title: `${subject} can be added, changed and removed`,
    on,
    async run(lab) {
      const base = lab.file;
      for (const turn of [0, 1, undefined] as const) {
        lab.edit(
          (file) => turn !== undefined && settings.forEach((setting) => setting.write(file, setting.values[turn])),
          base,
        );

        await lab.ichor(`apply --yes ${confirm === undefined ? '' : `--confirm ${confirm}`}`);

        for (const setting of settings) {
          const wanted = turn === undefined ? setting.otherwise : setting.values[turn];
          expect(new Set(await setting.read(lab))).toEqual(new Set([wanted]));
        }

        await lab.ichor('plan');
      }
    },
  };
}

function argument(component: string, key: string, flag: string, values: Setting['values']): Setting {
  return {
    values,
    write: (file, value) => file.patches.push({ cluster: { [key]: { extraArgs: { [flag]: value } } } }),
    read: (lab) =>
      each(lab.controlPlanes, async (node) => {
        const command = listAt(await runningContainer(lab, node, component), 'command').map(String);
        return command.find((word) => word.startsWith(`--${flag}=`))?.split('=')[1];
      }),
  };
}

function each<T>(nodes: readonly string[], read: (node: string) => Promise<T>): Promise<readonly T[]> {
  return Promise.all(nodes.map(read));
}
