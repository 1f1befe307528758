/**
 * Says what the kernel, a device or a program keeps of a setting after an edit. The table of settings names each setting's memory. Sources: siderolabs/talos v1.14.1 internal/app/machined/pkg/controllers, named at
 * each entry. The scenarios `laws` and `single-laws` hold them against real nodes.
 */
import { withoutUndefined } from '../../base/record.ts';
import { listAt, mapAt, textAt, textsAt, valueAt } from '../effective/accessors.ts';
import { documentsOf, type ConfigDocuments } from '../effective/documents.ts';
import { effectiveConfig, type EffectiveConfig } from '../effective/effective-config.ts';
import { kernelValues } from '../effective/kernel-values.ts';
import { describeSelector } from '../effective/links.ts';
import { isSameSubject, type Aftereffect, type Consequence, type Transition } from './aftereffect.ts';
import { kernelConsequences } from './kernel.ts';
import type { Memory } from '../settings/row.ts';
import { type Shown, type ValuePlace, showValue } from '../settings/shown.ts';

export interface ReadConfig extends ConfigDocuments {
  readonly documents: readonly unknown[];
  readonly effective: EffectiveConfig;
}

export function readDocuments(documents: readonly unknown[]): ReadConfig {
  return { ...documentsOf(documents), documents, effective: effectiveConfig(documents) };
}

type Values = Iterable<readonly [key: string, value: string | undefined]>;

interface Behaviour {
  values(config: ReadConfig): Values;
  /**
   * Returns the setting whose visibility decides whether the consequences get a value. Without it, they get only its
   * digest.
   */
  placeOf?(key: string): Omit<ValuePlace, 'origin'>;
  /** Adds what only both configs tell, or drops a transition that changes nothing. */
  refine?(transition: Transition, before: ReadConfig, after: ReadConfig): Transition | undefined;
  /** `from` is the value that the node runs with. */
  consequences(transition: Transition): readonly Consequence[];
}

const NFS_FILE = 'nfsmount.conf';
const HOST_RESOLVER = 'the resolver of the host';

