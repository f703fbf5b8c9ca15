// Command grpchealth runs the health server of grpc-go for a test of package check. It is in this module so that muster
// does not depend on gRPC. It prints its address, and ends with its standard input.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	protocol "google.golang.org/grpc/health/grpc_health_v1"
)

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server, statuses := grpc.NewServer(), health.NewServer()
	for name, status := range protocol.HealthCheckResponse_ServingStatus_value {
		statuses.SetServingStatus("is."+name, protocol.HealthCheckResponse_ServingStatus(status))
	}
	protocol.RegisterHealthServer(server, statuses)
	fmt.Println(listener.Addr())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		server.Stop()
	}()
	if err := server.Serve(listener); err != nil {
		log.Fatal(err)
	}
}
