package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	defaultServer = "127.0.0.1:9092"
	// minRetryTime is the library's default, on which its own requests for a consumer or a producer rely.
	minRetryTime = 45 * time.Second
)

// Options are the flags that say how to reach a cluster.
type Options struct {
	Servers    []string
	ConfigFile string
	// Overrides are client settings that take precedence over the file.
	Overrides map[string]string
	// ClientID is used if the client settings have none.
	ClientID string
	// Timeout limits the wait for a response.
	Timeout time.Duration

	profile string
	command *cobra.Command // its root's context has the environment

	// The file is read once for all clients, because it may be a pipe from a secret store.
	resolve   sync.Once
	target    Target
	targetErr error

	dials      dialLog
	unanswered unanswered
	throttles  throttleLog
	lost       lostResponses
}

// Target is the cluster that flags, variables and profiles select.
type Target struct {
	// Servers are HOST:PORT.
	Servers []string
	// Origin is the profile or the variable that named the servers, or "".
	Origin string
	Config clientconfig.Config

	hasFile  bool
	fileFlag string // is set for a second cluster
}

// flagOfFile returns the flag that takes the cluster's client file.
func (t Target) flagOfFile() string { return cmp.Or(t.fileFlag, "--command-config") }

// String names the cluster for the user.
func (t Target) String() string { return strings.Join(t.Servers, ",") + t.originSuffix() }

func (t Target) originSuffix() string {
	if t.Origin == "" {
		return ""
	}
	return " (from " + t.Origin + ")"
}

// AddFlags adds the connection flags to c and its subcommands.
func (o *Options) AddFlags(c *cobra.Command) {
	o.command = c
	f := c.PersistentFlags()
	f.StringSliceVarP(&o.Servers, "bootstrap-server", "b", nil, "HOST:PORT of a broker, or several with commas")
	f.Lookup("bootstrap-server").DefValue = "[" + defaultServer + "]" // only for the help: --command-config comes first
	f.FuncP("command-config", "F", "Kafka client.properties `FILE` for TLS and SASL", func(path string) error {
		if o.ConfigFile = path; path == "" {
			return errors.New("must be the path of a file")
		}
		return nil
	})
	f.Func("profile", "connect as the profile with this `NAME` says; see gregor profile", func(name string) error {
		if o.profile = name; name == "" {
			return errors.New("must be the name of a profile")
		}
		return nil
	})
	_ = c.RegisterFlagCompletionFunc("profile", o.CompleteProfiles) // fails only for a flag that does not exist
	usage.DurationVar(f, &o.Timeout, "timeout", 10*time.Second, "how long to wait for a response")
	remember(f, "command-config", "profile")
}

// Client returns a client to which a broker has responded. The caller closes it.
func (o *Options) Client(ctx context.Context, extra ...kgo.Opt) (*kgo.Client, error) {
	opts, err := o.clientOptions()
	if err != nil {
		return nil, err
	}
	ctx, cancel := o.WithTimeout(ctx)
	defer cancel()
	if err := o.target.Config.FetchToken(ctx); err != nil {
		return nil, fmt.Errorf("%v; check sasl.oauthbearer.token.endpoint.url and the client's credentials", err)
	}
	client, err := kgo.NewClient(append(opts, extra...)...)
	if err != nil {
		return nil, err
	}
	if err := ping(ctx, client, o.target.Servers, min(3*time.Second, o.Timeout/3)); err != nil {
		client.Close()
		return nil, o.explainConnect(err)
	}
	return client, nil
}

func (o *Options) clientOptions() ([]kgo.Opt, error) {
	if o.Timeout <= 0 {
		return nil, fmt.Errorf("--timeout %v: must be positive, such as 30s", o.Timeout)
	}
	target, err := o.Target()
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(target.Servers...),
		kgo.ClientID(cmp.Or(target.Config.ClientID, o.ClientID, "gregor-cli")),
		kgo.Dialer(o.Dialer()),
		RequestTimeout(o.Timeout),
		kgo.RetryTimeout(max(o.Timeout, minRetryTime)),
		kgo.WithHooks(&o.dials, &o.unanswered, &o.throttles, &o.lost),
		kgo.DisableClientMetrics(),
		// The library's default is snappy, which many consumers cannot decode. A command's own option overrides this.
		// The list is empty, because each new client writes to it, and several are made from these options at once.
		kgo.ProducerBatchCompression(),
	}
	if target.Config.SASL != nil {
		login := newGuardedLogin(target.Config.SASL)
		opts = append(opts, kgo.SASL(login), kgo.WithHooks(login))
	}
	return opts, nil
}