const BEHAVIOURS: Readonly<Record<Memory, Behaviour>> = {
  kernel: {
    values: ({ documents }) => kernelValues(documents),
    placeOf: (key) => ({ document: 'SysctlConfig', keys: ['params', key] }),
    consequences: kernelConsequences,
  },
  // Talos loads a module once, and never unloads it (runtime/kernel_module_spec.go).
  module: {
    values: ({ legacy, all }) =>
      [...listAt(legacy, 'machine', 'kernel', 'modules'), ...all('KernelModuleConfig')].map((entry) => [
        (textAt(entry, 'name') ?? '').replaceAll('-', '_'),
        textsAt(entry, 'parameters').join(' '),
      ]),
    consequences: ({ key, from = '', to = from, isUnloaded }) =>
      isUnloaded === true || from === to ? [] : [stays(`the loaded module ${key} keeps its old parameters`)],
  },
  // Talos sets an MTU only if the config has one, and deletes the links that it has created (network/link_spec.go).
  link: {
    values: ({ effective }) =>
      effective.links.map(({ selector, mtu }) => [describeSelector(selector), mtu?.toString()]),
    placeOf: () => ({ document: 'LinkConfig', keys: ['mtu'] }),
    refine(transition, before, after) {
      const link = before.effective.links.find(({ selector }) => describeSelector(selector) === transition.key);
      if (link === undefined || transition.to !== undefined) return transition;

      const successor = after.effective.links.find(
        ({ selector, addresses }) =>
          describeSelector(selector) === transition.key ||
          addresses.some((address) => link.addresses.includes(address)),
      );

      return successor?.mtu !== undefined || (link.isVirtual && successor === undefined) ? undefined : transition;
    },
    consequences: ({ key, from, to }) =>
      to !== undefined || from === '1500'
        ? []
        : [stays(`link ${key} keeps the MTU ${from}`, 'To change it now, write `mtu: 1500` for that link.')],
  },
  // Talos sets what the document has, and restores nothing (network/ethernet_spec.go).
  card: {
    values: ({ all }) =>
      all('EthernetConfig').flatMap((card) =>
        ['features', 'rings', 'channels'].flatMap((group) =>
          Object.entries(mapAt(card, group)).map(
            ([name, value]) => [`${textAt(card, 'name')} ${group}.${name}`, String(value)] as const,
          ),
        ),
      ),
    placeOf: () => ({ document: 'EthernetConfig', keys: ['features'] }),
    consequences({ key, from, to }) {
      if (to !== undefined) return [];
      const [link, setting] = key.split(' ');
      const value = from === 'true' || from === 'false' ? `\`${setting}: ${from === 'false'}\`` : 'the wanted value';
      return [
        stays(`link ${link} keeps ${setting}: ${from}`, `To change it now, write ${value} in its EthernetConfig.`),
      ];
    },
  },
  // Talos runs the new rules on all devices, which undoes nothing (files/udev.go).
  udev: {
    values: ({ legacy, one }) =>
      [...textsAt(legacy, 'machine', 'udev', 'rules'), ...textsAt(one('UdevRulesConfig'), 'rules')].map((rule) => [
        rule,
        'on',
      ]),
    consequences: ({ to }) => (to === undefined ? [stays('devices keep what a previous udev rule has set')] : []),
  },
  // Talos replaces the file, and the kubelet's mount keeps the old one (files/etcfile.go, system/services/kubelet.go).
  etcFile: {
    values: ({ all }) => all('EtcFileConfig').map((file) => [textAt(file, 'name') ?? '', JSON.stringify(file)]),
    refine: (transition, ...configs) =>
      configs.some(({ effective }) => effective.host.files.includes(`/etc/${transition.key}`))
        ? { ...transition, isMounted: true }
        : transition,
    consequences: ({ key }) => (key === NFS_FILE ? [{ kind: 'restart-kubelet', text: `/etc/${NFS_FILE}` }] : []),
  },
  // The kubelet's mount keeps the old /etc/hosts in the same way. It finds a new name through host DNS.
  hostsFile: {
    values: (config) => [['host entries', hostEntriesOf(config).join()]],
    refine: (transition, before, after) =>
      hostEntriesOf(before).every((entry) => hostEntriesOf(after).includes(entry)) ? undefined : transition,
    consequences: () => [
      { kind: 'restart-kubelet', text: '/etc/hosts' },
      podsKeep('running pods with `hostNetwork` keep their old host entries'),
    ],
  },
  // containerd reads the system's CAs at its first TLS connection, and Talos does not restart it for them (cri/service.go).
  trustedRoots: {
    values: ({ all }) => [
      [
        'trusted CAs',
        all('TrustedRootsConfig')
          .map((document) => textAt(document, 'certificates'))
          .join(),
      ],
    ],
    consequences: () => [
      stays('containerd may keep its old trusted CAs', 'A RegistryTLSConfig gives it the CA of a registry at once.'),
    ],
  },
  // A pod gets a copy of this resolv.conf when it starts (network/etcfile.go).
  podResolver: {
    values: ({ legacy, one, effective }) => [
      ['name servers', effective.kubernetes.forwardsDnsToHost ? HOST_RESOLVER : effective.nameservers.join(', ')],
      [
        'search domains',
        [
          ...textsAt(legacy, 'machine', 'network', 'searchDomains'),
          ...textsAt(one('ResolverConfig'), 'searchDomains', 'domains'),
        ].join(', '),
      ],
    ],
    placeOf: () => ({ document: 'ResolverConfig', keys: ['nameservers'] }),
    consequences: ({ key, from }) =>
      key === 'search domains'
        ? [podsKeep('running pods keep their old search domains')]
        : [
            { kind: 'restart-dns', text: 'the new name servers' },
            podsKeep('running pods with `hostNetwork` or `dnsPolicy: Default` keep their old name servers'),
            // Talos stops listening there, and never removes the address (network/hostdns_config.go).
            ...(from === HOST_RESOLVER ? [stays('link lo keeps the unused address 169.254.116.108')] : []),
          ],
  },
  kubelet: {
    values: ({ effective: { kubernetes } }) => [
      ['clusterDNS', kubernetes.clusterDns?.join(', ')],
      ['node-labels', kubernetes.parts.kubelet.args['node-labels']?.join()],
    ],
    consequences: ({ key }) =>
      key === 'clusterDNS'
        ? [podsKeep('running pods keep their old `clusterDNS`')]
        : [
            {
              kind: 'needs-registration',
              text: 'the kubelet reads `node-labels` only when it registers, so the labels of the Node stay as they are',
              instead: 'Write labels under `labels:`. `ichor kubectl -- label node NODE KEY-` removes an old one.',
            },
          ],
  },
  containers: {
    values: ({ legacy, one }) => {
      const spec =
        valueAt(legacy, 'machine', 'baseRuntimeSpecOverrides') ?? one('CRIBaseRuntimeSpecConfig')['overrides'];
      return [['base runtime spec', spec === undefined ? undefined : JSON.stringify(spec)]];
    },
    consequences: () => [podsKeep('running containers keep the old base runtime spec')],
  },
};

