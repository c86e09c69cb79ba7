package health

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// imageVariable is set in gregor's container image.
const imageVariable = "IN_GREGOR_IMAGE"

// addressCheck follows the advertised addresses, as a client on this machine would.
type addressCheck struct {
	client   *kgo.Client
	seeds    []string
	metadata *kmsg.MetadataResponse
	// inside says that this is the broker's own container, from which the host's published ports may be out of reach.
	inside bool
}

// checkAdvertised leaves out the brokers that are known to be down.
func checkAdvertised(
	ctx context.Context, o *connect.Options, client *kgo.Client, metadata *kmsg.MetadataResponse, known problem.List,
) problem.List {
	limit := o.Timeout / 4
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < limit { // the address would be blamed for a timeout
		return nil
	}
	target, _ := o.Target() // the client has connected with it
	c := addressCheck{client: client, seeds: target.Servers, metadata: metadata}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c.inside = o.Getenv(imageVariable) != "" && anyIsLocal(ctx, c.seeds)
	found := make([]problem.List, len(metadata.Brokers))
	var checks sync.WaitGroup
	for i, b := range metadata.Brokers {
		own := known.Where(func(p problem.Problem) bool { return p.Subject == problem.Broker(b.NodeID) })
		if !own.Has(problem.SilentBroker, problem.VoterAway, problem.UnregisteredBroker) {
			checks.Go(func() { found[i] = c.follow(ctx, b) })
		}
	}
	checks.Wait()
	return slices.Concat(found...)
}

func (c addressCheck) follow(ctx context.Context, b kmsg.MetadataResponseBroker) problem.List {
	address := net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
	forHost := config.Listener{Host: b.Host}.IsLoopback() ||
		strings.HasSuffix(b.Host, ".docker.internal") || b.Host == "host.containers.internal"
	if c.inside && forHost || slices.Equal(c.seeds, []string{address}) {
		return nil
	}
	p := problem.Problem{
		Kind: problem.AdvertisedAddress, Subject: problem.Broker(b.NodeID),
		Cause: fmt.Sprintf("broker %d advertises %s, which ", b.NodeID, address),
		Fix:   "set advertised.listeners to an address at which its clients reach it, or connect to another listener",
	}
	probe, err := kgo.NewClient(append(slices.Clone(c.client.Opts()), kgo.SeedBrokers(address))...)
	if err != nil {
		return nil
	}
	defer probe.Close()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		p.Cause += fmt.Sprintf("cannot be reached from here (%v)", err)
		if c.inside {
			p.Kind.Impact = problem.Note
			p = p.WithFix("if it is meant for clients outside this container, run %s there; otherwise %s",
				advice.Command("health"), p.Fix)
		}
		return problem.List{p}
	}
	conn.Close()
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	switch other, err := req.RequestWith(ctx, probe.SeedBrokers()[0]); {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		p.Cause += "rejects this login and may lead to another cluster"
	case err == nil && other.ClusterID != nil && c.metadata.ClusterID != nil && *other.ClusterID != *c.metadata.ClusterID:
		p.Cause += "leads to another cluster, " + *other.ClusterID
	default: // a broker that is slow or at its limit of connections says nothing about its address
		return nil
	}
	return problem.List{p}
}

// anyIsLocal reports whether one of the addresses is on this machine, or in this container.
func anyIsLocal(ctx context.Context, addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		conn, err := new(net.Dialer).DialContext(ctx, "udp", address) // only chooses a route, and sends nothing
		if err != nil {
			return false
		}
		defer conn.Close()
		from, to := conn.LocalAddr().(*net.UDPAddr).IP, conn.RemoteAddr().(*net.UDPAddr).IP
		return from.IsLoopback() || from.Equal(to)
	})
}
