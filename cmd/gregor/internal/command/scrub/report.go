package scrub

import (
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

type report struct {
	Brokers []brokerResult          `json:"brokers"`
	Backup  *protocol.BackupVerdict `json:"backup,omitempty"`
}

type brokerResult struct {
	Broker int32 `json:"broker"`
	protocol.ScrubResult
	Error string `json:"error,omitempty"` // why the broker has checked nothing, or not all

	err error
}

// isRefusal reports whether err needs no table, if all brokers give it.
func isRefusal(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, question.ErrNotGregor)
}

func (r *report) progress() (done, total int64) {
	for _, b := range r.Brokers {
		done, total = done+b.Bytes, total+max(b.TotalBytes, b.Bytes)
	}
	return done, total
}

func (r *report) print(p *terminal.Page) {
	p.Row("BROKER", "REPLICAS", "SEGMENTS", "SIZE", "REINDEXED", "REPAIRED", "DAMAGED")
	for _, b := range r.Brokers {
		if b.Done {
			p.Row(b.Broker, b.Replicas, b.Segments, humanize.IBytes(uint64(b.Bytes)), b.Reindexed, b.Repaired, b.Damaged)
		}
	}
	for _, b := range r.Brokers {
		if b.Error != "" {
			p.Linef("")
			p.Linef("Broker %d was not checked: %s.", b.Broker, b.Error)
		}
		for _, failure := range b.Failures {
			p.Linef("")
			p.Linef("Broker %d could not check %s.", b.Broker, failure)
		}
		for _, f := range b.Findings {
			p.Linef("")
			p.Linef("Broker %d, %s-%d, offsets %d to %d: %s", b.Broker, f.Topic, f.Partition, f.FirstOffset,
				f.LastOffset, f.Error)
			if f.Remote {
				p.Linef("  %s", f.File)
			} else {
				p.Linef("  %s, %d bytes at byte %d", f.File, f.Bytes, f.Position)
			}
			if f.Source != nil && *f.Source < 0 {
				p.Linef("  Repaired from the backup.")
			} else if f.Source != nil {
				p.Linef("  Repaired from broker %d.", *f.Source)
			} else {
				p.Linef("  Not repaired: %s.", f.Reason)
				p.Advicef("  What next: %s.", f.Advice.For(f.Fix))
			}
		}
	}
	if r.Backup != nil && r.Backup.FaultCount > 0 {
		p.Linef("")
		for _, fault := range r.Backup.Faults {
			p.Linef("Backup: %s.", fault)
		}
	}
}

func (r *report) verdict() error {
	damaged, incomplete := 0, 0
	for _, b := range r.Brokers {
		if damaged += b.Damaged; !b.Done || len(b.Failures) > 0 {
			incomplete++
		}
	}
	switch {
	case damaged > 0:
		return fmt.Errorf("damage remains in %s", terminal.Count(damaged, "place"))
	case incomplete > 0:
		return fmt.Errorf("the check is incomplete on %s", terminal.Count(incomplete, "broker"))
	case r.Backup != nil && r.Backup.FaultCount > 0:
		return fmt.Errorf("the backup has %s", terminal.Count(r.Backup.FaultCount, "fault"))
	}
	return nil
}
