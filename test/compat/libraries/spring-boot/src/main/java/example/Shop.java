package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalancerInterceptor;
import org.springframework.cloud.consul.serviceregistry.ConsulAutoServiceRegistration;
import org.springframework.cloud.consul.serviceregistry.ConsulRegistration;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import sun.misc.Signal;

/**
 * The service "shop": it registers with the local agent, calls the service "prices",
 * and shuts down without losing a request.
 */
@SpringBootApplication
public class Shop {
    public static void main(String[] args) {
        // The JVM would exit with 143 after SIGTERM. The shutdown hooks run in both cases.
        Signal.handle(new Signal("TERM"), signal -> System.exit(0));
        SpringApplication.run(Shop.class, args);
    }

    @RestController
    static class Orders {
        private final RestClient prices;
        private final String id;

        Orders(RestClient.Builder builder, LoadBalancerInterceptor balancer, ConsulRegistration registration) {
            this.prices = builder.baseUrl("http://prices").requestInterceptor(balancer).build();
            this.id = registration.getInstanceId();
        }

        @PostMapping("/orders")
        String order() {
            String price = prices.get().uri("/").retrieve().body(String.class);
            return id + " sold one item for " + price + "\n";
        }
    }

    /** Spring publishes the event before it stops the web server. */
    @Component
    record Drain(ApplicationContext context, ConsulAutoServiceRegistration registration) {
        @EventListener
        void beforeShutdown(ContextClosedEvent event) throws InterruptedException {
            if (event.getApplicationContext() != context) return; // The load balancer has child contexts.
            try {
                registration.stop();
            } finally {
                Thread.sleep(6000); // Clients may cache a DNS answer for 5 s.
            }
        }
    }
}
