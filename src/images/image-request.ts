/** Types for a node's image request and for the components of the resulting image. */
import type { ExtensionUse } from '../catalog/extensions/lint.ts';
import type { MetaValue } from '../talos/meta/transport.ts';
import type { SchematicCustomization, SchematicOverlay } from '../talos/schematic/schematic.ts';
import type { Arch } from './urls.ts';

export interface ImageRequest {
  readonly talos: string;
  readonly platform: string;
  readonly arch: Arch;
  readonly secureboot?: boolean;
  /** Hardware profile names from the catalogue. */
  readonly hardware?: readonly string[];
  /** With or without `siderolabs/`. */
  readonly extensions?: readonly string[];
  /** `-key` and `-key=value` remove a profile's argument or, failing that, one of the imager's defaults. */
  readonly kernelArgs?: readonly string[];
  readonly meta?: readonly MetaValue[];
  readonly overlay?: SchematicOverlay;
  readonly bootloader?: SchematicCustomization['bootloader'];
  readonly embeddedMachineConfiguration?: string;
  /** The id of an existing schematic. It overrides all schematic settings above. */
  readonly schematic?: string;
  /** A custom installer image to use instead of the factory's. */
  readonly installer?: string;
  readonly factory?: string;
  readonly pxeFactory?: string;
  readonly registry?: string;
  /** Additional facts for the lint of extensions. */
  readonly use?: Pick<ExtensionUse, 'serviceConfigs' | 'modules' | 'addons' | 'isVirtual'>;
}

export interface ImagePart {
  readonly kind: 'extension' | 'kernel-argument' | 'kernel-module' | 'sysctl' | 'meta' | 'overlay';
  readonly text: string;
  /** The setting that added this component: `hardware amd-gpu`, `feature tailscale`, `image.extensions` … */
  readonly because: string;
  readonly purpose: string;
  readonly source?: string;
}
