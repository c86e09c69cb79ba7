package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/limits/units"
)

// resetStep is one run of gregor group reset. Without topics, it moves all in which the group has offsets.
type resetStep struct {
	position string
	topics   []string
}

type newOffset struct {
	Topic     string
	Partition int32
	Offset    int64 `json:"new_offset"`
}

func (c *call) resetGroups(ctx context.Context, names []string, listed kadm.ListedGroups) error {
	position, err := c.resetPosition()
	if _, errScope := c.oneOf("topic", "all-topics"); err != nil || errScope != nil {
		return cmp.Or(err, errScope)
	}
	if !c.has("execute") && !c.has("dry-run") {
		c.Warnf("nothing is changed without --execute")
	}
	rows := [][]any{{"GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"}}
	for _, name := range names {
		steps, failure := []resetStep{{position, c.all("topic")}}, error(nil)
		switch g := listed[name]; {
		case g.State != "" && g.State != "Empty" && g.State != "Dead":
			failure = kerr.NonEmptyGroup
		case g.ProtocolType == "" || g.ProtocolType == "consumer":
			steps, failure = c.planReset(ctx, name, position)
		}
		var moves []newOffset
		if failure == nil {
			moves, failure = c.runReset(name, steps)
		}
		if errors.Is(failure, kerr.NonEmptyGroup) {
			c.printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state is %s.\n",
				terminal.Escape(name), listed[name].State)
			continue
		}
		err = errors.Join(err, failure)
		for _, move := range moves {
			rows = append(rows, []any{name, move.Topic, move.Partition, move.Offset})
		}
	}
	c.printf("\n")
	c.printTable(rows, 15, 15, 10, 0)
	return err
}

// planReset treats partitions without a committed offset as Kafka does: --all-topics leaves them out, --to-current
// moves them to the end, and --shift-by fails.
func (c *call) planReset(ctx context.Context, name, position string) ([]resetStep, error) {
	if !c.has("all-topics") && !c.has("to-current") && !c.has("shift-by") {
		return []resetStep{{position, c.all("topic")}}, nil
	}
	offsets, err := c.Admin.FetchOffsets(ctx, name)
	if err = cmp.Or(err, offsets.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("group %q: %w", name, err)
	}
	committed, others := resetStep{position: position}, resetStep{position: "--to=end"}
	if c.has("all-topics") {
		for _, o := range offsets.Sorted() {
			if o.At >= 0 {
				committed.topics = append(committed.topics, fmt.Sprint(o.Topic, ":", o.Partition))
			}
		}
	} else {
		partitions, err := c.Select(ctx, changes.ParseSelection(c.all("topic")))
		if err != nil {
			return nil, err
		}
		for _, p := range partitions {
			step := &committed
			if o, ok := offsets.Lookup(p.Topic, p.Partition); !ok || o.At < 0 {
				step = &others
			}
			if step == &others && c.has("shift-by") {
				return nil, fmt.Errorf("--shift-by: group %q has no committed offset in %s-%d; "+
					"use --all-topics, or name the other partitions as in --topic %[2]s:0,1", name, p.Topic, p.Partition)
			}
			step.topics = append(step.topics, fmt.Sprint(p.Topic, ":", p.Partition))
		}
	}
	return slices.DeleteFunc([]resetStep{committed, others}, func(s resetStep) bool { return s.topics == nil }), nil
}

func (c *call) runReset(name string, steps []resetStep) (moves []newOffset, err error) {
	for _, step := range steps {
		args := []string{step.position, fmt.Sprint("--dry-run=", !c.has("execute"))}
		for _, topic := range step.topics {
			args = append(args, "--topic", topic)
		}
		var result struct{ Changes []newOffset }
		err = c.gregor(group.Command, &result, "reset", append(args, "--", name)...)
		moves = append(moves, result.Changes...)
		if err != nil {
			break
		}
	}
	return moves, err
}

// resetPosition returns the flag of gregor group reset that says where the offsets go.
func (c *call) resetPosition() (string, error) {
	name, err := c.oneOf("to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration", "shift-by")
	switch value := c.get(name); name {
	case "to-earliest":
		return "--to=start", nil
	case "to-latest":
		return "--to=end", nil
	case "to-current":
		return "--shift=0", nil
	case "shift-by":
		n, err := c.number(name, 64)
		return fmt.Sprint("--shift=", n), err
	case "to-offset": // gregor would count a negative number from the end
		n, err := c.number(name, 64)
		return fmt.Sprint("--to=", max(n, 0)), err
	case "to-datetime": // Kafka takes a time without a zone for UTC
		if t, ok := units.ParseMoment(value, time.Now().UTC()); ok {
			return "--to=" + t.Format(time.RFC3339Nano), nil
		}
		return "", fmt.Errorf("--to-datetime %q must be a time such as 2026-01-31T08:00:00.000", value)
	case "by-duration":
		if age, ok := parseISODuration(value); ok {
			return "--to=" + age.String(), nil
		}
		return "", fmt.Errorf("--by-duration %q must be a duration such as PT30M or P1DT12H", value)
	}
	return "", err
}

func parseISODuration(text string) (time.Duration, bool) {
	match := regexp.MustCompile(`^p(?:(\d{1,5})d)?(?:t((?:[\d.]+[hms])+))?$`).FindStringSubmatch(strings.ToLower(text))
	if match == nil || len(text) == 1 {
		return 0, false
	}
	days, _ := strconv.Atoi(match[1])
	d, err := time.ParseDuration(fmt.Sprint(24*days, "h", match[2]))
	return d, err == nil
}
