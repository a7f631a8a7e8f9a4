// The service "shop": it registers with the local agent, calls the service "prices",
// and shuts down without losing a request.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/consul/api"
)

var client = &http.Client{Timeout: 10 * time.Second}

func fetchPrice(consul *api.Client) ([]byte, error) {
	instances, _, err := consul.Health().Service("prices", "", true, nil)
	if err != nil {
		return nil, err
	}
	if len(instances) == 0 {
		return nil, errors.New("prices has no healthy instance")
	}
	instance := instances[rand.IntN(len(instances))]
	// A service without an address of its own has the address of its node.
	host := cmp.Or(instance.Service.Address, instance.Node.Address)
	response, err := client.Get("http://" + net.JoinHostPort(host, strconv.Itoa(instance.Service.Port)))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("prices answered with status %d", response.StatusCode)
	}
	return io.ReadAll(response.Body)
}

func main() {
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	config := api.DefaultConfig() // Reads CONSUL_HTTP_ADDR.
	config.Transport.ResponseHeaderTimeout = 5 * time.Second
	consul, err := api.NewClient(config)
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", ":"+cmp.Or(os.Getenv("PORT"), "9001"))
	if err != nil {
		log.Fatal(err)
	}
	port := listener.Addr().(*net.TCPAddr).Port
	id := fmt.Sprintf("shop-%d", port)

	http.HandleFunc("GET /health", func(w http.ResponseWriter, r *http.Request) { fmt.Fprintln(w, "ok") })
	http.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		price, err := fetchPrice(consul)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprintf(w, "%s sold one item for %s\n", id, price)
	})
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()

	err = consul.Agent().ServiceRegister(&api.AgentServiceRegistration{
		Name: "shop", ID: id, Port: port,
		Check: &api.AgentServiceCheck{
			HTTP:     fmt.Sprintf("http://127.0.0.1:%d/health", port),
			Interval: "5s", DeregisterCriticalServiceAfter: "10m",
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	<-stopping.Done()
	if err := consul.Agent().ServiceDeregister(id); err != nil {
		log.Print(err)
	}
	time.Sleep(6 * time.Second) // Clients may cache a DNS answer for 5 s.
	// Shutdown waits for the open requests.
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
