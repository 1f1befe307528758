/** The methods of Connect service implementations by their path, and the context that each call gets. */
import {
  createServiceImplSpec,
  type ConnectRouter,
  type ContextValues,
  type HandlerContext,
  type MethodImplSpec,
} from '@connectrpc/connect';

/** The methods, keyed by `/package.Service/Method`. */
export function methodsOf(routes: (router: ConnectRouter) => void): ReadonlyMap<string, MethodImplSpec> {
  const methods = new Map<string, MethodImplSpec>();
  const router: ConnectRouter = {
    handlers: [],
    service(service, implementation) {
      for (const spec of Object.values(createServiceImplSpec(service, implementation).methods))
        methods.set(`/${service.typeName}/${spec.method.name}`, spec);
      return router;
    },
    rpc: () => router,
  };
  routes(router);

  return methods;
}

export interface IncomingCall {
  readonly path: string;
  /** Returns the request's gRPC metadata. Called lazily, at most once. */
  readonly metadata: () => Headers;
  readonly values: ContextValues;
  readonly signal: AbortSignal;
}

export function contextOf(
  { method }: MethodImplSpec,
  { path, metadata, values, signal }: IncomingCall,
): HandlerContext {
  let requestHeader: Headers | undefined;
  return {
    method,
    service: method.parent,
    signal,
    timeoutMs: () => undefined,
    requestMethod: 'POST',
    protocolName: 'grpc',
    url: path,
    values,
    get requestHeader() {
      return (requestHeader ??= metadata());
    },
    get responseHeader() {
      return new Headers();
    },
    get responseTrailer() {
      return new Headers();
    },
  };
}
