package zookeeper

import (
	"context"
	"errors"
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
	servers, _, _ := strings.Cut(p.zk, "/")
	conn, _, err := zk.Connect([]string{servers}, 10*time.Second, zk.WithLogger(quiet{}))
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close()
	p.wait("the end of the registration of broker "+id, func(context.Context) error {
		there, _, err := conn.Exists(strings.TrimPrefix(p.zk, servers) + "/brokers/ids/" + id)
		if err == nil && there {
			err = errors.New("it is still there")
		}
		return err
	})
}
