/** The node's Secure Boot and SELinux state. */
import * as z from 'zod';
import { defineKind, flag, text, type ResourceKind } from './kind.ts';

export const securityKind: ResourceKind<{ readonly isSecureBoot: boolean; readonly enforcesSelinux: boolean }> =
  defineKind({
    namespace: 'runtime',
    type: 'SecurityStates.talos.dev',
    id: 'securitystate',
    schema: z.object({ secureBoot: flag, selinuxState: text }),
    map: ({ secureBoot, selinuxState }) => ({
      isSecureBoot: secureBoot,
      enforcesSelinux: selinuxState === 'enabled, enforcing',
    }),
  });
