/** Images of Ichor's short-lived pods, pinned by digest. The cluster file may override them, for example with a mirror. */
import type { Cluster } from '../spec/model.ts';

const DEFAULTS = {
  test: 'docker.io/library/busybox:1.37.0@sha256:a7dbc319b1438115a207e11930dc4bb3e643dcb3ec0bdd694bb36cd8fad289ec',
  helm: 'docker.io/alpine/helm:3.22.1@sha256:8191701ad1f82ee3695c87211fcbfe6d7b1bb7df92ac1c8de9ccdb0995a6a2c1',
} as const;

export function podImages({
  podImages: written = {},
}: Pick<Cluster, 'podImages'>): Readonly<Record<keyof typeof DEFAULTS, string>> {
  return { test: written.test ?? DEFAULTS.test, helm: written.helm ?? DEFAULTS.helm };
}
