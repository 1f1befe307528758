# Every node answers on ports 80 and 443, so the cluster needs no load balancer.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: traefik, namespace: traefik }
spec:
  selector:
    matchLabels: { app: traefik }
  template:
    metadata:
      labels: { app: traefik }
    spec:
      serviceAccountName: traefik
      tolerations: # the VIP is always on a control plane
        - { key: node-role.kubernetes.io/control-plane, operator: Exists }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: traefik
          image: docker.io/library/traefik:v3.7.12
          args:
            - --providers.kubernetesingress=true
            - --entrypoints.http.address=:8000
            - --entrypoints.http.http.redirections.entrypoint.to=:443
            - --entrypoints.https.address=:8443
            - --entrypoints.https.asdefault=true
            - --entrypoints.https.http.tls=true
            - --ping=true
            - --global.checknewversion=false
            - --log.level=INFO
          ports:
            - { name: http, containerPort: 8000, hostPort: 80 }
            - { name: https, containerPort: 8443, hostPort: 443 }
          readinessProbe:
            httpGet: { path: /ping, port: 8080 }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 20m, memory: 64Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
