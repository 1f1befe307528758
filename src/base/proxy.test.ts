import { expect, test } from 'vitest';
import { createProxySelector } from './proxy.ts';

test.each([
  ['', 'https://factory.example', true],
  ['', 'https://localhost:8443', false],
  ['', 'https://127.0.0.53', false],
  ['', 'https://[::1]:6443', false],
  ['*', 'https://factory.example', false],
  ['lan.example', 'https://lan.example', false],
  ['other, LAN.example', 'https://a.lan.example', false],
  ['lan.example', 'https://plan.example', true],
  ['.lan.example', 'https://lan.example', true],
  ['*.lan.example', 'https://a.lan.example', false],
  ['lan.example:443', 'https://lan.example', false],
  ['lan.example:80', 'https://lan.example', true],
  ['10.0.4.0/24', 'https://10.0.4.101:6443', false],
  ['10.0.4.0/24', 'https://10.0.5.101:6443', true],
  ['10.0.4.101:6443', 'https://10.0.4.101:6443', false],
  ['4.101,10.0.4.0/99,10.0.4.0/,,', 'https://10.0.4.101:6443', true],
  ['fd00::/8', 'https://[fd00::1]:6443', false],
  ['[fd00::1]:6443', 'https://[fd00:0::1]:6443', false],
])('with NO_PROXY=%s, %s goes through the proxy: %s', (NO_PROXY, address, isProxied) => {
  const proxy = createProxySelector({ HTTPS_PROXY: 'proxy.example:3128', NO_PROXY })(new URL(address));

  expect(proxy).toEqual(isProxied ? { origin: 'http://proxy.example:3128' } : undefined);
});

test('each scheme uses its own proxy variable, in upper or lower case', () => {
  const secure = new URL('https://a.example');
  const plain = new URL('http://a.example');

  expect(createProxySelector({ https_proxy: 'https://p' })(secure)).toEqual({ origin: 'https://p' });
  expect(createProxySelector({ HTTPS_PROXY: 'p' })(plain)).toBeUndefined();
  expect(createProxySelector({ HTTPS_PROXY: 'socks5://p' })(secure)).toBeUndefined();
  expect(createProxySelector({ HTTP_PROXY: 'p' })(secure)).toBeUndefined();
  expect(createProxySelector({ http_proxy: 'p', no_proxy: 'b.example' })(plain)).toEqual({ origin: 'http://p' });
});

test('proxy credentials are sent as typed, and never appear in the origin or in errors', () => {
  const of = (HTTPS_PROXY: string) => createProxySelector({ HTTPS_PROXY })(new URL('https://a.example'));

  expect(of('http://me:sé%40100%@p:1')).toEqual({
    origin: 'http://p:1',
    authorization: `Basic ${Buffer.from('me:sé@100%').toString('base64')}`,
  });
  for (const wrong of ['ftp://me:secret@p', 'http://me:secret@p:port'])
    expect(() => of(wrong)).toThrow(/^HTTPS_PROXY is not the address of an HTTP proxy$/);
});
