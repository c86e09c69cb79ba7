package mirror

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/command/mirror/records"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// verifiedTopic is the result for one topic.
type verifiedTopic struct {
	Name      string `json:"name"`
	Equal     int64  `json:"equal"`
	Compacted int64  `json:"compacted"`
	Lag       int64  `json:"lag"`
	// Differences has the first of each partition.
	Differences []string `json:"differences"`

	comparisons []*records.Comparison
}

func (s *session) verifyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "verify [TOPIC...]",
		SuggestFor: []string{"check", "compare", "diff"},
		Short:      "Read both clusters and compare their records",
		Long: `Compares the offset, key, value, headers, timestamp and producer of each record
and transaction marker, in the range that both clusters hold. A promoted topic is
compared up to its fork. The exit code is 1 if they differ, or if the link finds
that other state of the source is missing here.`,
		Example: `  gregor mirror verify --source old.properties
  gregor mirror verify orders --source old.properties --last 10000`,
	}
	last := c.Flags().Uint32("last", 0, "compare only the last `N` offsets of each partition")
	return s.onBothClusters(c, func(p *pair, ctx context.Context) error { return p.verify(ctx, int64(*last)) })
}

func (p *pair) verify(ctx context.Context, last int64) error {
	var result struct {
		Topics  []*verifiedTopic `json:"topics"`
		Missing []string         `json:"missing,omitempty"` // state other than records
	}
	compared, err := p.linkStatus(ctx, mirrorapi.StatusRequest{Fresh: true})
	if err != nil {
		return err
	}
	result.Missing = compared.Missing
	if compared.Reason != "" {
		p.Warnf("only records are compared anew, because the link cannot read its source: %s", compared.Reason)
	}
	p.skipNotices(compared)
	isMissing := func(text string) bool { return slices.Contains(result.Missing, text) }
	p.adviseAll(slices.DeleteFunc(compared.Warnings, isMissing), compared.Advice)
	var jobs []*records.Comparison
	for _, t := range p.link.Topics {
		v, err := p.planComparisons(t, last)
		if err != nil {
			return err
		}
		result.Topics, jobs = append(result.Topics, v), append(jobs, v.comparisons...)
	}
	for _, name := range compared.Pending {
		v := &verifiedTopic{Name: name}
		v.differsf("%s", compared.Advice.Addf("%s is not being copied; %s gives the cause", name,
			advice.Command("mirror describe", compared.Name)))
		result.Topics = append(result.Topics, v)
	}
	if err := runAll(ctx, p.session, "Comparing", jobs, (*records.Comparison).Run); err != nil {
		return err
	}
	var differences []string
	for _, v := range result.Topics {
		for _, c := range v.comparisons {
			if v.Equal, v.Compacted = v.Equal+c.Equal, v.Compacted+c.Compacted; c.Difference != "" {
				v.differsf("%s: %s", c.Local, c.Difference)
			}
		}
		differences = append(differences, v.Differences...)
	}
	differences = append(differences, result.Missing...)
	err = p.Print(result, func(page *terminal.Page) {
		page.Row("TOPIC", "EQUAL", "COMPACTED", "LAG", "DIFFERENCES")
		for _, v := range result.Topics {
			page.Row(v.Name, v.Equal, v.Compacted, v.Lag, len(v.Differences))
		}
		for _, difference := range differences {
			page.Advicef("%s", compared.Advice.For(difference))
		}
	})
	if err == nil && len(differences) > 0 {
		return fmt.Errorf("the clusters differ in %s", terminal.Count(len(differences), "place"))
	}
	return err
}

func (v *verifiedTopic) differsf(format string, args ...any) {
	v.Differences = append(v.Differences, fmt.Sprintf(format, args...))
}

// planComparisons also finds the differences that show without reading a record.
func (p *pair) planComparisons(t mirrorapi.Topic, last int64) (_ *verifiedTopic, err error) {
	v := &verifiedTopic{Name: t.Name, Differences: []string{}}
	local, source := p.local.Topics[t.Name], p.source.Topics[t.Name]
	var forks []int64
	switch t.State {
	case mirrorapi.Stopping:
		return nil, advice.Errorf("%s is stopping; verify it when %s shows it as promoted",
			t.Name, advice.Command("mirror status"))
	case mirrorapi.Promoted:
		if forks, err = p.forks(t); err != nil {
			return nil, err
		}
	}
	if len(local) != len(source) {
		v.differsf("%s has %s here and %d at the source", t.Name, terminal.Count(len(local), "partition"), len(source))
	}
	for i := range min(len(local), len(source)) {
		here, there, end := local[i], source[i], local[i].End
		if forks != nil {
			end = forks[i]
		}
		if there.End < end || there.End > end && forks != nil {
			v.differsf("%s: the copy ends at offset %d, and the source at %d", here, end, there.End)
		}
		if forks == nil && here.Start > there.Start { // after a promotion, each side has its own retention
			v.differsf("%s: the copy starts at offset %d, and the source at %d", here, here.Start, there.Start)
		}
		v.Lag += there.Skips.Count(end, there.End)
		c := &records.Comparison{Local: here, Source: there, From: max(here.Start, there.Start), To: min(end, there.End)}
		if last > 0 {
			c.From = max(c.From, here.Skips.Move(c.To, -last))
		}
		v.comparisons = append(v.comparisons, c)
	}
	return v, nil
}
