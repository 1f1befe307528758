/** Rules of ContainerConfig (Talos' `config/types/container`, 1.14). Checks across containers are in `../whole-config.ts`. */
import { parseByteSize } from '../../values/sizes.ts';
import { byteLength, cleanPath, isBelow, quote } from '../checks.ts';
import type { Reason } from '../checks.ts';
import { at, integer, isSet, items, text } from '../field.ts';
import type { Field } from '../field.ts';
import { imageReference } from '../image-reference.ts';
import { all, refuseRepeats, since } from '../rule.ts';
import type { DocumentRules, RuleContext } from '../rule.ts';
import { containerLifecycle } from './container-lifecycle.ts';
import { MAX_USER_ID } from './volumes.ts';

export const containerRules: DocumentRules = {
  ContainerConfig: all(
    name,
    image,
    environment,
    mounts,
    devices,
    security,
    seccomp,
    runtimeSettings,
    dependsOn,
    containerLifecycle,
  ),
};

function name(document: Field, context: RuleContext): void {
  const field = at(document, 'name');
  const value = text(field);
  if (value === '') context.error(field, 'a name is required');
  else if (byteLength(value) > 63) context.error(field, 'the name is longer than 63 characters');
  else if (!/^[a-z0-9-]+$/.test(value))
    context.error(field, 'the name may hold only lower-case letters, digits and hyphens');
}

function image(document: Field, context: RuleContext): void {
  const field = at(document, 'image');
  if (text(field) === '') {
    context.error(field, 'an image is required');
    return;
  }

  const reference = imageReference(text(field), context.minor);
  if (reference === undefined) context.error(field, `${quote(text(field))} is not an image reference`);
  else if (!reference.hasDigest)
    context.warning(field, 'the image is not pinned by digest: what runs may change with a restart');
}

function environment(document: Field, context: RuleContext): void {
  for (const variable of items(at(document, 'environment'))) {
    if (!text(variable).includes('=')) context.error(variable, 'a variable must have the form KEY=value');
  }
}

function mounts(document: Field, context: RuleContext): void {
  const destinations = new Set<string>();
  for (const mount of items(at(document, 'mounts'))) {
    const kinds = mountKinds(mount);
    const [kind] = kinds;
    if (kind === undefined || kinds.length > 1) {
      context.error(
        mount,
        `a mount must be one of ${since(context, '1.15') ? 'volume' : 'userVolume'}, tmpfs and hostPath`,
      );
      continue;
    }

    const problems = mountProblems(at(mount, kind), kind);
    for (const [field, reason] of problems) context.error(field, reason);
    const destination = text(at(mount, kind, 'destination'));
    if (problems.length > 0) continue;

    if (destinations.has(destination))
      context.error(at(mount, kind, 'destination'), `two mounts are at ${quote(destination)}`);
    destinations.add(destination);
  }
}

/** `volume` succeeds `userVolume`, and wins if a mount has both. */
export function volumeKey(mount: Field): string {
  return isSet(at(mount, 'volume')) ? 'volume' : 'userVolume';
}

function mountKinds(mount: Field): readonly string[] {
  return [volumeKey(mount), 'tmpfs', 'hostPath'].filter((kind) => isSet(at(mount, kind)));
}

const RUNTIME_DEVICES =
  /^\/dev\/(?:console|core|fd|full|mqueue|null|ptmx|pts|random|shm|stderr|stdin|stdout|tty|urandom|zero)(?:\/|$)/;

function devices(document: Field, context: RuleContext): void {
  const volumes = items(at(document, 'devices')).map((device) => at(device, 'rawVolume'));
  const taken = items(at(document, 'mounts')).flatMap((mount) =>
    mountKinds(mount).map((kind) => cleanPath(text(at(mount, kind, 'destination')))),
  );

  for (const volume of volumes) {
    const destination = at(volume, 'destination');
    const path = text(destination);
    const overlapped = taken.find((other) => other === path || isBelow(path, other) || isBelow(other, path));
    taken.push(path);

    if (text(at(volume, 'name')) === '') context.error(at(volume, 'name'), 'rawVolume.name is required');
    if (!path.startsWith('/dev/') || path !== cleanPath(path))
      context.error(destination, 'the destination must be a plain path below /dev');
    else if (RUNTIME_DEVICES.test(path)) context.error(destination, `the container runtime reserves ${quote(path)}`);
    else if (overlapped !== undefined) context.error(destination, `${quote(path)} overlaps ${quote(overlapped)}`);
  }

  refuseRepeats(
    volumes.map((volume) => at(volume, 'name')),
    context,
  );
}

function seccomp(document: Field, context: RuleContext): void {
  const field = at(document, 'security', 'seccompProfile');
  const type = text(at(field, 'type')) || 'default';
  const hasProfile = text(at(field, 'localhostProfile')) !== '';

  if (!['default', 'unconfined', 'localhost'].includes(type))
    context.error(field, `the seccomp profile must be default, unconfined or localhost, not ${quote(type)}`);
  else if (hasProfile !== (type === 'localhost'))
    context.error(field, 'localhostProfile and the type localhost need each other');
}

const MOUNT_OPTIONS = new Set(['ro', 'rw', 'noexec', 'nosuid', 'nodev', 'noatime', 'rbind', 'rshared']);

