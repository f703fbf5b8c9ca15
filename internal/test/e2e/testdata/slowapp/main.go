// Command slowapp is a web server that starts and stops slowly and keeps connections open. It answers with $VERSION and
// its host name, also over UDP. $FAULT makes it crash, stay unhealthy or flap.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	fault := os.Getenv("FAULT")
	host, _ := os.Hostname()
	fmt.Println("starting with the password", os.Getenv("PASSWORD"))
	time.Sleep(700 * time.Millisecond)
	began := time.Now()
	if fault == "crash" {
		time.AfterFunc(1500*time.Millisecond, func() { log.Fatal("out of luck") })
	}
	http.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) {
		if fault == "sick" || fault == "flap" && int(time.Since(began).Seconds())/2%2 == 1 {
			http.Error(w, "no database", http.StatusServiceUnavailable)
		}
	})
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			time.Sleep(1500 * time.Millisecond)
		}
		fmt.Fprintln(w, os.Getenv("VERSION"), host)
	})
	go answerDatagrams(os.Getenv("VERSION") + " " + host)
	server := &http.Server{Addr: ":8080"}
	go func() { log.Print(server.ListenAndServe()) }()
	<-stop.Done()
	_ = server.Shutdown(context.Background())
	time.Sleep(500 * time.Millisecond)
}

func answerDatagrams(answer string) {
	conn, err := net.ListenPacket("udp", ":8080")
	for err == nil {
		var from net.Addr
		if _, from, err = conn.ReadFrom(make([]byte, 1)); err == nil {
			_, _ = conn.WriteTo([]byte(answer), from)
		}
	}
	log.Print(err)
}
