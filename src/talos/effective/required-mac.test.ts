import { expect, test } from 'vitest';
import { aliasSelector } from './entries.ts';

const MAC = '00:23:24:00:00:01';
const PERMANENT = `mac(link.permanent_addr) == "${MAC}"`;
const CURRENT = `mac(link.hardware_addr) == "${MAC}"`;

test.each([
  [`${PERMANENT} || (${CURRENT} && (link.slave_kind != "bond" || link.alias == "ethSel0"))`, MAC],
  [`glob("${MAC}", mac(size(link.permanent_addr) > 0 ? link.permanent_addr : link.hardware_addr))`, MAC],
  [`(${PERMANENT} || ${CURRENT}) && link.driver != "a || b"`, MAC],
  [`${PERMANENT} || link.driver == "igb"`, undefined],
  [`${PERMANENT} || ${CURRENT.replace('01"', '02"')}`, undefined],
  [`!(${PERMANENT})`, undefined],
  [`(${PERMANENT} || ${CURRENT}) == (link.type == 1)`, undefined],
  [PERMANENT.replace('==', '!='), undefined],
  [`link.type == 1 ? true : link.mtu > 0 && ${PERMANENT}`, undefined],
])('the selector %s requires the MAC address %s', (match, mac) => {
  expect(aliasSelector({ selector: { match } })).toEqual(
    mac === undefined ? { kind: 'selector', selector: { match } } : { kind: 'mac', mac },
  );
});
