# The image of Rollcall has Node.js, so this example needs no other.
x-app: &app
  image: rollcall
  volumes: [".:/app:ro"]
  environment:
    ROLLCALL_RUN_AGENT: rollcall:8500
  depends_on: [rollcall]
  stop_grace_period: 30s
  # The check of the image is for core nodes.
  healthcheck: { disable: true }

services:
  rollcall:
    image: rollcall
    command: dev --listen 0.0.0.0
  prices:
    <<: *app
    command: run --service prices --port 9000 --check http:/ -- node /app/prices.js
  shop:
    <<: *app
    command: run --service shop --port 9001 --check http:/healthz --uses prices -- node /app/shop.js
    ports: ["127.0.0.1:9001:9001"]
