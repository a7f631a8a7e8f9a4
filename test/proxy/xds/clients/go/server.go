// An instance for benchmarks, so that no Node.js process is in the measured path.

package main

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func serve(address, name string) {
	who := func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		var request string
		if err := decode(&request); err != nil {
			return nil, err
		}
		delayMs, err := strconv.Atoi(request)
		if err != nil {
			return nil, status.Error(codes.InvalidArgument, "the request is not a number")
		}
		time.Sleep(time.Duration(delayMs) * time.Millisecond)
		return &name, nil
	}
	server := grpc.NewServer(grpc.ForceServerCodec(textCodec{}))
	methods := []grpc.MethodDesc{{MethodName: "Who", Handler: who}}
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "test.Echo", Methods: methods}, nil)
	listener, err := net.Listen("tcp", address)
	check(err)
	fmt.Println("ready:", listener.Addr())
	check(server.Serve(listener))
}
