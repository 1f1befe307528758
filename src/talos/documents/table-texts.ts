/** The generated table of each minor. The compiler demands an entry for every release with `hasTables`. */
import type { TalosMinor } from '../../catalog/versions.ts';
import { json as table1_11 } from '../../gen/talos/1.11.ts';
import { json as table1_12 } from '../../gen/talos/1.12.ts';
import { json as table1_13 } from '../../gen/talos/1.13.ts';
import { json as table1_14 } from '../../gen/talos/1.14.ts';
import { json as table1_15 } from '../../gen/talos/1.15.ts';

export const TABLE_TEXTS: Readonly<Record<TalosMinor, string>> = {
  '1.11': table1_11,
  '1.12': table1_12,
  '1.13': table1_13,
  '1.14': table1_14,
  '1.15': table1_15,
};
