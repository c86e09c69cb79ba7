package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

const (
	groupsFlags = connectionFlags + `list describe delete reset-offsets group* all-groups offsets members state? timeout=
		topic* all-topics to-earliest to-latest to-current to-offset= to-datetime= by-duration= shift-by= dry-run execute
		new-consumer delete-offsets! export! verbose! type!`

	groupStates = "Empty Stable PreparingRebalance CompletingRebalance Assigning Reconciling Dead"

	javaErrors = "org.apache.kafka.common.errors."
)

// groups exits with 0 for a group that is missing or still has members, as Kafka's tool does. Scripts rely on that.
func (c *call) groups(ctx context.Context) error {
	action, err := c.groupsAction()
	if err != nil {
		return err
	}
	c.ClientOptions = question.ClientOptions()
	return c.connected(ctx, func(ctx context.Context) error {
		listed, err := inventory.ListGroups(ctx, c.Session)
		if err != nil {
			return err
		}
		consumers := slices.DeleteFunc(listed.Groups(), func(name string) bool {
			return listed[name].ProtocolType != "" && listed[name].ProtocolType != "consumer"
		})
		names := c.all("group")
		if c.has("all-groups") {
			names = consumers
		}
		switch action {
		case "delete":
			return c.deleteGroups(ctx, names)
		case "reset-offsets":
			return c.resetGroups(ctx, names, listed)
		case "list":
			c.listGroups(consumers, listed)
			return nil
		}
		for _, name := range names {
			if _, ok := listed[name]; ok {
				err = errors.Join(err, c.describeGroup(ctx, name))
			} else {
				c.printf("\nError: Executing consumer group command failed due to %sGroupIdNotFoundException: "+
					"Group %s not found.\n", javaErrors, name)
			}
		}
		return err
	})
}

func (c *call) groupsAction() (string, error) {
	action, err := c.oneOf("list", "describe", "delete", "reset-offsets")
	if err == nil && action != "list" {
		_, err = c.oneOf("group", "all-groups")
	}
	err = cmp.Or(err, c.requireActions(action, map[string][]string{
		"group": {"describe", "delete", "reset-offsets"}, "topic": {"reset-offsets"},
		"members": {"describe"}, "offsets": {"describe"}, "state": {"list", "describe"},
	}))
	err = cmp.Or(err, c.exclude("delete", "dry-run"), c.exclude("execute", "dry-run"),
		c.exclude("members", "state", "offsets"), c.exclude("state", "offsets"), c.limitWait("--timeout", c.get("timeout")))
	if err != nil {
		return "", err
	}
	if action == "describe" && c.get("state") != "" {
		return "", errors.New("--state takes no value with --describe; use --list --state to select groups by their state")
	}
	known := strings.Fields(groupStates)
	for _, state := range c.states() {
		if !slices.ContainsFunc(known, func(name string) bool { return strings.EqualFold(name, state) }) {
			return "", fmt.Errorf("--state %q must be one of %s%s", state, strings.Join(known, ", "), usage.Suggest(state, known))
		}
	}
	return action, nil
}

// states returns those of --state in lower case.
func (c *call) states() []string {
	return strings.Fields(strings.ReplaceAll(strings.ToLower(c.get("state")), ",", " "))
}

func (c *call) listGroups(names []string, listed kadm.ListedGroups) {
	if !c.has("state") {
		for _, name := range names {
			c.printf("%s\n", terminal.Escape(name))
		}
		return
	}
	states := c.states()
	rows := [][]any{{"GROUP", "STATE"}}
	for _, name := range names {
		if state := listed[name].State; len(states) == 0 || slices.Contains(states, strings.ToLower(state)) {
			rows = append(rows, []any{name, state})
		}
	}
	c.printTable(rows, 25, 20)
}

// printTable pads each column to its longest cell, and at least to the width that it has in Kafka.
func (c *call) printTable(rows [][]any, widths ...int) {
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(fmt.Sprint(cell)))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&line, "%-*v ", widths[i], cell)
		}
		c.printf("%s\n", terminal.Escape(strings.TrimRight(line.String(), " ")))
	}
}

// describedGroup is the output of gregor group describe.
type describedGroup struct {
	Group, Type, State, Assignor string
	Coordinator                  int32
	Members                      []struct {
		ID       string `json:"member_id"`
		Client   string `json:"client_id"`
		Host     string
		Instance *string `json:"instance_id"`
	}
	Partitions []struct {
		Topic     string
		Partition int32
		Committed *int64 `json:"committed_offset"`
		End       *int64 `json:"end_offset"`
		Lag       *int64
		Member    string `json:"member_id"`
	}
}

