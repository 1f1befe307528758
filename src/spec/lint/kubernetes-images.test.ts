import { describe, expect, test } from 'vitest';
import { places } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules } from '../../../test/support/linted.ts';

describe('pinned Kubernetes images', () => {
  test.each([
    ['machine: { kubelet: { image: "ghcr.io/siderolabs/kubelet:latest" } }', 'has no version as its tag'],
    ['cluster: { apiServer: { image: "registry.k8s.io/kube-apiserver@sha256:00" } }', 'has no version as its tag'],
    ['cluster: { scheduler: { image: "registry.k8s.io/kube-scheduler:v1.30.0" } }', 'supports Kubernetes 1.31 to 1.36'],
  ])('%s is refused by a running Talos', async (patch, why) => {
    const findings = await lintWith(`patches:\n  - ${patch}\n`);

    expect(rules(findings)).toEqual(['error kubernetes-image-tag']);
    expect(findings[0]).toMatchObject({ message: expect.stringContaining(why), where: { line: 16 } });
  });

  test('a tag that differs from `kubernetes` is a warning, because the tag decides which version runs', async () => {
    const pinned = (tag: string): string =>
      `patches:\n  - machine: { kubelet: { image: "mirror.lan:5000/kubelet:${tag}@sha256:00" } }\n`;

    expect(rules(await lintWith(pinned('v1.35.1')))).toEqual(['warning kubernetes-image-differs']);
    expect(await lintWith(pinned('v1.36.3'))).toEqual([]);
  });

  test('a Kubernetes version that this Talos does not support is reported once, at the `kubernetes` key', async () => {
    expect(places(await lint(['v1.36.3', 'v1.29.0']))).toEqual(['error kubernetes-outside-range 5:13']);
  });
});

describe('the installer', () => {
  const image = (platform: string, tag = 'v1.13.9'): string =>
    `  - machine: { install: { image: "factory.talos.dev/${platform}-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:${tag}" } }\n`;

  test('is checked in the final config, so a later patch can correct an earlier one', async () => {
    expect(places(await lintWith(`patches:\n${image('nocloud')}`))).toEqual(['warning platform-mismatch 16:27']);
    expect(await lintWith(`patches:\n${image('nocloud', 'v1.12.0')}${image('metal')}`)).toEqual([]);
  });
});
