package broker_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
)

// Three nodes in one process form a cluster. Each must know the addresses of all, so the listeners are opened first.
func ExampleConfig_cluster() {
	dir, err := os.MkdirTemp("", "gregor")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	listeners, addrs := make([]net.Listener, 3), make([]string, 3)
	for i := range listeners {
		if listeners[i], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			panic(err)
		}
		addrs[i] = listeners[i].Addr().String()
	}

	ctx := context.Background()
	var starts sync.WaitGroup
	errs := make([]error, 3)
	for i, listener := range listeners {
		node, err := broker.New(broker.Config{Listener: listener, Settings: map[string]string{
			"gregor.cluster": strings.Join(addrs, ","),
			"log.dirs":       filepath.Join(dir, fmt.Sprint(i)),
		}})
		if err != nil {
			panic(err)
		}
		defer node.Shutdown(ctx)
		starts.Go(func() { errs[i] = node.Start(ctx) }) // each waits for the others
	}
	starts.Wait()
	if err := errors.Join(errs...); err != nil {
		panic(err)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	topic, err := kadm.NewClient(client).CreateTopic(ctx, -1, -1, nil, "greetings")
	if err != nil {
		panic(err)
	}
	fmt.Println(topic.Topic, "has", topic.ReplicationFactor, "replicas")
	// Output: greetings has 3 replicas
}
