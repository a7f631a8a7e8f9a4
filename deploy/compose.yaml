# Three core nodes, a host (agent, DNS responder and proxy) and an example service on one machine:
#   docker compose -f deploy/compose.yaml up --build
# With one core node instead:
#   docker compose -f deploy/compose.yaml -f deploy/compose.single.yaml up --build
# The cluster has no TLS and no users, so its ports are published only on loopback. docs/reference/packages.md
# has commands to try.
x-rollcall: &rollcall # Only core-1 builds it, and no registry has it.
  image: rollcall
  pull_policy: never
  restart: unless-stopped
  environment: &environment
    ROLLCALL_ENDPOINTS: http://core-1:2379,http://core-2:2379,http://core-3:2379

services:
  core-1:
    <<: *rollcall
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command:
      - server
      - --name=core-1
      - --data-dir=/var/lib/rollcall/server
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://core-1:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://core-1:2380
      - --initial-cluster=core-1=http://core-1:2380,core-2=http://core-2:2380,core-3=http://core-3:2380
    volumes:
      - core-1:/var/lib/rollcall
    healthcheck:
      test: ["CMD", "rollcall", "--endpoints=http://127.0.0.1:2379", "endpoint", "health"]
      interval: 5s
      timeout: 10s
      retries: 12

  core-2:
    <<: *rollcall
    command:
      - server
      - --name=core-2
      - --data-dir=/var/lib/rollcall/server
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://core-2:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://core-2:2380
      - --initial-cluster=core-1=http://core-1:2380,core-2=http://core-2:2380,core-3=http://core-3:2380
    volumes:
      - core-2:/var/lib/rollcall
    healthcheck:
      test: ["CMD", "rollcall", "--endpoints=http://127.0.0.1:2379", "endpoint", "health"]
      interval: 5s
      timeout: 10s
      retries: 12

  core-3:
    <<: *rollcall
    command:
      - server
      - --name=core-3
      - --data-dir=/var/lib/rollcall/server
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://core-3:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://core-3:2380
      - --initial-cluster=core-1=http://core-1:2380,core-2=http://core-2:2380,core-3=http://core-3:2380
    volumes:
      - core-3:/var/lib/rollcall
    healthcheck:
      test: ["CMD", "rollcall", "--endpoints=http://127.0.0.1:2379", "endpoint", "health"]
      interval: 5s
      timeout: 10s
      retries: 12

  host:
    <<: *rollcall
    command:
      - host
      # By default it would be the id of the container, which changes with each upgrade.
      - --node=host
      - --config-dir=/etc/rollcall/services
      - --data-dir=/var/lib/rollcall/agent
      - --http-addr=0.0.0.0:8500
      - --dns-listen=0.0.0.0:8600
      - --proxy-listen-addr=0.0.0.0:23790
      - --proxy-http-listen=0.0.0.0:8680
    environment:
      <<: *environment
      # Requests through the published port come from outside the container, so they need a token.
      ROLLCALL_HOST_HTTP_TOKEN: ${ROLLCALL_AGENT_HTTP_TOKEN:-rollcall-example-token}
    depends_on: [core-1]
    networks:
      default:
        aliases: [agent, dns, proxy]
    ports:
      - "127.0.0.1:8680:8680"
      - "127.0.0.1:8500:8500"
      - "127.0.0.1:8600:8600/udp"
      - "127.0.0.1:8600:8600/tcp"
      - "127.0.0.1:23790:23790"
    volumes:
      - ./services:/etc/rollcall/services:ro
      - agent:/var/lib/rollcall
    healthcheck:
      test:
        [
          "CMD",
          "node",
          "-e",
          "fetch('http://127.0.0.1:8500/health').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))",
        ]
      interval: 5s
      timeout: 10s
      retries: 12

  # The service that services/web.yaml defines. The image has Node.js, so it needs no other.
  web:
    <<: *rollcall
    entrypoint: [node, -e]
    command: ["http.createServer((request, response) => response.end('Hello from web\\n')).listen(8080)"]
    # As process 1, Node.js would ignore SIGTERM.
    init: true
    depends_on: [core-1]
    # The agent checks it. The check of the image is for core nodes.
    healthcheck:
      disable: true

volumes:
  core-1:
  core-2:
  core-3:
  agent:
