/**
 * The links that the spec requests for a node, with address, gateway and VIP assigned to the primary link. Both the checks and the renderer
 * use this, so they see the same links. A link is chosen by MAC, selector or explicit name, never by a guessed name.
 */
import { parseIp } from '../ip.ts';
import type { NodeSpec } from '../model.ts';
import { exactMac, linkForm, vlanLinkName } from './link-forms.ts';
import type { Addressing, LinkChoice, LinkForm, VlanForm, DesiredVip } from './link-forms.ts';

export interface DesiredVlan extends VlanForm {
  readonly name: string;
  readonly dhcp: boolean;
  readonly isPrimary: boolean;
}

export interface DesiredLink extends Omit<LinkForm, 'vlans' | 'ports'> {
  /** The link's name in the documents: its own, or an alias if it is chosen by MAC or selector. */
  readonly name: string;
  readonly dhcp: boolean;
  readonly isPrimary: boolean;
  readonly vlans: readonly DesiredVlan[];
  readonly ports: readonly DesiredPort[];
  /** The bond or bridge that this link is a port of. */
  readonly masterName?: string;
  readonly isBridgePort: boolean;
  /** The index in the node's `links`. Absent if the link is implied by the address. */
  readonly index?: number;
  /** True if the file identifies no link for the address, so any physical link matches. */
  readonly isAnyPhysical: boolean;
}

export interface DesiredPort {
  /** The port's name in the documents. */
  readonly name: string;
  readonly choice: LinkChoice;
  /** The port's index among the wanted links, if it has its own entry. */
  readonly link?: number;
}

/** The alias of the link that carries the node's address, if that link is chosen by MAC or selector. Patches may use it. */
export const PRIMARY_ALIAS = 'primary';

/** A cache, because both lint and render ask for each node's links. */
const linkCache = new WeakMap<NodeSpec, { readonly vip: string | undefined; readonly links: readonly DesiredLink[] }>();

/** `vip` is the cluster's VIP, passed only for control planes. */
export function desiredLinks(node: NodeSpec, vip: string | undefined): readonly DesiredLink[] {
  const before = linkCache.get(node);
  if (before !== undefined && before.vip === vip) return before.links;
  const links = findLinks(node, vip);
  linkCache.set(node, { vip, links });
  return links;
}

function findLinks(node: NodeSpec, vip: string | undefined): readonly DesiredLink[] {
  const written = node.links.map(linkForm);
  const place = locatePrimaryLink(node, written);
  const listed = written.map((form, index): LinkForm =>
    place.link === index && place.mac !== undefined ? { ...form, choice: { kind: 'mac', mac: place.mac } } : form,
  );
  const isImplied = place.link === undefined;
  const forms = isImplied ? [place.form, ...listed] : listed;
  const at = isImplied ? { link: 0 } : place;
  const names = linkNames(forms, at);
  const ports = portsOf(forms, names);

  return forms.map((form, index) => {
    const name = names[index] ?? '';
    const isPrimary = index === at.link && at.vlan === undefined;
    const masterName = masterOf(forms, { index, names, ports });
    const own = isPrimary ? withAddress(node, form, vip) : form;

    return {
      ...form,
      ...own,
      name,
      dhcp: own.dhcp ?? false,
      isPrimary,
      vlans: form.vlans.map((vlan, position) => {
        const carries = index === at.link && position === at.vlan;
        const placed = carries ? withAddress(node, vlan, vip) : vlan;
        const vlanName = vlan.name ?? vlanLinkName(name, vlan.id);
        return { ...vlan, ...placed, name: vlanName, dhcp: placed.dhcp ?? false, isPrimary: carries };
      }),
      ports: ports[index] ?? [],
      masterName,
      isBridgePort: forms.some(({ type }, group) => type === 'bridge' && names[group] === masterName),
      ...(!isImplied ? { index } : index > 0 && { index: index - 1 }),
      isAnyPhysical: isImplied && index === 0 && form.choice.kind === 'selector',
    };
  });
}

/** True if the links need nothing beyond Talos' default, which is DHCP on every connected link. */
export function isTalosDefault(links: readonly DesiredLink[]): boolean {
  const [only, ...others] = links;
  return only?.isAnyPhysical === true && others.length === 0 && only.dhcp && only.vips.length === 0;
}

type PrimaryLinkLocation =
  | { readonly link: number; readonly vlan?: number; readonly mac?: string }
  | { readonly link: undefined; readonly form: LinkForm };

