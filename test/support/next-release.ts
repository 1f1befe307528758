/** Versions that are newer than everything in Ichor's tables, whichever release is the newest. */
import { parseVersion } from '../../src/catalog/version.ts';
import { NEWEST } from '../../src/catalog/versions.ts';

const nextMinor = (version: string): string => `v1.${parseVersion(version).minor + 1}.0`;

export const NEXT_TALOS = nextMinor(NEWEST.minor);
export const NEXT_KUBERNETES = nextMinor(NEWEST.kubernetesNewest);
