/** The node's Secure Boot state. */
import * as z from 'zod';
import { defineKind, flag, type ResourceKind } from './kind.ts';

export const securityKind: ResourceKind<{ readonly isSecureBoot: boolean }> = defineKind({
  namespace: 'runtime',
  type: 'SecurityStates.talos.dev',
  id: 'securitystate',
  schema: z.object({ secureBoot: flag }),
  map: ({ secureBoot }) => ({ isSecureBoot: secureBoot }),
});