function locatePrimaryLink(node: NodeSpec, forms: readonly LinkForm[]): PrimaryLinkLocation {
  const mac = node.identity.macs[0]?.toLowerCase();
  if (node.link !== undefined) {
    return (
      locateByName(node.link, forms) ?? { link: undefined, form: emptyLinkForm({ kind: 'name', name: node.link }) }
    );
  }

  const carrying = locateByAddress(node, forms);
  if (carrying !== undefined) return carrying;
  if (mac === undefined) {
    const index = forms.findIndex((form) => mayCarryNodeAddress(node, form) && !isPort(form, forms));
    return index >= 0
      ? { link: index }
      : { link: undefined, form: emptyLinkForm({ kind: 'selector', selector: { physical: true } }) };
  }

  const group = forms.findIndex(({ ports }) =>
    ports.some((port) => macOf(port) === mac || portHasMac(port, forms, mac)),
  );
  if (group >= 0) return { link: group };

  const index = forms.findIndex(({ choice }) => macOf(choice) === mac);
  if (index >= 0) return { link: index };

  // If the MAC is known, narrow `{physical: true}` to that card.
  const physical = forms.findIndex((form) => selectsAnyPhysicalLink(form.choice) && !isPort(form, forms));
  return physical >= 0 ? { link: physical, mac } : { link: undefined, form: emptyLinkForm({ kind: 'mac', mac }) };
}

function locateByName(name: string, forms: readonly LinkForm[]): PrimaryLinkLocation | undefined {
  const link = forms.findIndex(({ ownName }) => ownName === name);
  if (link >= 0) return { link };

  for (const [index, { ownName, vlans }] of forms.entries()) {
    const vlan = vlans.findIndex(
      (one) =>
        one.name === name ||
        (ownName !== undefined && [`${ownName}.${String(one.id)}`, vlanLinkName(ownName, one.id)].includes(name)),
    );
    if (vlan >= 0) return { link: index, vlan };
  }

  return undefined;
}

function locateByAddress(node: NodeSpec, forms: readonly LinkForm[]): PrimaryLinkLocation | undefined {
  const { address } = node;
  if (address.kind !== 'static') return undefined;

  const carries = ({ addresses }: Addressing): boolean => addresses.some((text) => ipOf(text) === address.ip);
  const link = forms.findIndex(carries);
  if (link >= 0) return { link };

  for (const [index, { vlans }] of forms.entries()) {
    const vlan = vlans.findIndex(carries);
    if (vlan >= 0) return { link: index, vlan };
  }

  return undefined;
}

/** Whether this link could carry the node's address. Used if the file gives neither MAC nor link name. */
function mayCarryNodeAddress({ address }: NodeSpec, form: LinkForm): boolean {
  if (form.type === 'dummy' || form.type === 'wireguard' || form.isIgnored || form.addresses.length > 0) return false;
  return address.kind === 'static' ? form.dhcp !== true : form.dhcp !== false;
}

function isPort(form: LinkForm, forms: readonly LinkForm[]): boolean {
  return form.master !== undefined || forms.some(({ ports }) => ports.some((port) => isSame(port, form)));
}

function portHasMac(port: LinkChoice, forms: readonly LinkForm[], mac: string): boolean {
  return forms.some((form) => isSame(port, form) && macOf(form.choice) === mac);
}

function isSame(port: LinkChoice, form: LinkForm): boolean {
  if (port.kind === 'name') return port.name === form.ownName;
  const mac = macOf(port);
  if (mac !== undefined) return macOf(form.choice) === mac;
  return JSON.stringify(port) === JSON.stringify(form.choice);
}

function selectsAnyPhysicalLink(choice: LinkChoice): boolean {
  return choice.kind === 'selector' && JSON.stringify(choice.selector) === '{"physical":true}';
}

function macOf(choice: LinkChoice): string | undefined {
  if (choice.kind === 'mac') return choice.mac;
  return choice.kind === 'selector' ? exactMac(choice.selector) : undefined;
}

function emptyLinkForm(choice: LinkChoice): LinkForm {
  return {
    type: 'physical',
    choice,
    ownName: choice.kind === 'name' ? choice.name : undefined,
    options: {},
    ports: [],
    vlans: [],
    isIgnored: false,
    addresses: [],
    routes: [],
    dhcpOptions: {},
    vips: [],
    rest: {},
  };
}

function withAddress(node: NodeSpec, holder: Addressing, vip: string | undefined): Addressing {
  const shared: readonly DesiredVip[] =
    vip === undefined ? holder.vips : [{ ip: vip, rest: {} }, ...holder.vips.filter(({ ip }) => ip !== vip)];
  const { address, gateway } = node;
  if (address.kind !== 'static') return { ...holder, vips: shared, dhcp: holder.dhcp ?? true };

  const cidr = `${address.ip}/${address.prefix}`;
  const alreadyHasAddress = holder.addresses.some((text) => ipOf(text) === address.ip);
  const addresses = alreadyHasAddress
    ? holder.addresses.map((text) => (ipOf(text) === address.ip && isHostRoute(text) ? cidr : text))
    : [cidr, ...holder.addresses];
  const needsGateway =
    gateway !== undefined && hasAddressInGatewayFamily(gateway, addresses) && !hasDefaultRoute(gateway, holder);
  const routes = needsGateway ? [{ gateway, rest: {} }, ...holder.routes] : holder.routes;

  return { ...holder, vips: shared, addresses, routes, dhcp: holder.dhcp ?? false };
}

