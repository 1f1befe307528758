/** The simulated Image Factory's behaviours, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

export const FACTORY_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'image-factory',
    what: 'A factory knows only the schematics that were submitted to it; the public factory also knows the empty schematic. It serves no installer or ISO for any other. It rejects malformed schematics on submission, and unknown Talos versions and extensions at the first image request.',
    mark: 'read in source',
    source:
      'siderolabs/image-factory internal/frontend/http/registry.go, internal/profile/profile.go, internal/artifacts/manager.go, pkg/schematic/schematic.go',
  },
  {
    name: 'image-factory-offer',
    what: 'Every full Talos version, such as v1.13.9, exists. Extensions come from the catalogue. Schematic ids that the cluster file pins count as already submitted. Registry mirrors in a config are ignored.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'installer-missing',
    what: 'If the installer image is not found, an install retries for 130 s and fails, and the machine reboots unchanged. An upgrade call is rejected and changes nothing.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/pkg/containers/image/image.go (six attempts), internal/pkg/install/pull.go, siderolabs/go-retry exponential.go; texts of ImagePull from recordings 07',
  },
];
