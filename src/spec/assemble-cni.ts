/** Converts each form of `network.cni`, from a plain name to a custom chart, to the model. */
import { isRecord } from '../base/record.ts';
import { mirrorOf } from './chart-mirror.ts';
import type { Cni, CniWants } from './model.ts';
import type { DocumentInput } from './schema/document.ts';
import { resolveRelativeToFile } from './secret-reference.ts';

type CniInput = NonNullable<NonNullable<DocumentInput['network']>['cni']>;
type CniMapInput = Exclude<CniInput, string>;

export function cniOf(written: CniInput | undefined, file: string): Cni {
  if (written === undefined) return { kind: 'flannel' };
  if (written === 'flannel' || written === 'none') return { kind: written };
  if (typeof written === 'string') return { kind: 'none', install: { product: written } };
  if ('urls' in written) return { kind: 'custom', urls: written.urls };
  return { kind: 'none', install: assembleCniInstall(written, file) };
}

function assembleCniInstall(written: Exclude<CniMapInput, { urls: string[] }>, file: string): CniWants {
  if ('manifests' in written) return { product: 'manifests', manifests: resolveLocations(written.manifests, file) };
  if ('chart' in written) {
    const { name, repository, release, namespace = 'kube-system', version, values } = written.chart;
    const chart = {
      // Without a repository, the chart name is a path.
      name: repository === undefined ? resolveLocation(name, file) : name,
      release: release ?? name.replace(/\/+$/, '').split('/').at(-1) ?? name,
      namespace,
      ...(repository !== undefined && { repository }),
    };

    return { product: 'chart', chart, ...versionAndValues(version, values) };
  }

  if ('cilium' in written)
    return {
      product: 'cilium',
      ...versionAndValues(written.cilium.version, written.cilium.values),
      mirror: mirrorOf(written.cilium, file),
    };

  const { version, values, manifests } = written.calico;
  return {
    product: 'calico',
    ...versionAndValues(version, values),
    manifests: manifests && resolveLocations(manifests, file),
  };
}

function versionAndValues(version: string | undefined, values: unknown): Pick<CniWants, 'version' | 'values'> {
  return { ...(version !== undefined && { version }), ...(isRecord(values) && { values }) };
}

export function resolveLocations(places: readonly string[], file: string): readonly string[] {
  return places.map((place) => resolveLocation(place, file));
}

/** Resolves a relative path. URLs are unchanged. */
function resolveLocation(place: string, file: string): string {
  return /^[a-z]+:\/\//.test(place) ? place : resolveRelativeToFile(file, place);
}
