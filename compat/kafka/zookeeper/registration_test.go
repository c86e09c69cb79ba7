package zookeeper

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/compat/internal/poll"
)

// awaitUnregistered waits until the broker id in the settings of a Kafka is free. Kafka exits if it finds the
// registration of its killed predecessor, and a gregor controller moves the leaders long before that session expires.
func (p *pair) awaitUnregistered(settings []string) {
	p.t.Helper()
	id := "1"
	for _, setting := range settings {
		if given, ok := strings.CutPrefix(setting, "broker.id="); ok {
			id = given
		}
	}
	awaitNode(p.t, p.zk, "/brokers/ids/"+id, false)
}

// awaitNode waits until a node exists in ZooKeeper, or until it does not.
func awaitNode(t *testing.T, address, path string, want bool) {
	t.Helper()
	conn, root := connect(t, address)
	defer conn.Close()
	poll.For(t, "a change of "+path, func(context.Context) error {
		exists, _, err := conn.Exists(root + path)
		if err == nil && exists != want {
			err = fmt.Errorf("it exists: %v", exists)
		}
		return err
	})
}

// connect opens a session until the test ends. It also returns the path at the end of the address.
func connect(t *testing.T, address string) (conn *zk.Conn, root string) {
	t.Helper()
	server, _, _ := strings.Cut(address, "/")
	conn, _, err := zk.Connect([]string{server}, 10*time.Second, zk.WithLogger(quiet{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn, strings.TrimPrefix(address, server)
}
