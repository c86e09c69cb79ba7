package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/login/lockout"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// status contacts the source only for a fresh comparison.
func (m *Manager) status(ctx context.Context, req api.Request, r mirrorapi.StatusRequest) (mirrorapi.Report, error) {
	report := mirrorapi.Report{Links: []mirrorapi.Link{}}
	for _, name := range r.Topics {
		if err := req.Check(api.Describe, api.Topic(name)); err != nil {
			return report, err
		}
	}
	workers, err := m.links(ctx)
	if err == nil && (r.Link != "" || len(r.Topics) > 0) {
		workers = make([]*worker, 1)
		workers[0], err = m.find(ctx, r.Selection)
	}
	if err != nil {
		return report, err
	}
	for _, w := range workers {
		unreadable := w.refresh(ctx)
		if errors.Is(unreadable, kerr.NotController) {
			return report, unreadable
		}
		if r.Fresh && req.May(api.Alter, api.Cluster()) {
			w.awaitComparison(ctx)
		}
		gaps := concerning(w.knownGaps(), r.Topics) // first, so that a topic that is being created is in one of the two
		topics, err := w.selected(r.Topics)
		if err != nil {
			return report, err
		}
		l := w.describe()
		if unreadable != nil {
			l.Reason = unreadable.Error()
		}
		l.Pending = pending(req, gaps)
		definition := w.stored()
		aboutGaps := l.Advice.AddAll(definition.sentences(gaps))
		l.Missing = l.Advice.AddAll(definition.sentences(slices.DeleteFunc(atLevel(gaps, inventory.Missing), isLackingTopic)))
		l.Notices = plain(definition.sentences(atLevel(gaps, inventory.Notice)))
		if r.BeforeStop {
			l.Warnings = append(l.Warnings, w.stopWarnings(r.Topics, topics)...)
		} else {
			l.Warnings = append(l.Warnings, aboutGaps...)
		}
		if r.BeforeStop && r.Fresh && req.May(api.Alter, api.Cluster()) {
			l.Warnings = append(l.Warnings, w.previewMembers(ctx, topics)...)
		}
		if r.BeforeStop && !r.Fresh { // only a failover does without a fresh comparison
			l.Warnings = append(l.Warnings, w.failoverWarnings()...)
			l.Warnings = append(l.Warnings, w.splitWarnings(ctx, topics)...)
			l.Warnings = append(l.Warnings, w.streamsWarnings(ctx, topics)...)
		}
		l.Warnings, l.Missing = redact(req, l.Warnings, "warning"), redact(req, l.Missing, "difference")
		if !req.May(api.Alter, api.Cluster()) {
			l.Notices, l.Advice = nil, nil
		}
		topics = slices.DeleteFunc(topics, func(t topic) bool { return !req.May(api.Describe, api.Topic(t.name)) })
		reports := w.gather(ctx, unpromoted(topics), false)
		l.Throttle = w.describeThrottle(req, reports)
		for _, t := range topics {
			described := w.describeTopic(t, reports[t.name])
			if !r.Partitions {
				described.Partitions = nil
			}
			l.Topics = append(l.Topics, described)
		}
		report.Links = append(report.Links, l)
	}
	return report, nil
}

// redact hides texts that name topics and groups from a user who does not manage links.
func redact(req api.Request, texts []string, noun string) []string {
	if len(texts) == 0 || req.May(api.Alter, api.Cluster()) {
		return texts
	}
	return []string{"a user with ALTER on the cluster can see " + prose.Count(len(texts), noun)}
}

