import { expect, test } from 'vitest';
import type { Resource } from '../../talos-api/resource.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { unappliedArguments } from './pod-arguments.ts';

const COMMAND = [
  '/usr/local/bin/kube-apiserver',
  '--enable-admission-plugins=NodeRestriction,AlwaysPullImages',
  '--service-account-issuer=https://a.example',
  '--service-account-issuer=https://b.example',
  '--tls-min-version=VersionTLS13',
];

test.each([
  ['the same value', { 'tls-min-version': 'VersionTLS13' }, []],
  ['a list that Talos has merged with its own', { 'enable-admission-plugins': ' AlwaysPullImages' }, []],
  ['a repeated argument', { 'service-account-issuer': ['https://b.example', 'https://a.example'] }, []],
  ["Talos' own value in its place", { 'tls-min-version': 'VersionTLS12' }, ['tls-min-version']],
  ['no such argument', { 'event-ttl': '2h' }, ['event-ttl']],
])('a manifest with %s', (_, extraArgs, unapplied) => {
  const wanted = { spec: { spec: { containers: [{ command: COMMAND }] } } } as Resource;
  const config = effectiveConfig([{ machine: { type: 'controlplane' }, cluster: { apiServer: { extraArgs } } }]);

  expect(unappliedArguments({ name: 'kube-apiserver', wanted }, config)).toEqual(unapplied);
});
