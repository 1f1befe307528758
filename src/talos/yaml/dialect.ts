/** Output differences between the YAML libraries of the Talos minors (1.11: yaml.v3, 1.12: yaml v4 rc.3, 1.13: rc.4, 1.14: rc.6, 1.15: 4.0.0). */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';

export interface YamlDialect {
  /** The quote style for strings that YAML 1.1 would read as booleans or base-60 numbers. */
  readonly oldWords: 'single' | 'double';
  /** yaml.v3 does not quote `<<`. */
  readonly quotesMergeWord: boolean;
  /** True if a multi-line string of only white space is quoted instead of written as a block scalar (yaml v4 and later). */
  readonly quotesBlankBlocks: boolean;
  /** The handling of a leading line break in a block scalar. yaml.v3 drops it. */
  readonly leadingBreak: 'lost' | 'hinted' | 'kept';
  /** True if a block scalar may have spaces at the end of a line, and its indentation hint is always right (yaml 4.0.0). */
  readonly hasExactBlocks?: boolean;
}

/** The Image Factory's dialect. Pass `single` for a factory built with go-yaml v4 rc.5 or later, and `double` for an older one. */
export function factoryDialect(oldWords: YamlDialect['oldWords']): YamlDialect {
  return { ...V4_RC4, oldWords };
}

const V3: YamlDialect = { oldWords: 'double', quotesMergeWord: false, quotesBlankBlocks: false, leadingBreak: 'lost' };
const V4_RC3: YamlDialect = { ...V3, quotesMergeWord: true, quotesBlankBlocks: true, leadingBreak: 'hinted' };
const V4_RC4: YamlDialect = { ...V4_RC3, leadingBreak: 'kept' };
const V4_RC6: YamlDialect = { ...V4_RC4, oldWords: 'single' };
const V4: YamlDialect = { ...V4_RC4, hasExactBlocks: true };

export function dialectOf(minor: TalosMinor): YamlDialect {
  if (isAtLeastMinor(minor, '1.15')) return V4;
  if (isAtLeastMinor(minor, '1.14')) return V4_RC6;
  if (isAtLeastMinor(minor, '1.13')) return V4_RC4;
  return isAtLeastMinor(minor, '1.12') ? V4_RC3 : V3;
}
