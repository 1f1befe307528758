/** Reads the aspects of a node's config that matter when changing the Talos version. */
import { parseInstallerImage } from '../../images/urls.ts';
import { fieldsOf, textField } from '../../base/record.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { etcdOf } from '../../talos/effective/effective-config.ts';
import { defaultRuntimeOf, sealedVolumes } from '../../talos/effective/host.ts';
import { lackedDefaults } from '../machine-config/new-defaults.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { upgradePath } from '../../catalog/versions.ts';
import { newlyRefusedSettings } from '../../talos/validate/newly-refused.ts';
import { readTalosVersion } from './machine.ts';

export const configKindsFact: FactReaders<'configKinds'> = {
  async configKinds({ session, mode, options, wantedConfig }) {
    const config = mode === 'maintenance' ? undefined : await readActiveMachineConfig(session, options);
    if (config === undefined) return unread('it has no config');

    const documents = configValues(config.text) ?? [];
    const kinds = [...new Set(documents.flatMap((document) => textField(fieldsOf(document), 'kind') ?? []))];
    const [installer = ''] = documents.flatMap(
      (document) => textAt(document, 'machine', 'install', 'image') ?? textAt(document, 'installer', 'image') ?? [],
    );
    const image = parseInstallerImage(installer);
    const installed = {
      installedWith: image.talos,
      installerSchematic: image.kind === 'factory' ? image.schematicId : undefined,
    };

    const lacks = lackedDefaults(config.text);
    const sealed = sealedVolumes(documentsOf(documents));
    const wants = wantedConfig?.talos;
    const refusals =
      wants === undefined ? [] : refusalsOnTheWay(config.text, await readTalosVersion(session, options), wants);

    return read(
      {
        kinds,
        ...installed,
        lacks,
        etcd: ownEtcdSettings(documents),
        sealed: sealed.length > 0 ? sealed : undefined,
        defaultRuntime: defaultRuntimeOf(documentsOf(documents)),
        refusals: refusals.length > 0 ? refusals : undefined,
      },
      'MachineConfigs',
    );
  },
};

/** Keeps only the version of etcd's image, since a reference may have filled the rest, and reports contain this fact. */
function ownEtcdSettings(documents: readonly unknown[]) {
  const { args, image } = etcdOf(documentsOf(documents));
  if (image !== undefined) return { args, image: `etcd:${imageVersion(image) ?? 'unknown'}` };

  return args.length === 0 ? undefined : { args };
}

function refusalsOnTheWay(config: string, runs: string, wants: string) {
  return upgradePath(runs, wants)
    .map((talos) => ({ talos, settings: newlyRefusedSettings(config, { runs, next: talos }) }))
    .filter(({ settings }) => settings.length > 0);
}