// Dialer returns the function with which a client connects, with TLS if the client file asks for it.
func (o *Options) Dialer() func(ctx context.Context, network, address string) (net.Conn, error) {
	timeout := o.Timeout / 3 // leaves time for other seeds when a host drops packets
	target, _ := o.Target()  // Client reports the error before it connects
	if target.Config.TLS != nil {
		return target.Config.DialTLS(timeout)
	}
	return (&net.Dialer{Timeout: timeout}).DialContext
}

// RequestTimeout returns the option with which a client waits so long for a response, within the library's bounds.
func RequestTimeout(timeout time.Duration) kgo.Opt {
	return kgo.RequestTimeoutOverhead(min(max(timeout, time.Second), 15*time.Minute))
}

// Target reads the client file, but does not connect.
func (o *Options) Target() (Target, error) {
	o.resolve.Do(func() { o.target, o.targetErr = o.findTarget() })
	return o.target, o.targetErr
}

// Other returns the options for a second cluster, which a client file describes completely. No flag, profile or default
// supplies its address, since those stand for the first cluster.
func (o *Options) Other(flag, path string) (*Options, error) {
	config, err := clientconfig.Read(path, o.Getenv)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	if len(config.Servers) == 0 {
		return nil, fmt.Errorf("%s: %s names no broker; add a line bootstrap.servers=HOST:PORT", flag, path)
	}
	other := &Options{ConfigFile: path, Timeout: o.Timeout, command: o.command}
	other.resolve.Do(func() {
		other.target = Target{Servers: config.Servers, Origin: flag, Config: config, hasFile: true, fileFlag: flag}
		other.target.Servers, other.targetErr = other.target.seeds()
	})
	return other, other.targetErr
}

type targetKey struct{}

// WithTarget returns the context for a command that another one runs, so that the client file is not read again.
func WithTarget(ctx context.Context, t Target) context.Context {
	return context.WithValue(ctx, targetKey{}, t)
}

func (o *Options) findTarget() (t Target, err error) {
	if o.command != nil && o.command.Root().Context() != nil {
		if t, ok := o.command.Root().Context().Value(targetKey{}).(Target); ok {
			return t, nil
		}
	}
	file, err := o.chooseFile()
	if t.hasFile = file.path != "" || len(o.Overrides) > 0; err == nil && t.hasFile {
		t.Config, err = clientconfig.ReadWith(file.path, o.Overrides, o.Getenv)
	}
	if err != nil && file.variable != "" {
		err = fmt.Errorf("%s: %w", file.variable, err)
	}
	if err == nil {
		t.Servers, t.Origin, err = o.chooseServers(file, t.Config.Servers)
	}
	if err == nil {
		t.Servers, err = t.seeds()
	}
	return t, err
}

// seeds returns the servers without the PROTOCOL:// that Kafka's tools allow before an address. A port alone is
// on this machine.
func (t Target) seeds() ([]string, error) {
	var seeds []string
	for _, server := range t.Servers {
		if strings.Contains(server, "@") { // later errors would show the password
			return nil, errors.New("a bootstrap server must not contain a login; give HOST:PORT, and set sasl.jaas.config")
		}
		protocol, address, found := strings.Cut(server, "://")
		if !found {
			protocol, address = "", server
		}
		protocol, address = strings.ToUpper(protocol), strings.TrimSpace(address)
		if strings.Contains(protocol, "SSL") && t.Config.TLS == nil ||
			strings.Contains(protocol, "SASL") && t.Config.SASL == nil {
			return nil, fmt.Errorf("%s needs security.protocol=%s in a file given with %s",
				server, protocol, t.flagOfFile())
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
