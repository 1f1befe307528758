/** Services, and the objects that route traffic to them or restrict it. */
import * as z from 'zod';
import {
  conditions,
  count,
  fields,
  list,
  metadata,
  optionalCount,
  optionalFields,
  optionalText,
  text,
  textMap,
  texts,
  withDefault,
  labelSelector,
} from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';

export const SERVICES = defineKind('v1', 'services', () => ({
  metadata: metadata(),
  spec: fields({
    type: text,
    clusterIP: text,
    clusterIPs: texts,
    selector: textMap,
    externalTrafficPolicy: text,
    loadBalancerIP: optionalText,
    loadBalancerClass: optionalText,
    ports: list({
      port: count,
      nodePort: optionalCount,
      protocol: withDefault(z.string(), 'TCP'),
      targetPort: withDefault(z.union([z.string(), z.number()]), undefined),
    }),
  }),
  status: fields({
    conditions: conditions(),
    loadBalancer: fields({ ingress: list({ ip: optionalText, hostname: optionalText }) }),
  }),
}));

export type Service = ObjectOf<typeof SERVICES>;

export const ENDPOINT_SLICES = defineKind('discovery.k8s.io/v1', 'endpointSlices', () => ({
  metadata: metadata(),
  endpoints: list({ addresses: texts, conditions: fields({ ready: withDefault(z.boolean(), true) }) }),
}));

export type EndpointSlice = ObjectOf<typeof ENDPOINT_SLICES>;

export function readyEndpoints(slices: readonly EndpointSlice[]): EndpointSlice['endpoints'] {
  return slices.flatMap(({ endpoints }) => endpoints).filter((endpoint) => endpoint.conditions.ready);
}

export const INGRESSES = defineKind('networking.k8s.io/v1', 'ingresses', () => {
  const backend = fields({ service: fields({ name: optionalText }) });

  return {
    spec: fields({
      defaultBackend: backend,
      rules: list({ host: text, http: fields({ paths: list({ path: text, backend }) }) }),
      tls: list({ hosts: texts }),
    }),
  };
});

export const NETWORK_POLICIES = defineKind('networking.k8s.io/v1', 'networkPolicies', () => {
  const rules = list({ ports: list({ protocol: text }) });

  return {
    metadata: metadata(),
    spec: fields({ podSelector: labelSelector(), policyTypes: texts, ingress: rules, egress: rules }),
  };
});

/** A reference to a Service, as `NAMESPACE/NAME`. */
function serviceName() {
  return optionalFields({ namespace: text, name: text }).transform(
    (service) => service && `${service.namespace}/${service.name}`,
  );
}

export const API_SERVICES = defineKind('apiregistration.k8s.io/v1', 'apiServices', () => ({
  spec: fields({ service: serviceName() }),
  status: fields({ conditions: conditions() }),
}));

export type ApiService = ObjectOf<typeof API_SERVICES>;

function webhookConfiguration() {
  return {
    webhooks: list({
      name: text,
      failurePolicy: text,
      rules: list({ apiGroups: texts, resources: texts }),
      clientConfig: fields({ service: serviceName() }),
    }),
  };
}

const ADMISSION = 'admissionregistration.k8s.io/v1';

export const WEBHOOK_KINDS = [
  defineKind(ADMISSION, 'validatingWebhookConfigurations', webhookConfiguration),
  defineKind(ADMISSION, 'mutatingWebhookConfigurations', webhookConfiguration),
] as const;
