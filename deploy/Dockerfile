# Build stage: compiles, then drops what only building needs.
FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY .npmrc package.json package-lock.json tsconfig.json ./
COPY common common
COPY registry registry
COPY access access
COPY network network
COPY host host
COPY dashboard dashboard
COPY server server
COPY agent agent
COPY proxy proxy
COPY dns dns
COPY sync sync
COPY cli cli
COPY bin bin
COPY deploy deploy
COPY test test
RUN npm ci && npm prune --omit=dev --ignore-scripts

# The product: no compiler, no root.
FROM node:26-bookworm-slim
RUN useradd --system --uid 10001 --home-dir /var/lib/rollcall --create-home rollcall \
 && chgrp 0 /var/lib/rollcall \
 && chmod 770 /var/lib/rollcall
COPY --from=build /build/package.json /usr/lib/rollcall/package.json
COPY --from=build /build/node_modules /usr/lib/rollcall/node_modules
COPY --from=build /build/dist /usr/lib/rollcall/dist
COPY --from=build /build/bin/rollcall /usr/lib/rollcall/bin/rollcall
COPY --from=build /build/deploy/package/notices /usr/share/doc/rollcall/notices
RUN ln -s /usr/lib/rollcall/bin/rollcall /usr/local/bin/rollcall
# A number, so that Kubernetes can verify runAsNonRoot. Any other user in group 0 works too.
USER 10001
WORKDIR /var/lib/rollcall
VOLUME /var/lib/rollcall
EXPOSE 2379 2380 8500 8600/tcp 8600/udp 23790
# One heap for all threads, and free memory at its end given back: 15 to 30 MB less for a core node.
ENV MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072
# Less space for new objects: 70 MB less under load.
ENV NODE_OPTIONS=--max-semi-space-size=16
# For a core node; compose.yaml has the check of a host.
HEALTHCHECK --interval=10s --timeout=10s --start-period=15s CMD ["rollcall", "endpoint", "health"]
ENTRYPOINT ["rollcall"]
# It has no users, so it listens only on the container's loopback.
CMD ["server", "--data-dir", "/var/lib/rollcall/server"]
