/** Read-backs of the host's own settings: names, time, certificates, registries and the services of extensions. */
import { canonicalIp } from '../../spec/ip.ts';
import { listAt, textAt, textsAt } from '../../talos/effective/accessors.ts';
import { expectAmong, expectValue, specOf, specsOf, type ReadBack } from './read-back.ts';
import { durationText } from '../../talos/meta/duration.ts';

export const hostname: ReadBack = {
  reads: ['HostnameStatuses'],
  expectations({ legacy, one }) {
    const name = textAt(legacy, 'machine', 'network', 'hostname') ?? textAt(one('HostnameConfig'), 'hostname');
    return expectValue('hostname', name?.split('.')[0], (live) =>
      textAt(specOf(live, 'HostnameStatuses', 'hostname'), 'hostname'),
    );
  },
};

export const resolvers: ReadBack = {
  reads: ['ResolverStatuses'],
  expectations: ({ effective: { nameservers }, legacy, one }) => [
    ...expectValue('name servers', nameservers.map(canonicalIp).join(', '), (live) =>
      textsAt(specOf(live, 'ResolverStatuses', 'resolvers'), 'dnsServers')
        // Older Talos versions keep DHCP's name servers for any address family that the config does not cover.
        .filter((server) => nameservers.some((own) => own.includes(':') === server.includes(':')))
        .map(canonicalIp)
        .join(', '),
    ),
    ...expectAmong(
      'search domain',
      [
        ...textsAt(legacy, 'machine', 'network', 'searchDomains'),
        ...textsAt(one('ResolverConfig'), 'searchDomains', 'domains'),
      ],
      (live) => textsAt(specOf(live, 'ResolverStatuses', 'resolvers'), 'searchDomains'),
    ),
  ],
};

export const timeServers: ReadBack = {
  reads: ['TimeServerStatuses'],
  expectations: ({ effective: { timeservers, host } }) =>
    expectValue('time servers', host.asksTimeServers ? timeservers.join(', ') : undefined, (live) =>
      textsAt(specOf(live, 'TimeServerStatuses', 'timeservers'), 'timeServers').join(', '),
    ),
};

export const certificateNames: ReadBack = {
  reads: ['CertSANs'],
  expectations({ legacy, one, isControlPlane }) {
    const ofKubernetes = [
      ...textsAt(legacy, 'cluster', 'apiServer', 'certSANs'),
      ...textsAt(one('KubeAPIServerConfig'), 'certExtraSANs'),
    ];
    const certificates = [
      { id: 'api', title: 'Talos', names: textsAt(legacy, 'machine', 'certSANs') },
      { id: 'k8s', title: 'Kubernetes', names: isControlPlane ? ofKubernetes : [] },
    ];

    return certificates.flatMap(({ id, title, names }) =>
      expectAmong(`name in the certificate of the ${title} API`, names.map(canonicalName), (live) =>
        ['ips', 'dnsNames'].flatMap((field) => textsAt(specOf(live, 'CertSANs', id), field)).map(canonicalName),
      ),
    );
  },
};

export const mirrors: ReadBack = {
  reads: ['RegistryConfigs'],
  expectations: ({ effective }) =>
    effective.registries.mirrors.flatMap(({ registry, endpoints }) =>
      expectAmong(`mirror of ${registry}`, endpoints.map(hostOf), (live) =>
        listAt(specOf(live, 'RegistryConfigs', 'registries'), 'mirrors', registry, 'endpoints').map((entry) =>
          hostOf(textAt(entry, 'endpoint')),
        ),
      ),
    ),
};

export const extensionServices: ReadBack = {
  reads: ['ExtensionServiceConfigs'],
  expectations: ({ all }) =>
    all('ExtensionServiceConfig').flatMap((document) => {
      const name = textAt(document, 'name') ?? '';
      return expectAmong(`config of the service ext-${name}`, serviceSettings(document, 'configFiles'), (live) =>
        serviceSettings(specOf(live, 'ExtensionServiceConfigs', name), 'files'),
      );
    }),
};

export const watchdog: ReadBack = {
  reads: ['WatchdogTimerStatuses'],
  until: 'the node has that device, and its driver accepts the timeout',
  expectations: ({ all }) =>
    all('WatchdogTimerConfig').flatMap((document) => [
      ...expectValue('watchdog', textAt(document, 'device'), (live) =>
        textAt(specOf(live, 'WatchdogTimerStatuses', 'timer'), 'device'),
      ),
      ...expectValue('watchdog timeout', durationText(textAt(document, 'timeout') ?? ''), (live) =>
        durationText(textAt(specOf(live, 'WatchdogTimerStatuses', 'timer'), 'timeout') ?? ''),
      ),
    ]),
};

export const kernelLog: ReadBack = {
  reads: ['KmsgLogConfigs'],
  expectations: ({ all }) =>
    expectAmong(
      'destination of the kernel log',
      all('KmsgLogConfig').map((document) => hostOf(textAt(document, 'url'))),
      (live) =>
        specsOf(live, 'KmsgLogConfigs')
          .flatMap((spec) => listAt(spec, 'destinations'))
          // Go serialises a URL as a struct, so read its `host` field.
          .map((url) => hostOf(textAt(url, 'host'))),
    ),
};

function serviceSettings(service: unknown, filesKey: string): readonly string[] {
  return [
    ...textsAt(service, 'environment'),
    ...listAt(service, filesKey).map(
      (file) => `${textAt(file, 'mountPath')} ${(textAt(file, 'content') ?? '').trim()}`,
    ),
  ];
}

function canonicalName(name: string): string {
  return canonicalIp(name).toLowerCase();
}

/** The host and port. The rest of a URL may hold credentials. */
function hostOf(url = ''): string {
  return url
    .replace(/^\w+:\/\/(.*@)?/, '')
    .replace(/[/?].*/, '')
    .toLowerCase();
}
