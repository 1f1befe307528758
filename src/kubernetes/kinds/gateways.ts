/** The Gateways of the Gateway API, and their classes. */
import { fields, metadata, text } from './fields.ts';
import { defineKind } from './kind.ts';
import { reportedStatus } from './reported.ts';

const GATEWAY_API = 'gateway.networking.k8s.io/v1';

export const GATEWAYS = defineKind(GATEWAY_API, 'gateways', () => ({
  metadata: metadata(),
  status: fields(reportedStatus()),
}));

export const GATEWAY_CLASSES = defineKind(GATEWAY_API, 'gatewayClasses', () => ({
  metadata: metadata(),
  spec: fields({ controllerName: text }),
  status: fields(reportedStatus()),
}));
