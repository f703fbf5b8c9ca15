// Command lease is a web server that registers itself as the service greeter, and answers with the addresses of all
// greeters. It keeps serving while muster is down or refuses its key, and deregisters on SIGTERM.
//
//	export MUSTER_SERVER=https://10.0.0.1:9000 MUSTER_CA=ca.crt MUSTER_KEY=...
//	go run ./examples/lease -address 127.0.0.1 -port 8001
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
	"strings"
	"sync/atomic"
	"syscall"
	"time"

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
		OnError:         func(err error) { log.Print(err) },
		RetryRefusedKey: true,
	})
}

func run(address string, port int) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	api, err := client.FromEnv()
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

// listGreeters answers with the last known greeters if muster cannot be asked.
func listGreeters(api *client.Client) http.HandlerFunc {
	var known atomic.Value
	known.Store("")
	return func(w http.ResponseWriter, r *http.Request) {
		if found, err := findGreeters(r.Context(), api); err != nil {
			log.Print(err)
		} else {
			known.Store(found)
		}
		fmt.Fprint(w, known.Load())
	}
}

// findGreeters returns a line for each greeter.
func findGreeters(ctx context.Context, api *client.Client) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // a visitor is waiting
	defer cancel()
	found, err := api.Registrations(ctx, model.RegistrationFilter{Cluster: "main", Service: "greeter"}, true)
	if err != nil {
		return "", err
	}
	var lines strings.Builder
	for _, entry := range found.Entries {
		if entry.Port != nil {
			fmt.Fprintln(&lines, net.JoinHostPort(entry.Address, strconv.Itoa(*entry.Port)))
		}
	}
	return lines.String(), nil
}
