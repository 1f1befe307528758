/** What a machine keeps of the configs that it has had in this boot. `setting-behaviours.ts` has the sources. */
import type { ConfigFacts } from './config.ts';
import type { Run } from './state.ts';
import { flagAt, listAt, textAt } from './tree.ts';

/** Oldest first. */
export function configsOfBoot({ earlierConfigs = [], config }: Run): readonly ConfigFacts[] {
  return config === undefined ? earlierConfigs : [...earlierConfigs, config.facts];
}

/** The sysfs files that list their choices, with the text that they have at a boot. */
const CHOICES: Readonly<Record<string, string>> = {
  'sys.kernel.mm.transparent_hugepage.enabled': '[always] madvise never',
  'sys.kernel.mm.transparent_hugepage.defrag': 'always defer defer+madvise [madvise] never',
};

/** Talos cannot write such a text back, so the value and its status stay. */
export function kernelValuesOf(run: Run): readonly { id: string; current: string; original: string }[] {
  const valuesOf = ({ sysctls, sysfs }: ConfigFacts): readonly (readonly [string, string])[] => [
    ...Object.entries(sysctls).map(([key, value]) => [`proc.sys.${key}`, value] as const),
    ...Object.entries(sysfs).map(([key, value]) => [`sys.${key}`, value] as const),
  ];
  const stuck = (run.earlierConfigs ?? []).flatMap(valuesOf).filter(([id]) => id in CHOICES);
  const all = new Map([...stuck, ...(run.config === undefined ? [] : valuesOf(run.config.facts))]);

  return [...all].map(([id, current]) => ({ id, current, original: CHOICES[id] ?? '' }));
}

/** As a quantity of Kubernetes. Undefined if there are none. */
export function hugePagesOf({ sysctls }: ConfigFacts): string | undefined {
  const count = Number(sysctls['vm.nr_hugepages'] ?? 0);
  return count > 0 ? `${2 * count}Mi` : undefined;
}

export function forwardsDnsToHost({ documents }: ConfigFacts): boolean {
  return documents.some(
    (document) =>
      flagAt(document, 'machine', 'features', 'hostDNS', 'forwardKubeDNSToHost') ??
      flagAt(document, 'hostDNS', 'forwardKubeDNSToHost'),
  );
}

/** The taints of the kubelet's own config and argument, which it reads when it creates its Node. */
export function registrationTaints({ kubelet }: ConfigFacts): ConfigFacts['taints'] {
  const listed = ['extraConfig', 'config'].flatMap((field) => listAt(kubelet.rest, field, 'registerWithTaints'));
  const written = kubelet.extraArgs['register-with-taints']?.split(',').map((text) => text.split(/[=:]/));

  return [
    ...listed.map((taint) => [textAt(taint, 'key') ?? '', textAt(taint, 'value') ?? '', textAt(taint, 'effect') ?? '']),
    ...(written ?? []),
  ].map(([key = '', ...rest]) => {
    const [effect = '', value = ''] = rest.toReversed();
    return { key, effect, ...(value !== '' && { value }) };
  });
}
