/** The rendered machine config of a node, as planning and sending need it. */
import type { FeatureGate } from '../../catalog/features/feature.ts';
import type { Fields } from '../../base/record.ts';
import type { AddressPin } from '../../spec/node-address.ts';
import type { IsDefault } from './talos-defaults.ts';

/**
 * Returns the config in older formats. Given `running`, the result includes a variant that matches that config's format. Otherwise it has all
 * variants rendered so far.
 */
export type OlderForms = (running?: string) => readonly string[];

/** The result of rendering a node, as far as planning needs it. */
export interface WantedConfig {
  /** The machine's initial config. */
  readonly config: string;
  /** There is no cluster file, so whatever config the node runs is the wanted one. */
  readonly followsNode?: true;
  /** The Talos version that the config was rendered for. Default: the node's running version. */
  readonly talos?: string;
  /** The config including the parts that features initially hold back. A node that runs it is also up to date. */
  readonly released?: string;
  /** The prerequisites of `released`. Once the node meets them, `released` is the wanted config. */
  readonly gates?: readonly FeatureGate[];
  /**
   * The same config in the form of earlier Talos versions, newest first. An upgrade does not rewrite the config of a node, so a node that
   * was upgraded is up to date in the old form.
   */
  readonly older?: OlderForms;
  /** Identifies the settings in a config that are Talos defaults, not set by the file. If absent, every setting counts as set by the file. */
  readonly defaults?: (config: string) => IsDefault;
  /** Keeps in `form`, one of the config's formats, what a running node should not lose. */
  readonly correction?: (form: string, running: string, wanted: WantedConfig) => string;
  /** A node that runs on another address stays there, whatever this pins. */
  readonly pin?: AddressPin;
  /** Its secrets are replaced by placeholders, so Talos' types can no longer encode it. */
  readonly isRedacted?: boolean;
  /** Values that change with every render. A running node may have any value in their place. */
  readonly ephemeral?: readonly string[];
  /** The config fragments that the node's image needs, in that Talos version's format. If absent, none are sent. */
  readonly imageNeeds?: (talos: string) => readonly Fields[];
}
