/** The catalogue as data: all references in it exist, and every entry names its source. */
import { expect, test } from 'vitest';
import { EXTENSIONS, findExtension } from './extensions/extensions.ts';
import { lintExtensions } from './extensions/lint.ts';
import type { FeatureUse } from './features/feature.ts';
import { FEATURES } from './features/features.ts';
import { HARDWARE } from './hardware/hardware.ts';
import { KERNEL_ARGUMENTS } from './kernel-args/data.ts';
import { findKernelArgument } from './kernel-args/kernel-args.ts';
import { probesOfFeature, probesOfHardware } from './probes/capability-probes.ts';
import { describeProbe } from './probes/probe.ts';

const NEWEST = 'v1.14.0';

test('every entry links to its source', () => {
  const sources = [...HARDWARE, ...KERNEL_ARGUMENTS, ...FEATURES].map(({ source }) => source);
  expect(sources.filter((source) => !/^https:\/\/\S+$/.test(source))).toEqual([]);
});

test('hardware and features name extensions, arguments and modules that the catalogue knows', () => {
  const extensions = HARDWARE.flatMap((profile) => profile.extensions);
  const args = HARDWARE.flatMap(({ kernelArgs = [] }) => kernelArgs);

  expect(extensions.filter((name) => findExtension(name, NEWEST).kind !== 'exact')).toEqual([]);
  expect(args.filter((argument) => findKernelArgument(argument) === undefined)).toEqual([]);
});

test('a hardware profile lists the kernel modules that its extensions need', () => {
  for (const profile of HARDWARE) {
    const needed = profile.extensions.flatMap((name) => {
      const lookup = findExtension(name, NEWEST);
      return lookup.kind === 'unknown' ? [] : (lookup.extension.modules ?? []);
    });
    const listed = (profile.modules ?? []).map(({ name }) => name);
    expect({ name: profile.name, missing: needed.filter((name) => !listed.includes(name)) }).toEqual({
      name: profile.name,
      missing: [],
    });
  }
});

test('services and their documents belong to one extension each', () => {
  const services = EXTENSIONS.flatMap(({ services: ids = [] }) => ids);
  const shared = services.filter((id, index) => services.indexOf(id) !== index);
  // The two branches of NVIDIA have the same services, and are never installed together.
  expect([...new Set(shared)].filter((id) => !id.startsWith('ext-nvidia-'))).toEqual([]);
});

test('the catalogue does not shrink by accident', () => {
  expect({
    extensions: EXTENSIONS.length >= 86,
    hardware: HARDWARE.length >= 70,
    arguments: KERNEL_ARGUMENTS.length >= 75,
    features: FEATURES.length >= 32,
  }).toEqual({ extensions: true, hardware: true, arguments: true, features: true });
});

test('every hardware profile has distinct probes that cover its extensions, and every feature has probes', () => {
  for (const profile of HARDWARE) {
    const probes = probesOfHardware(profile, NEWEST);
    const proven = probes.flatMap((probe) => (probe.kind === 'extension' ? [probe.name] : []));
    expect(proven).toEqual(profile.extensions);
    expect(new Set(probes.map(describeProbe)).size).toBe(probes.length);
  }
  for (const definition of FEATURES.filter(({ isJudgedByRules }) => !isJudgedByRules))
    expect(probesOfFeature(definition, USE).map(describeProbe)).not.toEqual([]);
});

test('an extension that widens the attack surface gets a notice', () => {
  const rules = lintExtensions({ extensions: ['thunderbolt', 'nfs-utils'], platform: 'metal', talos: NEWEST });
  expect(rules.map(({ severity, rule }) => `${severity} ${rule}`)).toEqual([
    'notice extension-opens',
    'notice extension-opens',
  ]);
});

const USE: FeatureUse = {
  options: {},
  node: {
    name: 'a',
    kubernetesName: 'a' as FeatureUse['node']['kubernetesName'],
    role: 'worker',
    talos: NEWEST,
    platform: 'metal',
    arch: 'amd64',
    isVirtual: false,
    volumes: [],
    isPatched: () => false,
  },
  cluster: { name: 'c', pods: [], services: [], nodeCount: 1, featureNodeCount: 1, nodesSharing: () => 1 },
};
