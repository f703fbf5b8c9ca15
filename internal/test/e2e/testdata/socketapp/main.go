// Command socketapp answers requests, and each message of a WebSocket, with $VERSION and its host name. A stop signal
// ends it at once, which fails the requests that it still has.
package main

import (
	"log"
	"net/http"
	"os"
	"time"

	"github.com/gorilla/websocket"
)

func main() {
	host, _ := os.Hostname()
	answer := []byte(os.Getenv("VERSION") + " " + host)
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		pause, _ := time.ParseDuration(r.FormValue("pause"))
		time.Sleep(pause)
		_, _ = w.Write(answer)
	})
	http.HandleFunc("/socket", func(w http.ResponseWriter, r *http.Request) {
		conn, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer conn.Close()
		for err == nil {
			if _, _, err = conn.ReadMessage(); err == nil {
				err = conn.WriteMessage(websocket.TextMessage, answer)
			}
		}
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
