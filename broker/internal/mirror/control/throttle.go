package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

// sourceQuotas are the client quotas of the source, as a round has read them.
type sourceQuotas struct {
	all  []remote.Quota
	read time.Time
}

// quotasTrusted is how long after they were read the source's quotas are named as the cause of a throttle.
const quotasTrusted = time.Minute

// publishQuotas keeps the source's quotas for describeThrottle, if this round has read them.
func (r *round) publishQuotas() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sourceQuotas.read.IsZero() {
		r.lastQuotas = r.sourceQuotas
	}
}

// describeThrottle returns a sentence if a quota of the source slows the copy down. A response says only that there is
// a quota, so the sentence names it only if the link may read the source's quotas.
func (w *worker) describeThrottle(req api.Request, reports map[string]rules.Reports) string {
	throttled := false
	for _, ofTopic := range reports {
		throttled = throttled || slices.ContainsFunc(ofTopic, func(r *link.PartitionReport) bool {
			return r != nil && r.Throttled
		})
	}
	if !throttled {
		return ""
	}
	w.mu.Lock()
	known, connection := w.lastQuotas, w.connection
	w.mu.Unlock()
	if connection == nil {
		return "A quota of the source slows the copy down."
	}
	source := connection.Source
	if source.User != "" && time.Since(known.read) < quotasTrusted && req.May(api.DescribeConfigs, api.Cluster()) {
		if names := quotasOfReader(known.all, source.User, source.ClientID()); len(names) > 0 {
			return fmt.Sprintf("The source slows the copy down with its quota %s.", strings.Join(names, " or "))
		}
	}
	return fmt.Sprintf("A quota of the source slows the copy down. Look there for a %s or a %s of the link's user, "+
		"or of client id %s.", quota.Consume, quota.Request, prose.Quote(source.ClientID()))
}

// quotasOfReader names the quotas that apply to the fetches of a client.
func quotasOfReader(all []remote.Quota, user, clientID string) (names []string) {
	for _, kind := range []quota.Kind{quota.Consume, quota.Request} {
		table := quota.New(1, time.Second)
		for _, q := range all {
			if q.Key == kind.String() && q.Entity != (quota.Entity{}) {
				table.Set(q.Entity, quota.Values{q.Key: q.Value})
			}
		}
		if setFor, rate, found := table.Find(kind, user, clientID); found {
			q := protocol.ClientQuota{Key: kind.String(), Value: rate, User: setFor.User, ClientID: setFor.Client}
			names = append(names, q.String())
		}
	}
	return names
}
