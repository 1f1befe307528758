/** The rendered machine config of a node, as planning and sending need it. */
import type { FeatureGate } from '../../catalog/features/feature.ts';
import type { Fields } from '../../base/record.ts';
import type { IsDefault } from './talos-defaults.ts';

/** With `running`, the result also has the form that fits that config. Without it, the result has all forms made so far. */
export type OlderForms = (running?: string) => readonly string[];

/** The result of rendering a node, as far as planning needs it. */
export interface WantedConfig {
  /** The config that a machine comes up with. */
  readonly config: string;
  /** The Talos version that it was rendered for. Absent: the one that the node runs. */
  readonly talos?: string;
  /** With the parts that features hold back at first: a node that runs this config is up to date as well. */
  readonly released?: string;
  /** What the node must have for that: once it does, `released` is what is wanted. */
  readonly gates?: readonly FeatureGate[];
  /**
   * The same config in the form of earlier Talos versions, newest first. An upgrade does not rewrite the config of a node, so a node that
   * was upgraded is up to date in the old form.
   */
  readonly older?: OlderForms;
  /** Tells which settings of one of these configs the file leaves to Talos' own default. Absent: the file asks for all of them. */
  readonly defaults?: (config: string) => IsDefault;
  /** Values in it that change each time: in their place a running node may have any value. */
  readonly ephemeral?: readonly string[];
  /** The parts of the config that the node's image needs, in the form of that Talos version. Absent: nothing is ever sent for it. */
  readonly imageNeeds?: (talos: string) => readonly Fields[];
}
