package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

var errUnhealthy = errors.New("unhealthy")

// criteria select the problems that fail the check.
type criteria struct {
	strict bool // also the serious warnings
	ready  bool // only the faults of the broker that is asked
	// replicated selects those faults too, and whatever makes it unsafe to stop a node.
	replicated bool
}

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
	Notes           []string `json:"notes,omitempty"`
	// Impairment says what is wrong although the check may have passed.
	Impairment string       `json:"impairment,omitempty"`
	List       problem.List `json:"problem_list,omitempty"`
	// BackupAgeMs is the age of the newest moment that can be restored.
	BackupAgeMs *int64 `json:"backup_age_ms,omitempty"`

	failure problem.Problem
}

func (r report) show(p *terminal.Page) {
	if r.Healthy {
		verdict := "healthy"
		if r.Impairment != "" {
			verdict = "ready, but " + r.Impairment
		}
		p.Linef("%s: %s, %s", verdict, terminal.Count(r.Brokers, "broker"), terminal.Count(r.Partitions, "partition"))
	}
	if r.BackupAgeMs != nil {
		p.Linef("backup: %s old", backup.FormatAge(*r.BackupAgeMs))
	}
	for _, found := range r.List {
		switch {
		case reflect.DeepEqual(found, r.failure): // it is printed as the error
		case found.Kind == problem.UnderReplicated && len(r.UnderReplicated) > 0:
			p.Linef("under-replicated: %s", abridge(r.UnderReplicated))
		case found.Fails:
			p.Advicef("problem: %s", found)
		default:
			p.Advicef("%s: %s", found.Label(), found)
		}
	}
}

// check asks the first bootstrap server that responds. Advertised addresses only lead to warnings, because they are
// often unreachable from inside the broker's own container.
func check(ctx context.Context, connection *connect.Options, c criteria) (report, error) {
	client, err := connection.Client(ctx, question.ClientOptions()...)
	if err != nil {
		return report{}, err
	}
	defer client.Close()
	ctx, cancel := connection.WithTimeout(ctx)
	defer cancel()
	var r report
	for _, seed := range client.SeedBrokers() {
		var metadata *kmsg.MetadataResponse
		if metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed); err != nil {
			continue
		}
		r, err = examine(ctx, seed, metadata, c, connection.WithThirdOfTimeout)
		if err == nil && c.replicated {
			r, err = confirmReplicated(ctx, seed, r, connection.WithThirdOfTimeout)
		}
		var status protocol.BackupStatus
		_ = question.AskBroker(ctx, seed, protocol.DescribeBackup, struct{}{}, &status) // not every broker or user has it
		r.BackupAgeMs = status.AgeMs
		if err == nil && !c.ready && !c.replicated {
			err = r.judge(append(r.List, checkAdvertised(ctx, connection, client, metadata, r.List)...), c.strict)
		}
		break
	}
	if err != nil {
		return r, fmt.Errorf("%w: %w", errUnhealthy, err)
	}
	return r, nil
}

// limiter gives a request its own time limit.
type limiter func(context.Context) (context.Context, context.CancelFunc)

// examine judges the cluster by its metadata and by further requests to the broker that has sent it.
func examine(
	ctx context.Context, seed kmsg.Requestor, metadata *kmsg.MetadataResponse, c criteria, quorumLimit limiter,
) (r report, err error) {
	c.ready = c.ready || c.replicated
	r, view := assess(metadata)
	loading := checkGroupsLoaded(ctx, seed)
	reported := question.ClusterProblems(ctx, seed)
	view.Quorum = askQuorum(ctx, seed, quorumLimit).State(false)
	all := merge(reported, view.Problems(), c)
	if !c.ready {
		all = all.AmongBrokers(r.Brokers)
	}
	err = r.judge(all, c.strict)
	if r.Brokers == 0 && (err == nil || r.failure.Kind == problem.NoController) {
		err = errors.New("the broker has not joined its cluster yet")
	}
	return r, cmp.Or(err, loading, ctx.Err()) // a question that was cut short has found no problem, which proves nothing
}