func (c *call) describeGroup(ctx context.Context, name string) error {
	var g describedGroup
	if err := c.gregor(group.Command, &g, "describe", "--", name); err != nil {
		return err
	}
	if len(g.Members) == 0 {
		fmt.Fprintf(c.Err, "\nConsumer group '%s' has no active members.\n", terminal.Escape(name))
	} else if g.State != "Stable" {
		fmt.Fprintf(c.Err, "\nWarning: Consumer group '%s' is rebalancing.\n", terminal.Escape(name))
	}
	c.printf("\n")
	switch {
	case c.has("state"):
		return c.printState(ctx, g)
	case c.has("members"):
		c.printMembers(g)
	case len(g.Partitions) > 0:
		c.printOffsets(g)
	}
	return nil
}

func (c *call) printOffsets(g describedGroup) {
	rows := [][]any{
		{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID"},
	}
	hosts, clients := map[string]string{}, map[string]string{}
	for _, m := range g.Members {
		hosts[m.ID], clients[m.ID] = m.Host, m.Client
	}
	for _, p := range g.Partitions {
		rows = append(rows, []any{
			g.Group, p.Topic, p.Partition, valueOr(p.Committed, "-"), valueOr(p.End, "-"), valueOr(p.Lag, "-"),
			cmp.Or(p.Member, "-"), cmp.Or(hosts[p.Member], "-"), cmp.Or(clients[p.Member], "-"),
		})
	}
	c.printTable(rows, 15, 15, 10, 15, 15, 15, 15, 15, 0)
}

func (c *call) printMembers(g describedGroup) {
	assigned := map[string]int{}
	for _, p := range g.Partitions {
		assigned[p.Member]++
	}
	rows := [][]any{{"GROUP", "CONSUMER-ID", "GROUP-INSTANCE-ID", "HOST", "CLIENT-ID", "#PARTITIONS"}}
	hasStatic := false
	for _, m := range g.Members {
		rows = append(rows, []any{g.Group, m.ID, valueOr(m.Instance, ""), m.Host, m.Client, assigned[m.ID]})
		hasStatic = hasStatic || m.Instance != nil
	}
	if hasStatic {
		c.printTable(rows, 15, 15, 17, 15, 15, 0)
		return
	}
	for i := range rows {
		rows[i] = slices.Delete(rows[i], 2, 3)
	}
	c.printTable(rows, 15, 15, 15, 15, 0)
}

func (c *call) printState(ctx context.Context, g describedGroup) error {
	if g.Type == "classic" {
		described, err := c.Admin.DescribeGroups(ctx, g.Group)
		if err != nil {
			return err
		}
		g.Assignor = described[g.Group].Protocol
	}
	address := "-"
	for _, b := range c.cluster.Brokers {
		if b.NodeID == g.Coordinator {
			address = fmt.Sprint(b.Host, ":", b.Port)
		}
	}
	c.printTable([][]any{
		{"GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "#MEMBERS"},
		{g.Group, fmt.Sprintf("%s  (%d)", address, g.Coordinator), cmp.Or(g.Assignor, "-"), g.State, len(g.Members)},
	}, 15, 25, 20, 20, 0)
	return nil
}

func (c *call) deleteGroups(ctx context.Context, names []string) error {
	responses, err := c.Admin.DeleteGroups(ctx, names...)
	var deleted, failed []string
	for _, r := range responses.Sorted() {
		name := "'" + terminal.Escape(r.Group) + "'"
		failure := "* Group " + name + " could not be deleted due to: " + javaErrors
		switch {
		case r.Err == nil:
			deleted = append(deleted, name)
		case errors.Is(r.Err, kerr.GroupIDNotFound):
			failed = append(failed, failure+"GroupIdNotFoundException: The group id does not exist.")
		case errors.Is(r.Err, kerr.NonEmptyGroup):
			failed = append(failed, failure+"GroupNotEmptyException: The group is not empty.")
		default:
			err = errors.Join(err, fmt.Errorf("group %q: %w", r.Group, r.Err))
		}
	}
	if err == nil && failed == nil {
		c.printf("Deletion of requested consumer groups (%s) was successful.\n", strings.Join(deleted, ", "))
		return nil
	}
	c.printf("\nError: Deletion of some consumer groups failed:\n%s\n", strings.Join(failed, "\n"))
	if deleted != nil {
		c.printf("\nThese consumer groups were deleted successfully: %s\n", strings.Join(deleted, ", "))
	}
	return err
}
