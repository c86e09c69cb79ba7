package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
)

var errUnhealthy = errors.New("unhealthy")

type report struct {
	Healthy         bool     `json:"healthy"`
	DataMissing     bool     `json:"data_missing,omitempty"`
	Problem         string   `json:"problem,omitempty"`
	Brokers         int      `json:"brokers"`
	Partitions      int      `json:"partitions"`
	Offline         []string `json:"offline_partitions,omitempty"`
	Failed          []string `json:"failed_partitions,omitempty"`
	UnderReplicated []string `json:"under_replicated_partitions,omitempty"`
	Warnings        []string `json:"warnings,omitempty"`
}

func (r report) show(p *terminal.Page) {
	if !r.Healthy {
		if r.DataMissing || len(r.Offline) > 0 || len(r.Failed) > 0 {
			r.showWarnings(p) // they may name the files that these partitions lack
		}
		return
	}
	verdict := "healthy"
	if r.DataMissing {
		verdict = "ready, but data is missing"
	}
	p.Linef("%s: %s, %s", verdict, terminal.Count(r.Brokers, "broker"), terminal.Count(r.Partitions, "partition"))
	if len(r.UnderReplicated) > 0 {
		p.Linef("under-replicated: %s", abridge(r.UnderReplicated))
	}
	r.showWarnings(p)
}

func (r report) showWarnings(p *terminal.Page) {
	for _, w := range r.Warnings {
		p.Linef("warning: %s", w)
	}
}

// add adds the warnings among a broker's problems, and returns the first problem that makes it unhealthy.
func (r *report) add(problems []question.Problem) (failure error) {
	for _, p := range problems {
		r.DataMissing = r.DataMissing || p.DataMissing()
		if p.Fails {
			failure = cmp.Or(failure, errors.New(p.Text))
		} else {
			r.Warnings = append(r.Warnings, p.Text)
		}
	}
	return failure
}

// check asks the first bootstrap server that responds. It avoids advertised addresses, which are often unreachable
// from inside the broker's own container.
func check(ctx context.Context, connection *connect.Options, strict bool) (report, error) {
	client, err := connection.Client(ctx, question.ClientOptions()...)
	if err != nil {
		return report{}, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, connection.Timeout)
	defer cancel()
	var r report
	for _, seed := range client.SeedBrokers() {
		var metadata *kmsg.MetadataResponse
		if metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed); err != nil {
			continue
		}
		r, err = examine(ctx, seed, metadata, strict, connection.Timeout/3)
		break
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", errUnhealthy, err)
	}
	return r, nil
}

// examine judges the cluster by its metadata and by further requests to the broker that has sent it.
func examine(
	ctx context.Context, seed kmsg.Requestor, metadata *kmsg.MetadataResponse, strict bool, quorumLimit time.Duration,
) (r report, err error) {
	if r, err = assess(metadata, strict); err == nil {
		err = checkGroupsLoaded(ctx, seed)
	}
	// The broker's own problems may be the cause of all others, and what the metadata says is out of date while
	// the quorum has no leader, so these come first.
	own := r.add(question.ClusterProblems(ctx, seed))
	quorum := askQuorum(ctx, seed, quorumLimit)
	if err = cmp.Or(own, checkQuorumLeader(quorum), err); err == nil && strict {
		err = quorum.CheckVoters()
	}
	if err == nil && strict && len(r.Warnings) > 0 {
		err = errors.New(r.Warnings[0])
	}
	return r, cmp.Or(err, ctx.Err()) // a question that was cut short has found no problem, which proves nothing
}

// askQuorum returns nil if the broker has no quorum or does not describe it.
func askQuorum(ctx context.Context, broker kmsg.Requestor, limit time.Duration) *topology.Quorum {
	if ctx.Err() != nil { // a timeout would be blamed on the quorum
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	quorum, _ := topology.AskQuorum(ctx, broker)
	return quorum
}

// checkQuorumLeader allows for the limits of one broker's view: it cannot tell a lost majority from a broken link.
func checkQuorumLeader(quorum *topology.Quorum) error {
	if quorum.CheckLeader() == nil || len(quorum.Members) == 0 {
		return quorum.CheckLeader()
	}
	return fmt.Errorf("the quorum has no leader that this broker can reach; either fewer than %d of its %d voters run, "+
		"or the network is cut; gregor cluster status asks all brokers, and says what to do",
		quorum.Majority(), len(quorum.Voters()))
}

func assess(metadata *kmsg.MetadataResponse, strict bool) (report, error) {
	r := report{Brokers: len(metadata.Brokers)}
	for _, t := range metadata.Topics {
		r.Partitions += len(t.Partitions)
		for _, p := range t.Partitions {
			name := fmt.Sprintf("%s-%d", *cmp.Or(t.Topic, new("")), p.Partition)
			switch {
			case p.Leader < 0:
				r.Offline = append(r.Offline, name)
			case slices.Contains(p.OfflineReplicas, p.Leader):
				r.Failed = append(r.Failed, name)
			case len(p.ISR) < len(p.Replicas):
				r.UnderReplicated = append(r.UnderReplicated, name)
			}
		}
	}
	slices.Sort(r.Offline)
	slices.Sort(r.Failed)
	slices.Sort(r.UnderReplicated)
	switch {
	case r.Brokers == 0:
		return r, errors.New("the broker has not joined its cluster yet")
	case metadata.Version > 0 && metadata.ControllerID < 0:
		return r, errors.New("the cluster has no controller; check ZooKeeper or the quorum")
	case len(r.Offline) > 0:
		return r, fmt.Errorf("no leader for %s; gregor topic describe shows which brokers have the replicas",
			abridge(r.Offline))
	case len(r.Failed) > 0:
		return r, fmt.Errorf("writes to %s fail after a storage failure; fix the cause that the broker logged, "+
			"and restart it unless it recovers by itself", abridge(r.Failed))
	case strict && len(r.UnderReplicated) > 0:
		return r, fmt.Errorf("replicas of %s are not in sync; gregor topic describe shows which",
			abridge(r.UnderReplicated))
	}
	return r, nil
}

func checkGroupsLoaded(ctx context.Context, broker kmsg.Requestor) error {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter = []string{"Dead"} // only the error code matters, so ask for as few groups as possible
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && kerr.IsRetriable(kerr.ErrorForCode(resp.ErrorCode)) {
		return errors.New("the broker is still loading its consumer groups")
	}
	return err
}

func abridge(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
