/** The settings of Calico's operator. */
import { anyFields, fields, optionalText } from './fields.ts';
import { defineKind } from './kind.ts';

/** The spec keeps all its fields, since an import writes it into the cluster file. */
export const CALICO_INSTALLATIONS = defineKind('operator.tigera.io/v1', 'installations', () => ({
  spec: anyFields,
  status: fields({ calicoVersion: optionalText }),
}));
