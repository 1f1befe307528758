/** The recorded inputs of Talos' config generator. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { TalosMinor } from '../../src/catalog/versions.ts';
import type { GenerateInput, GenerateOptions } from '../../src/talos/generate/input.ts';
import type { SecretsBundle } from '../../src/talos/secrets-bundle.ts';

export const fixtures = new URL('../fixtures/talos/generate/', import.meta.url);
const secrets = new URL('../fixtures/secrets/', import.meta.url);

/** As the fixtures write it down. */
interface Asked {
  readonly contract: string;
  readonly clusterName: string;
  readonly endpoint: string;
  readonly kubernetesVersion: string;
  readonly secrets: string;
  readonly options: AskedOptions;
}

interface AskedOptions extends GenerateOptions {
  readonly additionalSANs?: readonly string[];
  readonly cniName?: string;
  readonly cniURLs?: readonly string[];
  readonly skipUnattendedInstall?: boolean;
  readonly skipK8sEtcd?: boolean;
  readonly endpointList?: readonly string[];
  readonly patchAll?: readonly string[];
  readonly patchControlPlane?: readonly string[];
  readonly patchWorker?: readonly string[];
}

export function inputOf(
  minor: TalosMinor,
  name: string,
): { readonly input: GenerateInput; readonly asked: AskedOptions } {
  const asked: Asked = JSON.parse(readFileSync(new URL(`${minor}/${name}/input.json`, fixtures), 'utf8'));
  const bundle: SecretsBundle = parse(readFileSync(new URL(asked.secrets, secrets), 'utf8'));
  const { additionalSANs, cniName, cniURLs, patchAll, patchControlPlane, patchWorker, skipK8sEtcd, ...options } =
    asked.options;
  const input = {
    clusterName: asked.clusterName,
    endpoint: asked.endpoint,
    bundle,
    talos: `v${minor}.0`,
    contract: asked.contract,
    kubernetes: asked.kubernetesVersion,
    patches: { all: patchAll ?? [], controlplane: patchControlPlane ?? [], worker: patchWorker ?? [] },
    options: {
      ...options,
      ...(additionalSANs === undefined ? {} : { certSANs: additionalSANs }),
      ...(cniName === undefined ? {} : { cni: { name: cniName, urls: cniURLs ?? [] } }),
      ...(skipK8sEtcd === undefined ? {} : { skipKubernetes: skipK8sEtcd }),
    },
  };

  return { input, asked: asked.options };
}
