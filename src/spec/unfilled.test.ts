import { expect, test } from 'vitest';
import { findUnfilledValues } from './unfilled.ts';

function found(document: unknown, literal: readonly string[] = []): readonly string[] {
  return findUnfilledValues(document, literal).map(({ path, text, kind }) => `${kind} ${path.join('.')} ${text}`);
}

test('an unfilled placeholder is found in any single-line value, in each placeholder syntax', () => {
  const document = {
    machine: {
      sysctls: { a: '${A}', b: 'x-${var.b}', c: '${{ secrets.C }}', d: '$${D}', e: '$E', f: '${1}' },
      certSANs: ['${lower_case}'],
    },
  };

  expect(found(document)).toEqual([
    'placeholder machine.sysctls.a ${A}',
    'placeholder machine.sysctls.b ${var.b}',
    'placeholder machine.sysctls.c ${{ secrets.C }}',
    'placeholder machine.certSANs.0 ${lower_case}',
  ]);
});

test('placeholders that Talos itself expands in URLs are not reported', () => {
  const install = { extraKernelArgs: ['talos.config=https://cfg.example/${uuid}?m=${mac}', 'hostname=${hostname}'] };

  expect(found({ machine: { install } })).toEqual(['placeholder machine.install.extraKernelArgs.1 ${hostname}']);
});

test('scripts and files may use variables that they define, and a service’s files may use its environment', () => {
  const content = (text: string) => ({ machine: { files: [{ content: text }] } });
  const service = { environment: ['NODE=a'], configFiles: [{ content: 'node: ${NODE}\nkey: ${KEY}\n' }] };

  expect(found(content('#!/bin/sh\necho ${ANY}\n'))).toEqual([]);
  expect(found(content('DIR=/a\ncd ${DIR}\n'))).toEqual([]);
  expect(found(content('echo ${HOME}\n# ${1}\n'))).toEqual([]);
  expect(found(content('server: ${SERVER}\nport: 1\n'))).toEqual(['placeholder machine.files.0.content ${SERVER}']);
  expect(found(service)).toEqual(['placeholder configFiles.0.content ${KEY}']);
});

test('an empty variable is reported, and `literal` suppresses findings for intended values', () => {
  const document = { environment: ['TS_AUTHKEY=', 'HTTP_PROXY=', 'A=1'] };

  expect(found(document, ['HTTP_PROXY='])).toEqual(['empty environment.0 TS_AUTHKEY=']);
  expect(found({ a: '${HOME}' }, ['${HOME}'])).toEqual([]);
});

test.each([
  [['TS_ROUTES='], []],
  [['TS_AUTHKEY=', 'TS_EXTRA_ARGS=--reset', 'TS_AUTH_ONCE=false'], []],
  [['TS_AUTHKEY=', 'TS_AUTH_ONCE=false'], ['TS_AUTHKEY=']],
])("of Tailscale's environment %j, %j is empty by mistake", (environment, expected) => {
  expect(findUnfilledValues({ environment }).map(({ text }) => text)).toEqual(expected);
});
