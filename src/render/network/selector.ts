/** Renders link selectors in both Talos formats: the v1alpha1 `deviceSelector`, and the CEL expression of `LinkAliasConfig`. */
import { IchorError } from '../../base/errors.ts';
import type { LinkChoice } from '../../spec/network/link-forms.ts';
import type { Fragment } from '../setting.ts';

/** The CEL expression that selects the link, or undefined if the link is chosen by name. */
export function linkExpression(choice: LinkChoice): string | undefined {
  if (choice.kind === 'name') return undefined;
  if (choice.kind === 'mac') return `mac(link.permanent_addr) == "${choice.mac}"`;
  const { match } = choice.selector;
  return typeof match === 'string' ? match : selectorExpression(choice.selector);
}

/**
 * The v1alpha1 selector for a link. `isShared` means that a VLAN or bond has the same hardware address, so Talos could select the wrong
 * link (`DeviceConfigController.selectDevices`).
 */
export function deviceSelector(choice: LinkChoice, isShared: boolean): Fragment | undefined {
  if (choice.kind === 'name') return undefined;
  if (choice.kind === 'mac') {
    return isShared ? { permanentAddr: choice.mac } : { hardwareAddr: choice.mac };
  }

  if (choice.selector['match'] !== undefined) {
    throw new IchorError('invalid-input', 'a link is selected by an expression, which needs Talos 1.12 or later', {
      hint: 'Use mac, or a selector with busPath, driver, pciID or physical.',
    });
  }

  return choice.selector;
}

function selectorExpression(selector: Fragment): string {
  return Object.entries(selector)
    .map(([key, value]) => selectorTerm(key, value))
    .join(' && ');
}

function selectorTerm(key: string, value: unknown): string {
  switch (key) {
    case 'hardwareAddr':
      return `glob(${lower(value)}, mac(link.hardware_addr))`;
    case 'permanentAddr':
      return `glob(${lower(value)}, mac(link.permanent_addr))`;
    case 'busPath':
      return `glob(${JSON.stringify(value)}, link.bus_path)`;
    case 'pciID':
      return `glob(${JSON.stringify(value)}, link.pciid)`;
    case 'driver':
      return `glob(${JSON.stringify(value)}, link.driver)`;
    case 'physical':
      return value === false ? '!(link.kind == "" && link.type == 1)' : 'link.kind == "" && link.type == 1';
    default:
      throw new IchorError('invalid-input', `a link cannot be selected by ${key}`, {
        hint: 'Talos supports busPath, hardwareAddr, permanentAddr, pciID, driver and physical. Talos 1.12 adds match, an expression.',
      });
  }
}

/** Quotes a MAC address for CEL, in lower case because Talos prints it that way. */
function lower(value: unknown): string {
  return JSON.stringify(String(value).toLowerCase());
}
