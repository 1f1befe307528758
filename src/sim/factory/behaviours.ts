/** The simulated Image Factory's behaviours, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

export const FACTORY_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'image-factory',
    what: 'A factory knows the schematics that were submitted to it, the public one also the empty schematic. Until then machines get no installer and Proxmox no ISO. It refuses malformed schematics, and at the first request for an image unknown Talos versions and extensions.',
    mark: 'read in source',
    source:
      'siderolabs/image-factory internal/frontend/http/registry.go, internal/profile/profile.go, internal/artifacts/manager.go, pkg/schematic/schematic.go',
  },
  {
    name: 'image-factory-offer',
    what: 'Every version of Talos exists that is written whole (v1.13.9); extensions are those of the catalogue. Ids that the cluster file only names were submitted by somebody before. Registry mirrors in a config are not asked.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'installer-missing',
    what: 'An install whose installer is not found tries for 130 s, fails, and the machine reboots as it was. An upgrade call is refused, and nothing has changed.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/pkg/containers/image/image.go (six attempts), internal/pkg/install/pull.go, siderolabs/go-retry exponential.go; texts of ImagePull from recordings 07',
  },
];