function ipOf(cidr: string): string {
  return cidr.split('/')[0] ?? cidr;
}

/** A bare address in `links` gets /32 or /128, but the node's own address should keep its subnet prefix. */
function isHostRoute(cidr: string): boolean {
  return cidr.endsWith('/32') || cidr.endsWith('/128');
}

/** A gateway is usable only if the link has an address of the same IP family. */
function hasAddressInGatewayFamily(gateway: string, addresses: readonly string[]): boolean {
  return addresses.some((text) => parseIp(ipOf(text))?.kind() === parseIp(gateway)?.kind());
}

function hasDefaultRoute(gateway: string, { routes }: Addressing): boolean {
  return routes.some(
    (route) =>
      route.destination === undefined &&
      (route.gateway === undefined || parseIp(route.gateway)?.kind() === parseIp(gateway)?.kind()),
  );
}

/** Kernel-assigned names. Using one as an alias could collide with another link. */
const KERNEL_NAME = /^(lo|eth\d|en[opsx]|wl|ww|ib|bond\d|br\d|veth|dummy\d|tun|tap|wg\d|vlan\d|usb\d)/;

function linkNames(forms: readonly LinkForm[], primary: { readonly link: number }): readonly string[] {
  const taken = new Set(
    forms.flatMap(({ ownName, ports, vlans }) => [
      ...(ownName === undefined ? [] : [ownName]),
      ...ports.flatMap((port) => (port.kind === 'name' ? [port.name] : [])),
      ...vlans.flatMap(({ name }) => (name === undefined ? [] : [name])),
    ]),
  );
  return forms.map(({ choice, ownName }, index) => {
    if (choice.kind === 'name') return choice.name;
    if (ownName !== undefined && !KERNEL_NAME.test(ownName)) return ownName;
    return freeName(index === primary.link ? PRIMARY_ALIAS : `link${index}`, taken);
  });
}

function freeName(wanted: string, taken: Set<string>): string {
  let name = wanted;
  for (let count = 1; taken.has(name); count += 1) name = `${wanted}-${count}`;
  taken.add(name);
  return name;
}

function portsOf(forms: readonly LinkForm[], names: readonly string[]): readonly (readonly DesiredPort[])[] {
  const taken = new Set([...names, ...forms.flatMap(({ ownName }) => (ownName === undefined ? [] : [ownName]))]);
  for (const { ports } of forms) for (const port of ports) if (port.kind === 'name') taken.add(port.name);

  return forms.map((form, group) => {
    const declaredPorts = forms.flatMap((one, link): readonly DesiredPort[] =>
      one.master !== undefined && one.master === form.ownName && !form.ports.some((port) => isSame(port, one))
        ? [{ name: names[link] ?? '', choice: one.choice, link }]
        : [],
    );
    const listed = form.ports.map((choice, position): DesiredPort => {
      const link = forms.findIndex((one) => isSame(choice, one));
      if (link >= 0) return { name: names[link] ?? '', choice: forms[link]?.choice ?? choice, link };
      if (choice.kind === 'name') return { name: vlanNamed(choice.name, forms, names), choice };
      return { name: freeName(`${names[group] ?? 'link'}-port${position}`, taken), choice };
    });

    return [...listed, ...declaredPorts];
  });
}

/** Translates a VLAN's `parent.id` name in the cluster file to its name in the documents. */
function vlanNamed(name: string, forms: readonly LinkForm[], names: readonly string[]): string {
  for (const [index, { ownName, vlans }] of forms.entries()) {
    const vlan = vlans.find(({ id }) => ownName !== undefined && `${ownName}.${String(id)}` === name);
    if (vlan !== undefined) return vlan.name ?? vlanLinkName(names[index] ?? '', vlan.id);
  }
  return name;
}

function masterOf(
  forms: readonly LinkForm[],
  {
    index,
    names,
    ports,
  }: {
    readonly index: number;
    readonly names: readonly string[];
    readonly ports: readonly (readonly DesiredPort[])[];
  },
): string | undefined {
  const group = ports.findIndex((list) => list.some(({ link }) => link === index));
  return group >= 0 ? names[group] : forms[index]?.master;
}
