/** The API server's default port on a control plane, regardless of the endpoint's port. */
export const KUBERNETES_API_PORT = 6443;
