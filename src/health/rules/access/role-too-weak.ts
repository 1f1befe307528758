import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const roleTooWeak: Rule = {
  id: 'role-too-weak',
  component: 'client',
  title: "The client certificate's role does not allow this call",
  why: 'Changes need the role os:admin, and a few calls exist only in maintenance mode.',
  remedy: [conditional('ichor talosconfig'), ' creates a certificate with os:admin.'],
  texts: { talos: ['PermissionDenied … not authorized'] },
};