export const MEMORIES: readonly Memory[] = Object.keys(BEHAVIOURS).filter((name): name is Memory => name in BEHAVIOURS);

/** Returns the remembered values that differ between two configs. */
export function transitionsOf(
  memory: Memory,
  [before, after]: readonly [ReadConfig, ReadConfig],
  digest: (value: string) => string,
): readonly Transition[] {
  const behaviour = BEHAVIOURS[memory];
  const earlier = new Map(behaviour.values(before));
  const later = new Map(behaviour.values(after));

  return [...new Set([...earlier.keys(), ...later.keys()])].flatMap((key) => {
    const from = earlier.get(key);
    const to = later.get(key);
    if (from === to) return [];

    const shown = withoutUndefined({
      from: shownMemoryValue(memory, key, from),
      to: shownMemoryValue(memory, key, to),
    });
    const transition = {
      memory,
      // A udev rule has no name, so the rule itself is its key.
      key: memory === 'udev' ? digest(key) : key,
      from: from && digest(from),
      ...(to !== undefined && { to: to && digest(to) }),
      shown: behaviour.placeOf === undefined ? undefined : shown,
    };

    return (behaviour.refine === undefined ? transition : behaviour.refine(transition, before, after)) ?? [];
  });
}

/** Returns undefined if there is no value, or if the memory's consequences need none. */
export function shownMemoryValue(memory: Memory, key: string, value: string | undefined): Shown | undefined {
  const place = BEHAVIOURS[memory].placeOf?.(key);

  return place === undefined || value === undefined ? undefined : showValue({ ...place, origin: 'node' }, value);
}

/** `earlier` are the aftereffects of this boot's earlier edits. An edit back to a value that the node has kept leaves nothing. */
export function aftereffectsOf(transition: Transition, earlier: readonly Aftereffect[] = []): readonly Aftereffect[] {
  const { from: _, shown, ...rest } = transition;
  const { memory, key, to } = transition;

  // A module keeps its first parameters through any number of edits. Pods that started since have the value in between.
  const kept = earlier.find((entry) => entry.kind === 'stays' && isSameSubject(entry, transition));
  const from = kept !== undefined && memory === 'module' ? kept.from : transition.from;
  const digests = { memory, key, from, ...(to !== undefined && { to }) };

  const consequences = BEHAVIOURS[memory].consequences({ ...rest, ...digests, ...shown });
  return consequences.map((consequence) => ({ ...consequence, ...digests }));
}

/** Returns each host entry as `ADDRESS NAME`. */
function hostEntriesOf({ legacy, all }: ReadConfig): readonly string[] {
  const entries = (address: string | undefined, names: readonly string[]): readonly string[] =>
    names.map((name) => `${address} ${name}`);

  return [
    ...listAt(legacy, 'machine', 'network', 'extraHostEntries').flatMap((entry) =>
      entries(textAt(entry, 'ip'), textsAt(entry, 'aliases')),
    ),
    ...all('StaticHostConfig').flatMap((document) => entries(textAt(document, 'name'), textsAt(document, 'hostnames'))),
  ];
}

function stays(text: string, instead?: string): Consequence {
  return { kind: 'stays', text, ...(instead !== undefined && { instead }) };
}

function podsKeep(text: string): Consequence {
  return stays(text, 'A pod that is created anew gets the new value.');
}
