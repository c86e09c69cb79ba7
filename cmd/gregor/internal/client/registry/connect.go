package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema/schemaclient"
)

const retryPause = 200 * time.Millisecond

// Options is the flag --registry.
type Options struct{ urls []string }

// AddFlag adds the flag to c and its subcommands.
func (o *Options) AddFlag(c *cobra.Command) {
	// The URL is checked later, because the error of a flag would repeat a password in it.
	c.PersistentFlags().Func("registry", "use the schema registry at this `URL` instead of the broker's own",
		func(text string) error {
			o.urls = strings.Split(text, ",")
			return nil
		})
}

// Given reports whether the command line has the flag.
func (o *Options) Given() bool { return o.urls != nil }

// Connection is a client of a registry. Each of its requests ends after --timeout.
type Connection struct {
	schemaclient.Client
	// Name says where the registry is, without any password.
	Name  string
	Close func()
}

// Connect chooses the registry of --registry, or else that of the client file, or else the cluster's own.
func (o *Options) Connect(ctx context.Context, cluster *connect.Options) (*Connection, error) {
	target, err := cluster.Target()
	if err != nil {
		return nil, err
	}
	settings, err := target.Config.Registry()
	if err != nil {
		return nil, err
	}
	if o.Given() {
		isOther := func(url string) bool { return len(settings.URLs) > 0 && !slices.Contains(settings.URLs, url) }
		if settings.Authorization != "" && slices.ContainsFunc(o.urls, isOther) {
			return nil, errors.New("the login in the client file is for its schema.registry.url, and --registry " +
				"names another; omit --registry, or give another file with -F")
		}
		settings.URLs = o.urls
	}
	if len(settings.URLs) > 0 {
		remote, err := newRemote(settings, cluster.Timeout)
		if err != nil {
			return nil, err
		}
		client := schemaclient.Over(withRetries(remote.send, cluster.Timeout))
		return &Connection{client, remote.String(), remote.client.CloseIdleConnections}, nil
	}
	client, err := cluster.Client(ctx, question.ClientOptions()...)
	if err != nil {
		return nil, err
	}
	session := &admin.Session{Client: client}
	ask := func(ctx context.Context, in registryapi.Request) (out registryapi.Response, err error) {
		_, err = question.Ask(ctx, session, registryapi.Question, in, &out)
		if question.IsUnknown(err) {
			return out, fmt.Errorf("%s runs Apache Kafka or an older gregor, which has %w; "+
				"name one with --registry URL", target, schemaclient.ErrNoRegistry)
		}
		return out, cluster.Explain(err)
	}
	return &Connection{schemaclient.Over(withRetries(ask, cluster.Timeout)), target.String(), client.Close}, nil
}

// withRetries limits each request to the timeout, and repeats it while the registry is busy or has no leader. A
// deletion is never repeated, because it could remove a version that was registered in between.
func withRetries(send registryapi.Transport, timeout time.Duration) registryapi.Transport {
	return func(ctx context.Context, in registryapi.Request) (registryapi.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		for {
			out, err := send(ctx, in)
			passes := out.Status == http.StatusTooManyRequests ||
				out.Status >= http.StatusInternalServerError && out.Status != http.StatusNotImplemented
			if err != nil || !passes || in.Method == http.MethodDelete {
				return out, err
			}
			select {
			case <-ctx.Done():
				return out, nil
			case <-time.After(retryPause):
			}
		}
	}
}
