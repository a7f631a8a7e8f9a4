# Three core nodes and a host (agent, DNS responder and proxy) on one machine:
#   docker compose -f deploy/compose.yaml up --build
# With one core node instead:
#   docker compose -f deploy/compose.yaml -f deploy/compose.single.yaml up --build
x-rollcall: &rollcall
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  image: rollcall
  restart: unless-stopped
  environment: &environment
    ROLLCALL_ENDPOINTS: http://core-1:2379,http://core-2:2379,http://core-3:2379

services:
  core-1:
    <<: *rollcall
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
      - --config-dir=/etc/rollcall/services
      - --data-dir=/var/lib/rollcall/agent
      - --http-addr=0.0.0.0:8500
      - --dns-listen=0.0.0.0:8600
      - --proxy-listen-addr=0.0.0.0:23790
      - --endpoints=http://core-1:2379,http://core-2:2379,http://core-3:2379
    environment:
      # Requests through the published port come from outside the container, so they need a token.
      ROLLCALL_HOST_HTTP_TOKEN: ${ROLLCALL_AGENT_HTTP_TOKEN:-}
    networks:
      default:
        aliases: [agent, dns, proxy]
    ports:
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

volumes:
  core-1:
  core-2:
  core-3:
  agent:
