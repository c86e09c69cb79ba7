package stats

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// minInterval protects the cluster, in which each sample asks about every partition.
const minInterval = 100 * time.Millisecond

type sample struct {
	time   time.Time
	topics []inventory.Topic
}

// rate is how fast end offsets and logs grew between two samples. A figure is nil if a part of it is unknown.
type rate struct {
	Records *float64 `json:"records_per_second"`
	Bytes   *float64 `json:"bytes_per_second"`
}

func zeroRate() rate { return rate{new(float64), new(float64)} }

func (r rate) plus(more rate) rate {
	return rate{inventory.Sum(r.Records, more.Records), inventory.Sum(r.Bytes, more.Bytes)}
}

// pace puts the topics whose rate is unknown before the busiest.
func (r rate) pace() float64 { return *cmp.Or(r.Records, new(math.Inf(1))) }

type topicRate struct {
	Topic string `json:"topic"`
	rate
}

// rates has the total, and the topics that grew or may have, the busiest first.
type rates struct {
	Time time.Time `json:"time"`
	rate
	Topics []topicRate `json:"topics"`
}

func liveCommand(s *stats) *cobra.Command {
	c := &cobra.Command{
		Use:     "live [TOPIC...]",
		Aliases: []string{"realtime", "rates"},
		Short:   "Show records and bytes written per second, until Ctrl-C",
		Long: `Shows how fast topics grow. Bytes are the growth on the leaders' disks, so they
are compressed, and too low for an interval in which retention deletes a
segment. Records include transaction markers. A rate is - if a partition does
not answer, and bytes need DESCRIBE on the cluster.`,
		Example: `  gregor cluster stats live
  gregor cluster stats live orders --interval 10s -n 1 --format json`,
		Args:              usage.Args,
		ValidArgsFunction: s.Connection.CompleteTopics,
	}
	interval := usage.Duration(c.Flags(), "interval", 2*time.Second, "time between reports")
	count := c.Flags().UintP("count", "n", 0, "stop after `N` reports")
	c.RunE = s.Run(func(_ context.Context, names []string) error {
		if *interval < minInterval {
			return fmt.Errorf("--interval %v: must be at least %v", *interval, minInterval)
		}
		return s.live(c.Context(), names, *interval, *count)
	})
	return c
}

func (s *stats) live(ctx context.Context, names []string, interval time.Duration, count uint) error {
	previous, err := s.sample(ctx, names)
	if err != nil {
		return err
	}
	ticks := time.Tick(interval)
	for n := uint(0); count == 0 || n < count; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		current, err := s.sample(ctx, names)
		if err != nil {
			return err
		}
		r := between(previous, current)
		if err := s.Print(r, r.show); err != nil {
			return err
		}
		previous = current
	}
	return nil
}

func (s *stats) sample(ctx context.Context, names []string) (sample, error) {
	ctx, cancel := s.RenewTimeout(ctx)
	defer cancel()
	now := time.Now()
	topics, err := inventory.Load(ctx, s.Session, names, s.internal)
	return sample{now, topics}, err
}

// between compares the partitions that are in both samples.
func between(previous, current sample) rates {
	before := map[string][]inventory.Partition{}
	for _, t := range previous.topics {
		before[t.Name] = t.Partitions
	}
	seconds := current.time.Sub(previous.time).Seconds()
	all := rates{Time: current.time, rate: zeroRate(), Topics: []topicRate{}}
	for _, t := range current.topics {
		r, old := zeroRate(), before[t.Name]
		for i := range min(len(old), len(t.Partitions)) {
			r = r.plus(growth(old[i], t.Partitions[i], seconds))
		}
		if r.pace() > 0 {
			all.rate = all.plus(r)
			all.Topics = append(all.Topics, topicRate{t.Name, r})
		}
	}
	slices.SortStableFunc(all.Topics, func(a, b topicRate) int { return cmp.Compare(b.pace(), a.pace()) })
	return all
}

func growth(from, to inventory.Partition, seconds float64) (r rate) {
	if from.End != nil && to.End != nil {
		r.Records = new(float64(to.Skips.Count(*from.End, *to.End)) / seconds)
	}
	if from.Bytes != nil && to.Bytes != nil {
		r.Bytes = new(float64(max(*to.Bytes-*from.Bytes, 0)) / seconds)
	}
	return r
}

// show uses fixed widths, so that the columns of successive reports line up.
func (r rates) show(p *terminal.Page) {
	rows := r.Topics
	if len(rows) != 1 {
		rows = append([]topicRate{{"(total)", r.rate}}, rows...)
	}
	for _, t := range rows {
		records, bytes := "-", "-"
		if t.Records != nil {
			records = fmt.Sprintf("%.1f", *t.Records)
		}
		if t.Bytes != nil {
			bytes = inventory.Size(*t.Bytes).String() + "/s"
		}
		p.Linef("%s %11s records/s %10s  %s", r.Time.Format(time.TimeOnly), records, bytes, t.Topic)
	}
}
