/** The API requests of the kubectl commands that scenarios type, for a simulation without sockets. Any other command is an error. */
import { parseArgs } from 'node:util';
import { KINDS } from '../../../src/sim/cluster/kinds.ts';

interface Request {
  readonly path: string;
  readonly method: string;
  readonly body?: string;
  readonly contentType?: string;
}

export function kubectlRequest(args: readonly string[]): Request {
  const options = { namespace: { type: 'string', short: 'n' }, replicas: { type: 'string' } } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [verb, first = '', second = ''] = positionals.flatMap((word) => word.split('/'));
  if (verb === 'cordon' || verb === 'uncordon')
    return patch(pathOf('node', first), { unschedulable: verb === 'cordon' });
  if (verb === 'scale') return patch(pathOf(first, second, values.namespace), { replicas: Number(values.replicas) });
  if (verb === 'delete') return { method: 'DELETE', path: pathOf(first, second, values.namespace), body: '{}' };

  throw new Error(`the simulated kubectl cannot ${args.join(' ')}`);
}

function patch(path: string, spec: object): Request {
  return {
    method: 'PATCH',
    path: `${path}?fieldManager=kubectl`,
    contentType: 'application/merge-patch+json',
    body: JSON.stringify({ spec }),
  };
}

function pathOf(type: string, name: string, namespace = 'default'): string {
  const found = KINDS.find(({ kind }) => kind.toLowerCase() === type);
  if (found === undefined) throw new Error(`the simulated cluster has no resource type ${type}`);
  const group = found.apiVersion === 'v1' ? '/api/v1' : `/apis/${found.apiVersion}`;
  return `${group}${found.isNamespaced ? `/namespaces/${namespace}` : ''}/${found.plural}/${name}`;
}
