/** The subset of the Proxmox REST API that Ichor uses. Responses have the same format and texts as the real API. */
import type { ProxmoxState } from './state.ts';
import { data, refusal, type ApiReply, type Parameters } from './replies.ts';
import { VM_ROUTES, storagePermissionError, type Route } from './vm-api.ts';

export interface ApiRequest {
  readonly method: string;
  /** The path below `/api2/json`. */
  readonly path: string;
  readonly form?: string;
  readonly authorization?: string;
}

const ROUTES: readonly Route[] = [
  {
    name: 'version',
    method: 'GET',
    path: '/version',
    answer: ({ definition: { version = '9.1' } }) => data({ version: `${version}.4`, release: version }),
  },
  { name: 'permissions', method: 'GET', path: '/access/permissions', answer: permissions },
  { name: 'nextid', method: 'GET', path: '/cluster/nextid', answer: nextId },
  { name: 'resources', method: 'GET', path: '/cluster/resources', answer: resources },
  { name: 'mappings', method: 'GET', path: '/cluster/mapping/:kind', answer: mappings },
  ...VM_ROUTES,
  { name: 'network', method: 'GET', path: '/nodes/:node/network', answer: network },
  { name: 'storage', method: 'GET', path: '/nodes/:node/storage', answer: storages },
  { name: 'content', method: 'GET', path: '/nodes/:node/storage/:storage/content', answer: content },
  { name: 'download-url', method: 'POST', path: '/nodes/:node/storage/:storage/download-url', answer: download },
  { name: 'query-url-metadata', method: 'GET', path: '/nodes/:node/query-url-metadata', answer: metadata },
  { name: 'task', method: 'GET', path: '/nodes/:node/tasks/:upid/status', answer: task },
];

/** Resolves a request to the call's name and a function that executes it. */
export function routeOf({ method, path, form = '', authorization }: ApiRequest): {
  readonly name: string;
  answer(state: ProxmoxState): ApiReply;
} {
  const [place = '', query = ''] = path.split('?');
  for (const route of ROUTES) {
    const found = route.method === method ? matchRoute(route.path, place) : undefined;
    if (found === undefined) continue;

    const parameters = {
      ...Object.fromEntries(new URLSearchParams(form)),
      ...Object.fromEntries(new URLSearchParams(query)),
      ...found,
    };

    return {
      name: route.name,
      answer: (state) =>
        authenticationError(authorization) ?? whyNoNode(state, parameters) ?? route.answer(state, parameters),
    };
  }

  return { name: 'unknown', answer: () => refusal(501, `Method '${method} ${place}' not implemented`) };
}

function matchRoute(pattern: string, path: string): Parameters | undefined {
  const wanted = pattern.split('/');
  const given = path.split('/');
  if (wanted.length !== given.length) return undefined;

  const pathParameters: Record<string, string> = {};
  for (const [index, word] of wanted.entries()) {
    const segment = decodeURIComponent(given[index] ?? '');
    if (word.startsWith(':')) pathParameters[word.slice(1)] = segment;
    else if (word !== segment) return undefined;
  }

  return pathParameters;
}

/** Any token of the right form is accepted: its owner does not matter here. */
function authenticationError(authorization: string | undefined): ApiReply | undefined {
  if (authorization === undefined) return refusal(401, 'No ticket');
  return /^PVEAPIToken=[^\s!=]+@[^\s!=]+![\w.-]+=[0-9a-f-]{36}$/.test(authorization)
    ? undefined
    : refusal(401, 'Authentication failed!');
}

function whyNoNode({ definition, offlineHosts }: ProxmoxState, { node }: Parameters): ApiReply | undefined {
  if (node !== undefined && offlineHosts.has(node)) return refusal(595, 'No route to host');
  return node === undefined || definition.nodes.includes(node)
    ? undefined
    : refusal(
        500,
        `hostname lookup '${node}' failed - failed to get address info for: ${node}: Name or service not known`,
      );
}

/** The privileges needed to create VMs, a subset of an administrator's. */
const PRIVILEGES = [
  ...['Allocate', 'Audit', 'PowerMgmt'].map((word) => `VM.${word}`),
  ...['CDROM', 'CPU', 'Cloudinit', 'Disk', 'HWType', 'Memory', 'Network', 'Options'].map((word) => `VM.Config.${word}`),
  ...['Allocate', 'AllocateSpace', 'AllocateTemplate', 'Audit'].map((word) => `Datastore.${word}`),
  ...['AccessNetwork', 'Audit', 'Modify'].map((word) => `Sys.${word}`),
  'SDN.Use',
  'Mapping.Use',
];

