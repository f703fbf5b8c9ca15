// Command lease is a web server that registers itself as the service greeter, and answers with the addresses of all
// greeters. It deregisters on SIGTERM.
//
//	MUSTER_SERVER=http://127.0.0.1:9000 MUSTER_KEY=... go run ./examples/lease -address 127.0.0.1 -port 8001
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func main() {
	address := flag.String("address", "127.0.0.1", "the IP address at which others reach this web server")
	port := flag.Int("port", 8001, "its port")
	flag.Parse()
	if err := run(*address, *port); err != nil {
		log.Fatal(err)
	}
}

// register keeps the program in the discovery feed until ctx ends.
func register(ctx context.Context, api *client.Client, address string, port int) error {
	return api.HoldLease(ctx, client.Lease{
		Input: func() model.RegisterServiceInput {
			return model.RegisterServiceInput{Name: "greeter", Address: address, Port: port}
		},
		OnError: func(err error) { log.Print(err) },
	})
}

func run(address string, port int) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	api, err := client.New(client.Options{URL: os.Getenv("MUSTER_SERVER"), Key: os.Getenv("MUSTER_KEY")})
	if err != nil {
		return err
	}
	defer api.Close()
	listener, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
	if err != nil {
		return err
	}
	server := &http.Server{Handler: listGreeters(api)}
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	err = register(ctx, api, address, port) // it serves until it has left the feed
	return errors.Join(err, server.Shutdown(context.Background()), tasks.Wait())
}

func listGreeters(api *client.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		found, err := api.Registrations(r.Context(), model.RegistrationFilter{Cluster: "main", Service: "greeter"}, true)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		for _, entry := range found.Entries {
			if entry.Port != nil {
				fmt.Fprintln(w, net.JoinHostPort(entry.Address, strconv.Itoa(*entry.Port)))
			}
		}
	}
}
