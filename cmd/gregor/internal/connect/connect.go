package connect

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Options are the flags that say how to reach a cluster.
type Options struct {
	Servers []string
	// Timeout limits the wait for the first response.
	Timeout time.Duration
}

// AddFlags adds the connection flags to c and its subcommands.
func (o *Options) AddFlags(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringSliceVarP(&o.Servers, "bootstrap-server", "b", []string{"127.0.0.1:9092"}, "address of a broker")
	f.DurationVar(&o.Timeout, "timeout", 10*time.Second, "how long to wait for a broker")
}

// Client returns a client to which a broker has responded. The caller closes it.
func (o *Options) Client(ctx context.Context, extra ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(o.Servers...), kgo.ClientID("gregor-cli")}, extra...)...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("no broker answers at %v (--bootstrap-server): %w", o.Servers, err)
	}
	return client, nil
}
