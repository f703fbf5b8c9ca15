package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	client "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// etcd is a single member without authentication. A heartbeat renews a lease on an open stream.
type etcd struct {
	address string
	silence time.Duration
}

func (*etcd) name() string { return "etcd" }

func (e *etcd) command(bin, dir string, ports [2]int, silence time.Duration) *exec.Cmd {
	e.address, e.silence = loopback(ports[0]), silence
	return exec.Command(filepath.Join(bin, "etcd"), "--data-dir", filepath.Join(dir, "data"), "--log-level", "error",
		"--listen-client-urls", "http://"+e.address, "--advertise-client-urls", "http://"+e.address,
		"--listen-peer-urls", "http://"+loopback(ports[1]))
}

type etcdConnection struct {
	*client.Client
	silence time.Duration
}

func (e *etcd) connect() (connection, error) {
	c, err := client.New(client.Config{Endpoints: []string{e.address}, Logger: zap.NewNop()})
	return etcdConnection{c, e.silence}, err
}

func (c etcdConnection) join(member int) func() {
	lease := must(c.Grant(c.Ctx(), int64(c.silence.Seconds()))).ID
	must(c.Put(c.Ctx(), fmt.Sprint("members/", member), "", client.WithLease(lease)))
	stream := must(pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(c.Ctx()))
	return func() {
		check(stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}))
		must(stream.Recv())
	}
}

func prefixOf(service string) string { return "prod/http/" + service + "/" }

func (c etcdConnection) register(e entry) {
	must(c.Put(c.Ctx(), prefixOf(e.service)+e.address()+"/8080", e.value()))
}

func (c etcdConnection) lookUp(service string) (int, error) {
	answer, err := c.Get(context.Background(), prefixOf(service), client.WithPrefix())
	if err != nil {
		return 0, err
	}
	return len(answer.Kvs), nil
}

func (c etcdConnection) follow(prefix string, each func(*client.Event)) {
	events := c.Watch(c.Ctx(), prefix, client.WithPrefix(), client.WithCreatedNotify())
	<-events
	go func() {
		for batch := range events {
			for _, e := range batch.Events {
				each(e)
			}
		}
	}()
}

func (c etcdConnection) watch(service string, changed func()) {
	c.follow(prefixOf(service), func(*client.Event) { changed() })
}

func (c etcdConnection) watchMembers(silent func(int)) bool {
	c.follow("members/", func(e *client.Event) {
		if e.Type == client.EventTypeDelete {
			silent(must(strconv.Atoi(strings.TrimPrefix(string(e.Kv.Key), "members/"))))
		}
	})
	return true
}

func (c etcdConnection) close() { _ = c.Close() }
