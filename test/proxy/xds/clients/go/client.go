// The client for grpc-go. ../README.md describes its commands.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds"
)

const timeout = 5 * time.Second

// textCodec sends strings as they are. Its name gives calls the usual content type.
type textCodec struct{}

func (textCodec) Name() string                  { return "proto" }
func (textCodec) Marshal(v any) ([]byte, error) { return []byte(*v.(*string)), nil }
func (textCodec) Unmarshal(data []byte, v any) error {
	*v.(*string) = string(data)
	return nil
}

type failure struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
}

type countedFailure struct {
	failure
	Count int `json:"count"`
}

type run struct {
	id, callers  int
	delay, pause time.Duration
	header       []string
	// The calls that have not started yet.
	left atomic.Int64

	lock      sync.Mutex
	instances map[string]int
	failures  map[failure]int
}

func newRun(words []string) *run {
	r := &run{
		id:        number(words[0]),
		callers:   number(words[2]),
		delay:     time.Duration(number(words[3])) * time.Millisecond,
		pause:     time.Duration(number(words[4])) * time.Millisecond,
		header:    words[5:],
		instances: map[string]int{},
		failures:  map[failure]int{},
	}
	r.left.Store(int64(number(words[1])))
	return r
}

func (r *run) keepCalling(channel *grpc.ClientConn) {
	parent := context.Background()
	if len(r.header) > 0 {
		parent = metadata.AppendToOutgoingContext(parent, r.header...)
	}
	request := strconv.FormatInt(r.delay.Milliseconds(), 10)
	for r.left.Add(-1) >= 0 {
		var name string
		ctx, cancel := context.WithTimeout(parent, timeout+r.delay)
		err := channel.Invoke(ctx, "/test.Echo/Who", &request, &name)
		cancel()
		r.lock.Lock()
		if err == nil {
			r.instances[name]++
		} else {
			s := status.Convert(err)
			r.failures[failure{int(s.Code()), s.Message()}]++
		}
		r.lock.Unlock()
		time.Sleep(r.pause)
	}
}

func (r *run) execute(channel *grpc.ClientConn, isMeasured bool) {
	started, used := time.Now(), processorTime()
	var callers sync.WaitGroup
	for range r.callers {
		callers.Go(func() { r.keepCalling(channel) })
	}
	callers.Wait()
	errors := []countedFailure{}
	for each, count := range r.failures {
		errors = append(errors, countedFailure{each, count})
	}
	report := map[string]any{"id": r.id, "instances": r.instances, "errors": errors}
	if isMeasured {
		report["processorMs"] = (processorTime() - used).Seconds() * 1000
		report["elapsedMs"] = time.Since(started).Seconds() * 1000
	}
	printLine(report)
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// printLine needs no lock, because the encoder writes a line at once, and a file serializes its writes.
func printLine(value any) {
	check(json.NewEncoder(os.Stdout).Encode(value))
}

func number(word string) int {
	n, err := strconv.Atoi(word)
	check(err)
	return n
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func followCommands(target string) {
	channel, err := grpc.NewClient(target,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithAuthority(os.Getenv("CLIENT_AUTHORITY")),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(textCodec{})))
	check(err)
	printLine(map[string]bool{"ready": true})
	runs := map[int]*run{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch words := strings.Split(lines.Text(), " "); words[0] {
		case "run", "measure":
			r := newRun(words[1:])
			runs[r.id] = r
			go r.execute(channel, words[0] == "measure")
		case "stop":
			runs[number(words[1])].left.Store(0)
		default:
			log.Fatalf("unknown command: %s", words[0])
		}
	}
}

func main() {
	switch args := os.Args[1:]; {
	case len(args) == 1:
		followCommands(args[0])
	case len(args) == 3 && args[0] == "serve":
		serve(args[1], args[2])
	default:
		log.Fatal("usage: client TARGET | client serve ADDRESS NAME")
	}
}
