package topicview

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/protocol"
)

// tieringQuestion is GetTiering for gregor topic describe.
const tieringQuestion = relay.Question[protocol.Subject, *Tiering](protocol.DescribeTiering)

// Remote is the part of a tiered partition that is in the remote store.
type Remote struct {
	remotelog.Usage
	// LocalStart is the first offset on the leader's disk.
	LocalStart int64 `json:"local_start_offset,string"`
}

func (l *local) remote(p *replica.Partition) (*Remote, error) {
	usage, err := l.Tiered.Partition(p)
	return &Remote{usage, p.Log.LocalStart()}, err
}

// Tiering sums up the partitions of a tiered topic.
type Tiering struct {
	remotelog.Usage
	// Unknown counts the partitions that are left out, because no leader has answered.
	Unknown int    `json:"unknown_partitions"`
	Text    string `json:"text"`
}

// GetTiering returns nil if the topic is not tiered. It needs DESCRIBE on the topic.
func GetTiering(ctx context.Context, c relay.Caller, topic string) (*Tiering, error) {
	all, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, partitionSet{Topic: topic, IfTiered: true})
	if len(all) == 0 {
		return nil, err
	}
	if _, err := askLeaders(ctx, c, topic, all); err != nil {
		return nil, err
	}
	var t Tiering
	for _, p := range all {
		if remote := p.figures().Remote; remote != nil {
			t.Add(remote.Usage)
		} else {
			t.Unknown++
		}
	}
	if t.Text = describeRemote(t.Usage); t.Failing > 0 {
		t.Text += fmt.Sprintf(" Tiering fails for %s; gregor explain topic gives the cause.", prose.Count(t.Failing, "partition"))
	}
	if t.Unknown > 0 {
		t.Text += fmt.Sprintf(" This leaves out %s for which no leader answered.", prose.Count(t.Unknown, "partition"))
	}
	return &t, nil
}
