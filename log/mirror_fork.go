package log

import (
	"fmt"
	"sort"
	"strconv"
	"strings"

	"gregor/log/producer"
)

// Fork is where the records of another cluster end in a partition. The zero value says that it has none.
type Fork struct {
	Offset int64
	// LeaderEpoch is that of the stop. Batches of later epochs are local, even if an unclean election has put them
	// below Offset.
	LeaderEpoch int32
	// Marked says that the markers of a stop begin at Offset.
	Marked bool
}

// Forks has the Fork of each partition that a topic had at its stop.
type Forks []Fork

// Of returns the zero Fork for a partition that was added later.
func (forks Forks) Of(partition int32) Fork {
	if partition < 0 || int(partition) >= len(forks) {
		return Fork{}
	}
	return forks[partition]
}

// String returns the stored form, such as "1000@0,72@3m".
func (forks Forks) String() string {
	parts := make([]string, len(forks))
	for i, f := range forks {
		parts[i] = fmt.Sprintf("%d@%d", f.Offset, f.LeaderEpoch)
		if f.Marked {
			parts[i] += "m"
		}
	}
	return strings.Join(parts, ",")
}

// ParseForks returns nil for a text that String has not made.
func ParseForks(text string) (forks Forks) {
	if text == "" {
		return nil
	}
	for part := range strings.SplitSeq(text, ",") {
		part, marked := strings.CutSuffix(part, "m")
		offsetText, epochText, _ := strings.Cut(part, "@")
		offset, offsetErr := strconv.ParseInt(offsetText, 10, 64)
		epoch, epochErr := strconv.ParseInt(epochText, 10, 32)
		if offsetErr != nil || epochErr != nil {
			return nil
		}
		forks = append(forks, Fork{offset, int32(epoch), marked})
	}
	return forks
}

// SetFork makes the log ignore the producers of the batches below the fork.
func (l *Log) SetFork(fork Fork) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.role.fork = fork
}

// FirstLocal returns the offset below which batches are another cluster's.
func (l *Log) FirstLocal() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.firstLocal()
}

// firstLocal is FirstLocal with Log.mu held.
func (l *Log) firstLocal() int64 {
	fork := l.role.fork
	if fork.Offset == 0 {
		return 0
	}
	epochs := l.epochs()
	later := sort.Search(len(epochs), func(i int) bool { return epochs[i].Epoch > fork.LeaderEpoch })
	if later < len(epochs) {
		return min(fork.Offset, epochs[later].Start)
	}
	return fork.Offset
}

// localProducers returns the producer state without what it has learned below the fork. That is removed lazily, because
// recovery and a follower may pass the fork before SetFork is called. Log.mu must be held.
func (l *Log) localProducers() *producer.State {
	if first := l.firstLocal(); first > 0 && first <= l.EndOffset() {
		l.producers.ForgetBelow(first)
		l.publishProducers()
	}
	return l.producers
}
