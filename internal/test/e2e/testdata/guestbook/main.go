// Command guestbook is a web app that stores lines in the PostgreSQL at $DB. It answers / with $PROJECT and $VERSION.
// The file /run/secrets/version overrides $VERSION.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/lib/pq"
)

func main() {
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	version, _ := os.ReadFile("/run/secrets/version")
	name := os.Getenv("PROJECT") + " " + cmp.Or(string(version), os.Getenv("VERSION"))
	if os.Getenv("DB") == "" {
		log.Fatal("DB is not set")
	}
	db, err := sql.Open("postgres",
		"postgres://postgres@"+os.Getenv("DB")+"/postgres?sslmode=disable&connect_timeout=20")
	if err != nil {
		log.Fatal(err)
	}
	if len(os.Args) > 1 && os.Args[1] == "migrate" {
		if _, err := db.Exec("CREATE TABLE IF NOT EXISTS lines (text text PRIMARY KEY)"); err != nil {
			log.Fatal(err)
		}
		return
	}
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) })
	http.HandleFunc("PUT /lines/{text}", func(w http.ResponseWriter, r *http.Request) {
		if _, err := db.Exec("INSERT INTO lines VALUES ($1) ON CONFLICT DO NOTHING", r.PathValue("text")); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	})
	http.HandleFunc("GET /lines", func(w http.ResponseWriter, _ *http.Request) {
		var all string
		if err := db.QueryRow("SELECT coalesce(string_agg(text, ' '), '') FROM lines").Scan(&all); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
		fmt.Fprint(w, all)
	})
	server := &http.Server{Addr: ":8080"}
	go func() { log.Print(server.ListenAndServe()) }()
	log.Print("serving ", name)
	<-stop.Done()
	_ = server.Shutdown(context.Background())
}
