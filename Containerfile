# The image for `ichor export deployment`:  podman build --tag REGISTRY/ichor:VERSION .
FROM docker.io/library/node:26-slim AS build
WORKDIR /src
COPY . .
RUN npm ci && npm pack --pack-destination /tmp \
 && npm install --global --prefix /opt/ichor --ignore-scripts /tmp/ichor-*.tgz

FROM docker.io/library/node:26-alpine
# git and ssh for --git, Helm for the charts of add-ons, ipmitool for BMCs, tini to reap their processes.
RUN apk add --no-cache git helm ipmitool openssh-client tini
COPY --from=build /opt/ichor /opt/ichor
ENV PATH=/opt/ichor/bin:$PATH HOME=/home/node
USER 1000:1000
WORKDIR /home/node
EXPOSE 9750
ENTRYPOINT ["tini", "--", "ichor"]
CMD ["--help"]
