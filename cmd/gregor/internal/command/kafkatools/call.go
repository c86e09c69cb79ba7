package kafkatools

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/limits/backoff"
)

const (
	connectionFlags = "bootstrap-server= command-config= zookeeper! "

	// defaultTimeout is how long Kafka's tools wait for a broker. Scripts that start beside the broker rely on it.
	defaultTimeout = time.Minute
	retryInterval  = 200 * time.Millisecond
)

// call is one run of a tool.
type call struct {
	arguments
	*admin.Session
	command   *cobra.Command // holds the flags of gregor's own code
	target    connect.Target
	client    javaClient             // is zero for the admin client
	settings  properties             // of the client, until the tool takes them
	wait      time.Duration          // for the first broker, if a flag or setting limits that
	cluster   *kmsg.MetadataResponse // without topics
	outputErr error

	movesUnknown bool // listing the reassignments has failed, and is not tried for further topics
}

func newCall(ctx context.Context, given arguments, streams terminal.Streams) *call {
	command := new(cobra.Command)
	command.SetContext(ctx)
	return &call{arguments: given, Session: admin.NewSession(command, streams), command: command}
}

func (c *call) printf(format string, args ...any) {
	_, err := fmt.Fprintf(c.Out, format, args...)
	c.outputErr = cmp.Or(c.outputErr, err)
}

// configure reads the flags and the file that say how to connect.
func (c *call) configure() (err error) {
	o := &c.Connection
	if c.has("bootstrap-server") { // Kafka ignores the name of a listener before an address
		o.Servers = strings.Split(regexp.MustCompile(`[^,]*://`).ReplaceAllString(c.get("bootstrap-server"), ""), ",")
	}
	o.ConfigFile, o.Overrides = c.get("command-config"), c.properties("command-property")
	o.ClientID = c.client.id
	if c.has("command-config") && o.ConfigFile == "" {
		return errors.New("--command-config is empty; give the path of a file")
	}
	if c.target, err = o.Target(); err != nil {
		return err
	}
	if o.Servers == nil && len(c.target.Config.Servers) == 0 {
		return errors.New("--bootstrap-server HOST:PORT is missing")
	}
	o.Timeout = defaultTimeout
	if ms, _ := strconv.ParseInt(c.target.Config.Get("default.api.timeout.ms"), 10, 32); ms > 0 {
		o.Timeout = time.Duration(ms) * time.Millisecond
	}
	return c.readSettings()
}

// connected waits for a broker, and calls do while the session has a client.
func (c *call) connected(ctx context.Context, do func(context.Context) error) error {
	if err := c.configure(); err != nil {
		return err
	}
	if err := c.awaitBrokers(ctx, 1); err != nil {
		return err
	}
	return c.Session.Run(func(ctx context.Context, _ []string) error { return do(ctx) })(c.command, nil)
}

// awaitBrokers sets c.cluster. It does not wait after a failure that waiting cannot cure, such as a wrong password.
// Every tool connects through it, so this is where the settings that are left get checked.
func (c *call) awaitBrokers(ctx context.Context, wanted int) error {
	if err := c.checkSettings(); err != nil {
		return err
	}
	limit := cmp.Or(c.wait, c.Connection.Timeout)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var reason error
	for {
		client, err := c.Connection.Client(ctx)
		if err == nil {
			c.cluster, err = askSeeds(ctx, client, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
			client.Close()
		} else if !errors.Is(err, connect.ErrNoBroker) {
			return err
		}
		if err == nil && len(c.cluster.Brokers) >= wanted {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("expected %d brokers but found only %d; see gregor health", wanted, len(c.cluster.Brokers))
		}
		if reason == nil || ctx.Err() == nil { // an attempt that was cut short says less than the one before
			reason = err
		}
		if backoff.Sleep(ctx, retryInterval) != nil {
			return fmt.Errorf("after %v: %w", limit, reason)
		}
	}
}

// askSeeds avoids the advertised addresses, which a health check often cannot reach from the broker's container.
func askSeeds(ctx context.Context, client *kgo.Client, req *kmsg.MetadataRequest) (m *kmsg.MetadataResponse, err error) {
	for _, seed := range client.SeedBrokers() {
		if m, err = req.RequestWith(ctx, seed); err == nil {
			break
		}
	}
	return m, err
}

// gregor runs a subcommand on the same cluster, and decodes its output into result. It asks no questions.
func (c *call) gregor(build func(terminal.Streams) *cobra.Command, result any, verb string, args ...string) error {
	var out bytes.Buffer
	command := build(terminal.Streams{Out: &out, Err: c.Err})
	command.SilenceErrors, command.SilenceUsage = true, true
	command.SetArgs(append([]string{verb, "--format=json", "--timeout=" + c.Connection.Timeout.String()}, args...))
	if err := command.ExecuteContext(connect.WithTarget(c.command.Context(), c.target)); err != nil {
		return err
	}
	return json.Unmarshal(out.Bytes(), result)
}

// namePattern compiles an expression for whole topic names. As in Kafka, a comma separates alternatives.
func namePattern(text string) (*regexp.Regexp, error) {
	text = strings.Trim(strings.ReplaceAll(text, " ", ""), `"'`)
	text = regexp.MustCompile(`\{\d*,\d*\}|,`).ReplaceAllStringFunc(text, func(match string) string {
		if match == "," {
			return "|"
		}
		return match
	})
	if _, err := regexp.Compile(text); err != nil {
		return nil, fmt.Errorf("%q: %w; write .* for any text", text, err)
	}
	return regexp.Compile("^(?:" + text + ")$")
}

// valueOr formats a value that may be missing.
func valueOr[T any](value *T, otherwise string) string {
	if value == nil {
		return otherwise
	}
	return fmt.Sprint(*value)
}
