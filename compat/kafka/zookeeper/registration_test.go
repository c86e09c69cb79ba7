package zookeeper

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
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
	p.awaitNode("/brokers/ids/"+id, false)
}

// awaitNode waits until a node exists in ZooKeeper, or until it does not.
func (p *pair) awaitNode(path string, want bool) {
	p.t.Helper()
	servers, _, _ := strings.Cut(p.zk, "/")
	conn, _, err := zk.Connect([]string{servers}, 10*time.Second, zk.WithLogger(quiet{}))
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close()
	p.wait("a change of "+path, func(context.Context) error {
		exists, _, err := conn.Exists(strings.TrimPrefix(p.zk, servers) + path)
		if err == nil && exists != want {
			err = fmt.Errorf("it exists: %v", exists)
		}
		return err
	})
}