func (w *worker) describe() mirrorapi.Link {
	s := w.stored()
	l := mirrorapi.Link{
		Name: w.name, Servers: append([]string{}, s.Servers...), Protocol: s.Protocol, Mechanism: s.Mechanism,
		SourceClusterID: s.ClusterID, TopicPattern: s.Topics, GroupPattern: s.Groups, ACLs: s.ACLs, Rate: s.Rate,
		ExcludePattern: s.Exclude, Paused: s.Paused, Stopped: s.Stopped, OffsetsAgeMs: -1,
		Credentials: s.Credentials, ExcludeSettings: s.ExcludeSettings, IncludeSettings: s.IncludeSettings,
		Warnings: w.warnings(aboutStates, aboutComparison, aboutBrokers, aboutForks, aboutTopics, aboutPoints),
		Topics:   []mirrorapi.Topic{},
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	l.Reason, l.Groups = strings.Join(w.notes[aboutSource], ""), w.groupCount
	for _, about := range slices.Sorted(maps.Keys(w.faults)) {
		l.Advice.Add(advice.Of(w.faults[about]))
	}
	// The command is a warning of the link, because the error itself also shows in each topic's row and in health.
	switch err := w.faults[aboutSource]; {
	case errors.Is(err, lockout.ErrPaused):
		l.Warnings = append(l.Warnings, l.Advice.Addf("after a refused login the link waits up to an hour; to try at once, "+
			"give it the source's client.properties again: %s", link.UpdateSource(w.name)))
	case errors.Is(err, link.ErrUndecryptable):
		l.Warnings = append(l.Warnings, l.Advice.Addf("to store the login again, give the link the source's "+
			"client.properties: %s", link.UpdateSource(w.name)))
	}
	if !w.copiedAt.IsZero() {
		l.OffsetsAgeMs = time.Since(w.copiedAt).Milliseconds()
	}
	return l
}

// addLag adds two lags, of which -1 is unknown.
func addLag(a, b int64) int64 {
	if a < 0 || b < 0 {
		return -1
	}
	return a + b
}

func (w *worker) describeTopic(t topic, reports rules.Reports) mirrorapi.Topic {
	if t.State == mirrorapi.Promoted {
		return w.describePromoted(t)
	}
	out := mirrorapi.Topic{Name: t.name, State: t.State, PartitionCount: len(reports)}
	out.Skipped = max(t.record.Skipped, reports.Skipped())
	if t.State == mirrorapi.Failed {
		out.Reason = t.record.Failure
	}
	for n, r := range reports {
		p := mirrorapi.Partition{
			Partition: int32(n), SourceStart: -1, SourceEnd: -1, End: -1, LagMs: -1, Fork: -1, Reason: "its leader has not reported",
		}
		if r != nil {
			p.SourceStart, p.SourceEnd, p.End, p.LagMs = r.SourceStart, r.SourceEnd, r.Copied(), r.LagMs
			if r.Holds {
				p.Held = r.Copied() - r.HighWatermark
			}
			p.Reason = cmp.Or(r.Failure, r.Loss, r.Reason)
			if r.Loss != "" { // the copy is complete only up to there
				p.End = min(p.End, r.FirstMissing)
			}
		}
		lag := int64(-1)
		if p.SourceEnd >= 0 {
			lag = max(p.SourceEnd-max(p.End, p.SourceStart, 0), 0)
			out.Records += max(p.SourceEnd-max(p.SourceStart, 0), 0)
		}
		if out.Reason == "" && p.Reason != "" {
			out.Reason = fmt.Sprintf("partition %d: %s", n, p.Reason)
		}
		out.Held += p.Held
		out.Lag, out.LagMs, out.Partitions = addLag(out.Lag, lag), max(out.LagMs, p.LagMs), append(out.Partitions, p)
	}
	if out.Lag < 0 && out.LagMs == 0 {
		out.LagMs = -1
	}
	return out
}

func (w *worker) describePromoted(t topic) mirrorapi.Topic {
	w.mu.Lock()
	stop, ends := t.record.Stop, w.afterStop[t.name]
	w.mu.Unlock()
	out := mirrorapi.Topic{
		Name: t.name, State: t.State, PartitionCount: len(stop.Forks), Records: stop.Records, LagMs: stop.LagMs,
		Skipped: t.record.Skipped, LeftBehind: rules.LeftBehind(stop, ends),
	}
	for n, fork := range stop.Forks {
		lag := int64(-1)
		if n < len(stop.Lags) {
			lag = stop.Lags[n]
		}
		p := mirrorapi.Partition{
			Partition: int32(n), SourceStart: -1, SourceEnd: addLag(fork, lag), End: fork, LagMs: -1, Fork: fork,
			Aborted: stop.Aborted[int32(n)],
		}
		if n < len(ends) {
			p.SourceEnd = max(p.SourceEnd, ends[n])
		}
		out.Lag, out.Partitions = addLag(out.Lag, lag), append(out.Partitions, p)
	}
	return out
}

// Problems returns the controller's warnings for health checks. Anyone may read those, so they name no topic.
func (m *Manager) Problems() (problems []problem.Problem) {
	for _, w := range m.current() {
		add := func(kind problem.Kind, text string) {
			problems = append(problems, problem.Problem{
				Kind: kind, Cause: fmt.Sprintf("the mirror link %s %s", w.name, text),
				Command: advice.Command("mirror status"),
			}.WithFix("see %s", advice.Command("mirror status")))
		}
		topics := w.topics()
		if n := len(inState(topics, mirrorapi.Failed)); n > 0 {
			add(problem.MirrorFailed, "has "+prose.Count(n, "failed topic"))
		}
		w.mu.Lock()
		if w.connection != nil && w.connection.Source.Serves(w.state.Link) && (!w.state.Stopped || len(unpromoted(topics)) > 0) {
			problems = append(problems, w.connection.Source.CertificateProblems()...)
		}
		if len(w.notes[aboutBrokers]) > 0 {
			add(problem.MirrorBroker, "does not work on every broker")
		}
		if len(w.notes[aboutForks]) > 0 {
			add(problem.MirrorLeftBehind, "has promoted topics with later records at the source")
		}
		w.mu.Unlock()
	}
	return problems
}
