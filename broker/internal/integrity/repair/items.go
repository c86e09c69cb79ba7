package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/log"
	"gregor/log/logdir"
)

const putBack = "lose nothing: stop the broker, put the files back from a backup or another replica, and start it"

// DamagedLogs offers the choices for logs that lack records, in a cluster or not.
type DamagedLogs struct {
	Settings *config.Server
	Replicas *replica.Manager
	Dirs     *logdir.Set
	Cluster  *cluster.Cache
	Repairer *Repairer // nil on a single broker
	Salvages *Salvages
}

// Items is a decision.Source.
func (l *DamagedLogs) Items(context.Context) (items []decision.Item, _ error) {
	for _, dir := range l.Dirs.Partitions() {
		t := l.Replicas.Catalog().ByName(dir.ID().Topic)
		if t == nil || t.Partition(dir.ID().Partition) == nil || !replica.SameID(dir.TopicID(), t.ID) {
			continue
		}
		p := t.Partition(dir.ID().Partition)
		item := decision.Item{Topic: t.Name, Partition: new(p.Index), State: l.state(p)}
		if damage, ok := errors.AsType[*log.CorruptError](dir.Err()); ok {
			item.Stake = fmt.Sprintf("its log is too damaged to open: %v", damage)
			item.Choices = []decision.Choice{decision.Advice(putBack), l.Salvages.Choice(dir.Dir(), anyDamage)}
		} else if dir.Log() != nil && len(dir.Log().Losses()) > 0 {
			losses := dir.Log().Losses()
			item.Stake, item.Choices = l.stake(p, losses), l.choices(p, dir.Log(), losses)
		} else {
			continue
		}
		items = append(items, item)
	}
	return items, l.Dirs.Offline()
}

// state changes when another replica returns, since that may have the records.
func (l *DamagedLogs) state(p *replica.Partition) string {
	live := l.Cluster.Snapshot()
	running := slices.DeleteFunc(slices.Clone(p.Leadership().Replicas), func(id int32) bool { return !live.IsLive(id) })
	return fmt.Sprint(p.Topic.ID, running)
}

func (l *DamagedLogs) stake(p *replica.Partition, losses []log.Loss) string {
	text := log.DescribeLosses(losses)
	if t := systemtopic.Protected(l.Settings, p.Topic.Name); t != nil {
		text += fmt.Sprintf("; the topic holds %s, so whatever needs this partition waits", t.Holds)
	}
	return text
}

func (l *DamagedLogs) choices(p *replica.Partition, stored *log.Log, losses []log.Loss) []decision.Choice {
	choices := []decision.Choice{decision.Advice(putBack)}
	live := l.Cluster.Snapshot()
	known := p.Leadership()
	if down := slices.DeleteFunc(slices.Clone(known.Replicas), live.IsLive); known.Replicated() && len(down) > 0 {
		advice := fmt.Sprintf("start the brokers %v, whose replicas may have these records", down)
		choices = slices.Insert(choices, 0, decision.Advice(advice))
	}
	accept := decision.Choice{Name: "accept", Effect: "go on without these records"}
	switch {
	case p.Log == stored:
		accept.Do = func(context.Context, relay.Caller) error { return l.acceptInService(p, losses) }
	case l.Repairer.isAwaited(p.ID()) && !live.IsLive(known.Leader):
		accept.Effect += ", on all replicas"
		accept.Do = func(ctx context.Context, _ relay.Caller) error { return l.Repairer.accept(ctx, p.ID(), losses) }
	default: // with the loss accepted, it would join the ISR although it has a gap
		return slices.Insert(choices, 0, decision.Advice("wait: it is copied again once the partition has a leader"))
	}
	policy := p.Topic.Config().CleanupPolicy
	if policy.Compact {
		accept.Effect += "; a key whose newest record or tombstone is lost can get an older value back"
	}
	if from := decidedFrom(losses); from > stored.StartOffset() {
		if policy.Delete && p.Log != nil && systemtopic.Protected(l.Settings, p.Topic.Name) == nil {
			choices = append(choices, decision.Trim(p.Topic.Name, p.Index, known.Leader, from))
		}
		accept.Name = "force"
		accept.Effect += fmt.Sprintf("; a transaction may have ended among them, so aborted records below offset %d "+
			"may then count as committed, and committed ones as aborted", from)
	}
	return append(choices, accept)
}

// decidedFrom returns the offset from which no transaction can have lost its marker.
func decidedFrom(losses []log.Loss) (offset int64) {
	for _, m := range losses {
		if m.Undecided {
			offset = max(offset, m.To)
		}
	}
	return offset
}

func (l *DamagedLogs) acceptInService(p *replica.Partition, shown []log.Loss) error {
	if err := acceptShown(p.Log, shown); err != nil {
		return err
	}
	l.Replicas.NoteRepair(p)
	return nil
}

func acceptShown(stored *log.Log, shown []log.Loss) error {
	if !slices.Equal(stored.Losses(), shown) {
		return decision.ErrChanged
	}
	return stored.AcceptLosses()
}
