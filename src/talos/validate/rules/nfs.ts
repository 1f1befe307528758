/** Rules of an external volume's NFS mount (Talos' `config/types/block/external_volume_config.go`, 1.15). */
import { at, integer, isSet, isZero, text, type Field } from '../field.ts';
import type { RuleContext } from '../rule.ts';

const KIB = 1024;

export function nfsMount(nfs: Field, context: RuleContext): void {
  if (!isSet(nfs)) {
    context.error(nfs, 'mount.nfs is required');
    return;
  }

  if (text(at(nfs, 'server')) === '') context.error(at(nfs, 'server'), 'an NFS server is required');
  if (!text(at(nfs, 'path')).startsWith('/')) context.error(at(nfs, 'path'), 'an absolute path is required');

  for (const key of ['readSize', 'writeSize']) {
    const size = integer(at(nfs, key));
    if (size % KIB !== 0 || size > KIB * KIB)
      context.error(at(nfs, key), `${key} must be a multiple of ${KIB}, and at most ${KIB * KIB}`);
  }

  transports(nfs, context);
  version(nfs, context);
}

function transports(nfs: Field, context: RuleContext): void {
  const transport = at(nfs, 'transport');
  const forMount = at(nfs, 'mountTransport');
  if (isSet(transport) && isSet(forMount) && text(transport).endsWith('6') !== text(forMount).endsWith('6'))
    context.error(forMount, 'transport and mountTransport must have the same address family');

  const connections = at(nfs, 'connections');
  if (integer(connections) > 16) context.error(connections, 'connections must be between 1 and 16');
  if (integer(connections) > 0 && text(transport).startsWith('udp'))
    context.error(connections, 'connections needs TCP');
}

function version(nfs: Field, context: RuleContext): void {
  if ((text(at(nfs, 'version')) || '3') === '3') return;

  if (text(at(nfs, 'transport')).startsWith('udp')) context.error(at(nfs, 'transport'), 'NFS 4 needs TCP');
  for (const key of ['mountPort', 'mountTransport', 'locking']) {
    if (!isZero(at(nfs, key))) context.error(at(nfs, key), `${key} is for NFS 3 only`);
  }
}