// askQuorum returns nil if the broker has no quorum or does not describe it.
func askQuorum(ctx context.Context, broker kmsg.Requestor, limit limiter) *topology.Quorum {
	if ctx.Err() != nil { // a timeout would be blamed on the quorum
		return nil
	}
	ctx, cancel := limit(ctx)
	defer cancel()
	quorum, _ := topology.AskQuorum(ctx, broker)
	return quorum
}

func assess(metadata *kmsg.MetadataResponse) (report, *problem.Cluster) {
	r := report{Brokers: len(metadata.Brokers)}
	view := &problem.Cluster{NoController: metadata.Version > 0 && metadata.ControllerID < 0}
	for _, b := range metadata.Brokers {
		view.Node(b.NodeID).Registered = true
	}
	for _, t := range metadata.Topics {
		topic := *cmp.Or(t.Topic, new(""))
		r.Partitions += len(t.Partitions)
		for _, p := range t.Partitions {
			name := fmt.Sprintf("%s-%d", topic, p.Partition)
			switch worst := view.Add(problem.Partition{
				Topic: topic, Index: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Factor: len(p.Replicas),
			}); {
			case worst == problem.OfflinePartitions:
				r.Offline = append(r.Offline, name)
			case slices.Contains(p.OfflineReplicas, p.Leader):
				view.Node(p.Leader).Failed.Add(topic, p.Partition, false)
				r.Failed = append(r.Failed, name)
			case worst == problem.UnderReplicated:
				r.UnderReplicated = append(r.UnderReplicated, name)
			}
		}
	}
	slices.Sort(r.Offline)
	slices.Sort(r.Failed)
	slices.Sort(r.UnderReplicated)
	return r, view
}

// merge joins what the broker reports with what its metadata shows, which is all that Apache Kafka tells. The broker's
// own problems come first, because they may be the cause of the others.
func merge(reported, derived problem.List, c criteria) problem.List {
	purpose := problem.Health
	if c.ready {
		purpose = problem.Readiness
	}
	reported, derived = reported.For(purpose), derived.SeenByCommand(purpose)
	for i := range derived {
		d := &derived[i]
		same := func(p problem.Problem) bool {
			return p.Kind.Name == d.Kind.Name && (p.Subject.Type != problem.BrokerType || p.Subject == d.Subject)
		}
		for _, p := range reported.Where(same) {
			d.Fails = d.Fails || p.Fails
			d.Detail = cmp.Or(d.Detail, p.Detail)
		}
		reported = slices.DeleteFunc(reported, same)
	}
	// Metadata does not name a voter without replicas, which the broker knows to be down.
	derived = slices.DeleteFunc(derived, func(d problem.Problem) bool {
		return d.Kind == problem.VoterAway && slices.ContainsFunc(reported, func(p problem.Problem) bool {
			return p.Kind == problem.UnregisteredBroker && p.Subject == d.Subject
		})
	})
	return problem.Join(reported, derived)
}

// judge adds the problems to the report, and returns the first that fails the check.
func (r *report) judge(all problem.List, strict bool) error {
	v := all.Verdict(problem.Health)
	r.List, r.DataMissing, r.Impairment = all, all.DataMissing(), v.Impairment
	r.Warnings, r.Notes = v.Warnings.Texts(), v.Notes.Texts()
	if strict && len(v.Failures) == 0 {
		v = all.Verdict(problem.StrictHealth)
	}
	return r.fail(v)
}

// fail returns the first failure of a verdict, or nil.
func (r *report) fail(v problem.Verdict) error {
	if len(v.Failures) == 0 {
		return nil
	}
	r.failure = v.Failures[0]
	return advice.Errorf("%s", r.failure)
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
