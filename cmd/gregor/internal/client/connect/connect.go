package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
)

const defaultServer = "127.0.0.1:9092"

// Options are the flags that say how to reach a cluster.
type Options struct {
	Servers    []string
	ConfigFile string
	// Timeout limits the wait for a response.
	Timeout time.Duration

	// The file is read once for all clients, because it may be a pipe from a secret store.
	readConfig sync.Once
	config     clientconfig.Config
	configErr  error

	dials dialLog
}

// AddFlags adds the connection flags to c and its subcommands.
func (o *Options) AddFlags(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringSliceVarP(&o.Servers, "bootstrap-server", "b", nil, "HOST:PORT of a broker, or several with commas")
	f.Lookup("bootstrap-server").DefValue = "[" + defaultServer + "]" // only for the help: --command-config comes first
	f.FuncP("command-config", "F", "Kafka client.properties `FILE` for TLS and SASL", func(path string) error {
		if o.ConfigFile = path; path == "" {
			return errors.New("must be the path of a file")
		}
		return nil
	})
	f.DurationVar(&o.Timeout, "timeout", 10*time.Second, "how long to wait for a response")
}

// Client returns a client to which a broker has responded. The caller closes it.
func (o *Options) Client(ctx context.Context, extra ...kgo.Opt) (*kgo.Client, error) {
	opts, err := o.clientOptions()
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(opts, extra...)...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	// Ping does not watch ctx during the handshake with a broker that accepts connections but hangs.
	pinged := make(chan error, 1)
	go func() { pinged <- client.Ping(ctx) }()
	select {
	case err = <-pinged:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		client.Close()
		return nil, o.explainConnect(err)
	}
	return client, nil
}

func (o *Options) clientOptions() ([]kgo.Opt, error) {
	if o.Timeout <= 0 {
		return nil, fmt.Errorf("--timeout %v: must be positive, such as 30s", o.Timeout)
	}
	if o.ConfigFile != "" {
		o.readConfig.Do(func() { o.config, o.configErr = clientconfig.Read(o.ConfigFile) })
	}
	if o.configErr != nil {
		return nil, o.configErr
	}
	seeds, err := o.seeds()
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(seeds...),
		kgo.ClientID(cmp.Or(o.config.ClientID, "gregor-cli")),
		kgo.DialTimeout(o.Timeout / 3), // leaves time for other seeds when a host drops packets
		kgo.WithHooks(&o.dials),
		kgo.DisableClientMetrics(),
	}
	if o.config.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(o.config.TLS))
	}
	if o.config.SASL != nil {
		opts = append(opts, kgo.SASL(o.config.SASL))
	}
	return opts, nil
}

func (o *Options) servers() []string {
	switch {
	case o.Servers != nil:
		return o.Servers
	case len(o.config.Servers) > 0:
		return o.config.Servers
	}
	return []string{defaultServer}
}

// seeds returns the servers without the PROTOCOL:// that Kafka's tools allow before an address. A port alone is
// on this machine.
func (o *Options) seeds() ([]string, error) {
	var seeds []string
	for _, server := range o.servers() {
		protocol, address, found := strings.Cut(server, "://")
		if !found {
			protocol, address = "", server
		}
		protocol, address = strings.ToUpper(protocol), strings.TrimSpace(address)
		if strings.Contains(protocol, "SSL") && o.config.TLS == nil ||
			strings.Contains(protocol, "SASL") && o.config.SASL == nil {
			return nil, fmt.Errorf("%s needs security.protocol=%s in a file given with --command-config",
				server, protocol)
		}
		if _, err := strconv.Atoi(address); err == nil {
			address = "127.0.0.1:" + address
		}
		if address != "" {
			seeds = append(seeds, address)
		}
	}
	if len(seeds) == 0 { // an unset shell variable must not direct a command at the default server
		return nil, errors.New("--bootstrap-server is empty; give HOST:PORT")
	}
	return seeds, nil
}
