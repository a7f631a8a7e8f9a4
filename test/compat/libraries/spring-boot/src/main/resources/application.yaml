server:
  port: ${PORT:9001}
  shutdown: graceful # Waits for the open requests.

spring:
  application:
    name: shop
  http:
    clients:
      connect-timeout: 5s
      read-timeout: 10s
  cloud:
    consul:
      discovery:
        instance-id: shop-${server.port}
        prefer-agent-address: true
        health-check-url: http://127.0.0.1:${server.port}/actuator/health
        health-check-interval: 5s
        health-check-critical-timeout: 10m
        query-passing: true
    loadbalancer:
      cache:
        enabled: false # The cache would keep a stopped instance for 35 s.