function permissions({ definition: { lacks = [] } }: ProxmoxState, { path = '/' }: Parameters): ApiReply {
  const held = PRIVILEGES.filter((privilege) => !lacks.includes(privilege));
  return data({ [path]: Object.fromEntries(held.map((privilege) => [privilege, 1])) });
}

function nextId(state: ProxmoxState, { vmid }: Parameters): ApiReply {
  return state.vm(Number(vmid)) === undefined
    ? data(vmid)
    : refusal(400, 'Parameter verification failed.', { vmid: `VM ${vmid} already exists` });
}

function resources(state: ProxmoxState, { type }: Parameters): ApiReply {
  const { nodes, memoryBytes: maxmem = 2 ** 44 } = state.definition;
  const guests = state.vms().map((vm) => ({
    id: `qemu/${vm.vmid}`,
    type: 'qemu',
    vmid: vm.vmid,
    node: vm.node,
    status: state.isRunning(vm) ? 'running' : 'stopped',
    maxmem: Number(vm.config['memory'] ?? 512) * 2 ** 20,
  }));
  const hosts = nodes.map((node) => ({ id: `node/${node}`, type: 'node', node, status: 'online', maxmem }));

  return data(type === 'vm' ? guests : [...guests, ...hosts]);
}

function mappings({ definition }: ProxmoxState, { kind, 'check-node': node = '' }: Parameters): ApiReply {
  const found = (definition.mappings ?? []).filter((mapping) => mapping.kind === kind);
  const absent = [{ severity: 'warning', message: `No mapping for node ${node}.` }];
  return data(
    found.map(({ id, nodes }) => ({ id, [kind === 'usb' ? 'errors' : 'checks']: nodes.includes(node) ? [] : absent })),
  );
}

/** Lists the host's bridges. An entry has `mtu` only if the bridge's configuration sets one. */
function network({ definition: { bridges = {} } }: ProxmoxState): ApiReply {
  return data(
    Object.entries(bridges).map(([iface, mtu]) => ({
      iface,
      type: 'bridge',
      ...(mtu !== 1500 && { mtu: String(mtu) }),
    })),
  );
}

function storages({ definition }: ProxmoxState): ApiReply {
  return data(
    definition.storages.map(({ name, content: kinds }) => ({
      storage: name,
      content: kinds.join(','),
      active: 1,
      enabled: 1,
    })),
  );
}

function content(state: ProxmoxState, { storage = '', content: kind }: Parameters): ApiReply {
  const volumes = kind === 'images' ? state.volumes().map((volid) => ({ volid, size: 2 ** 30 })) : [];
  const files = [...state.images].flatMap(([volid, { sizeBytes }]) =>
    volid.includes(`:${kind}/`) ? { volid, size: sizeBytes } : [],
  );

  return (
    storagePermissionError(state, storage) ??
    data([...volumes, ...files].filter(({ volid }) => volid.startsWith(`${storage}:`)))
  );
}

function download(state: ProxmoxState, parameters: Parameters): ApiReply {
  const { node = '', storage = '', content: kind = '', url = '', filename = '' } = parameters;
  if (!(kind === 'import' ? /\.(qcow2|raw|vmdk|ova)$/ : /\.(iso|img)$/).test(filename))
    return refusal(400, 'Parameter verification failed.', { filename: 'wrong file extension' });
  if (!state.definition.storages.some(({ name, content: kinds }) => name === storage && kinds.includes(kind)))
    return refusal(500, `storage '${storage}' is not configured for content-type '${kind}'`);
  return data(state.download(node, `${storage}:${kind}/${filename}`, url));
}

function metadata({ definition }: ProxmoxState, { url = '' }: Parameters): ApiReply {
  const iso = definition.isoAt(url);
  return iso === undefined
    ? refusal(500, "invalid server response: '404 Not Found'")
    : data({ filename: url.split('/').at(-1), size: iso.sizeBytes, mimetype: 'application/octet-stream' });
}

function task(state: ProxmoxState, { node, upid = '' }: Parameters): ApiReply {
  const found = state.task(upid);
  if (found === undefined) return refusal(400, 'Parameter verification failed.', { upid: 'no such task' });
  const end = found.exit === undefined ? { status: 'running' } : { status: 'stopped', exitstatus: found.exit };
  return data({ upid, node, ...end });
}