function mountProblems(mount: Field, kind: string): readonly (readonly [Field, string])[] {
  const problems: (readonly [Field, string])[] = [];
  if ((kind === 'userVolume' || kind === 'volume') && text(at(mount, 'name')) === '')
    problems.push([at(mount, 'name'), 'the name of the volume is required']);

  for (const key of kind === 'hostPath' ? ['source', 'destination'] : ['destination']) {
    const reason = absolutePathProblem(text(at(mount, key)));
    if (reason !== undefined) problems.push([at(mount, key), reason]);
  }

  const options = items(at(mount, 'options'));
  for (const option of options) {
    if (!MOUNT_OPTIONS.has(text(option)))
      problems.push([option, `the mount option ${quote(text(option))} is not supported`]);
  }

  const given = options.map(text);
  if (given.includes('ro') && given.includes('rw'))
    problems.push([at(mount, 'options'), 'ro and rw are mutually exclusive']);
  return problems;
}

function absolutePathProblem(path: string): Reason {
  if (path === '') return 'a path is required';
  return path.startsWith('/') ? undefined : `${quote(path)} must be an absolute path`;
}

function security(document: Field, context: RuleContext): void {
  const field = at(document, 'security');
  const profile = text(at(field, 'profile')) || 'restricted';
  if (profile !== 'restricted' && profile !== 'privileged')
    context.error(at(field, 'profile'), `the profile must be restricted or privileged, not ${quote(profile)}`);
  const added = items(at(field, 'capabilities', 'add'));
  const dropped = items(at(field, 'capabilities', 'drop'));

  for (const capability of added) {
    const reason =
      text(capability) === 'ALL' ? 'ALL cannot be added: use profile: privileged' : capabilityProblem(text(capability));
    if (reason !== undefined) context.error(capability, reason);
    if (dropped.some((other) => text(other) === text(capability)))
      context.error(capability, `${quote(text(capability))} is both added and dropped`);
  }

  for (const capability of dropped) {
    const reason = text(capability) === 'ALL' ? undefined : capabilityProblem(text(capability));
    if (reason !== undefined) context.error(capability, reason);
  }
}

function capabilityProblem(capability: string): Reason {
  if (capability === '') return 'the name of a capability is required';
  if (capability.startsWith('CAP_')) return `write ${quote(capability)} without CAP_`;
  return /^[A-Z_]+$/.test(capability)
    ? undefined
    : `${quote(capability)} is not the name of a capability in capital letters`;
}

/** Checks the container's network, resources and user. */
function runtimeSettings(document: Field, context: RuleContext): void {
  const mode = at(document, 'network', 'mode');
  if (!['', 'none', 'host'].includes(text(mode)))
    context.error(mode, `the network mode must be none or host, not ${quote(text(mode))}`);

  for (const key of ['memory', 'swap']) {
    const limit = at(document, 'resources', 'limits', key);
    if (text(limit) !== '' && parseByteSize(text(limit)) === undefined)
      context.error(limit, `${quote(text(limit))} is not a size`);
  }

  const cpu = at(document, 'resources', 'limits', 'cpu');
  if (text(cpu) !== '' && !isMillicores(text(cpu)))
    context.error(cpu, 'the CPU limit must be a non-zero number of millicores, such as 1500m');

  for (const key of ['uid', 'gid']) {
    const id = at(document, 'runAs', key);
    if (integer(id) < 0) context.error(id, `${key} cannot be negative`);
    if (integer(id) > MAX_USER_ID) context.error(id, `${key} must be at most ${MAX_USER_ID}`);
  }
}

function isMillicores(value: string): boolean {
  const digits = /^([0-9]+)m$/.exec(value)?.[1];
  return digits !== undefined && BigInt(digits) > 0n && BigInt(digits) < 2n ** 64n;
}

const NETWORK_CONDITIONS = ['addresses', 'connectivity', 'hostname', 'etcfiles'];

/** Talos 1.15 has moved `dependsOn` below `lifecycle`, and still reads the old place. */
function dependsOnOf(document: Field): Field {
  const moved = at(document, 'lifecycle', 'dependsOn');
  return isSet(moved) ? moved : at(document, 'dependsOn');
}

export interface Dependency {
  readonly name: Field;
  readonly condition: Field;
}

/** The containers that this one waits for. Before Talos 1.15, each is only a name. */
export function dependenciesOf(document: Field): readonly Dependency[] {
  return items(at(dependsOnOf(document), 'containers')).map((item) => ({
    name: typeof item.value === 'string' ? item : at(item, 'name'),
    condition: at(item, 'condition'),
  }));
}

function dependsOn(document: Field, context: RuleContext): void {
  const field = dependsOnOf(document);
  const old = at(document, 'dependsOn');

  if (isSet(old) && isSet(at(document, 'lifecycle', 'dependsOn')))
    context.error(old, 'dependsOn and lifecycle.dependsOn are mutually exclusive');
  else if (isSet(old) && since(context, '1.15'))
    context.warning(old, 'dependsOn is deprecated: use lifecycle.dependsOn');

  for (const path of items(at(field, 'paths'))) {
    const reason = absolutePathProblem(text(path));
    if (reason !== undefined) context.error(path, reason);
  }

  const network = items(at(field, 'network'));
  for (const condition of network.length > 0 ? network : items(at(field, 'networks'))) {
    if (!NETWORK_CONDITIONS.includes(text(condition)))
      context.error(
        condition,
        `the condition must be one of ${NETWORK_CONDITIONS.join(', ')}, not ${quote(text(condition))}`,
      );
  }

  const dependencies = dependenciesOf(document);
  for (const { name: other, condition } of dependencies) {
    if (text(other) === '') context.error(other, 'the name of a container is required');
    else if (text(other) === text(at(document, 'name'))) context.error(other, 'a container cannot depend on itself');

    if (!['', 'running', 'succeeded'].includes(text(condition)))
      context.error(condition, `the condition must be running or succeeded, not ${quote(text(condition))}`);
  }

  if (since(context, '1.15'))
    refuseRepeats(
      dependencies.map((dependency) => dependency.name),
      context,
    );
}
