package client_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// nginx closes the connection without an answer when a body pauses for too long.
func TestUpload_SaysThatItsConnectionWasClosed(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer proxy.Close()
	c, err := client.New(client.Options{URL: proxy.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Upload(t.Context(), "app", strings.NewReader("#!/bin/sh\n"), 10)
	if model.CodeOf(err) != model.Unavailable || !strings.Contains(err.Error(), "closed during the transfer") {
		t.Errorf("got %v", err)
	}
}
