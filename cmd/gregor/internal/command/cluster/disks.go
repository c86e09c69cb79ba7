package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol/diskapi"
)

// describeBrokers returns what the running brokers say about their releases and disks. Apache Kafka says nothing, and
// nor does a gregor to a user who may not describe the cluster.
func describeBrokers(ctx context.Context, s *admin.Session, c *topology.Cluster) []diskapi.Broker {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var requests sync.WaitGroup
	answers := make([]diskapi.Broker, len(c.Brokers))
	for i, b := range c.Brokers {
		if b.State == topology.Up {
			requests.Go(func() { // askProblems reports a broker that does not answer
				_ = question.AskBroker(ctx, s.Client.Broker(int(b.ID)), diskapi.DescribeBroker, struct{}{}, &answers[i])
			})
		}
	}
	requests.Wait()
	return answers
}

// addDescriptions takes the answers in the order of the brokers.
func (st *status) addDescriptions(answers []diskapi.Broker) {
	for i, a := range answers {
		if a.Version != "" {
			st.Brokers[i].Release = &a.Version
		}
		st.Brokers[i].LogDirs = append([]diskapi.LogDir{}, a.LogDirs...)
	}
}

// showDisks prints one row for the directories that share a file system.
func (st *status) showDisks(p *terminal.Page) {
	hasHeader := false
	for _, b := range st.Brokers {
		for _, d := range b.LogDirs {
			o := cmp.Or(d.Outlook, &diskapi.Outlook{Dirs: []string{d.Path}, Text: "has no forecast"})
			isOnline := func(path string) bool {
				return slices.ContainsFunc(b.LogDirs, func(d diskapi.LogDir) bool { return d.Path == path && d.TotalBytes > 0 })
			}
			if first := slices.IndexFunc(o.Dirs, isOnline); first < 0 || o.Dirs[first] != d.Path {
				continue
			}
			if !hasHeader {
				p.Linef("")
				p.Row("BROKER", "DISK", "SIZE", "FREE", "OUTLOOK")
				hasHeader = true
			}
			p.Row(b.ID, strings.Join(o.Dirs, ","), inventory.Size(d.TotalBytes), inventory.Size(d.FreeBytes), o.Text)
		}
	}
}
