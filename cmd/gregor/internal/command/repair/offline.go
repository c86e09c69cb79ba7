package repair

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// offlineKinds are those that only a stopped node has.
var offlineKinds = []string{
	"unusable_metadata", "damaged_quorum", "copied_quorum", "restored_snapshot", "damaged_commit_log",
	"old_log", "older_revocations", "future_logins", "copied_broker",
}

// Settings are the flags that name the settings of a stopped node.
type Settings interface {
	AddFlags(*cobra.Command)
	Given() bool
	Tools() (*broker.MetadataTools, error)
}

// stoppedNode takes the place of the cluster.
type stoppedNode interface {
	List(context.Context, protocol.RepairFilter) protocol.Repairs
	Decide(ctx context.Context, item protocol.RepairItem, choice string) error
}

func (r *repairer) runOffline(c *cobra.Command, args []string, settings Settings) error {
	if r.broker != nil {
		return errors.New("--broker does not apply to the files of a stopped node; leave it out")
	}
	tools, err := settings.Tools()
	if err != nil {
		return err
	}
	node, err := tools.OpenForRepair()
	if err != nil {
		return err
	}
	defer node.Close()
	r.node, r.ConnectionFlags = node, settingsFlags(c)
	return r.run(c.Context(), args)
}

// settingsFlags repeats the flags that name the node, for the commands that this one suggests.
func settingsFlags(c *cobra.Command) string {
	var text strings.Builder
	for _, name := range []string{"config", "data-dir", "zookeeper"} {
		if f := c.Flag(name); f.Changed {
			fmt.Fprintf(&text, " --%s %s", name, advice.Word(f.Value.String()))
		}
	}
	values, _ := c.Flags().GetStringArray("set") // Settings has added it
	for _, value := range values {
		text.WriteString(" --set " + advice.Word(value))
	}
	if f := c.Flag("kafka-env"); f.Value.String() == "true" {
		text.WriteString(" --kafka-env")
	}
	return text.String()
}

func (r *repairer) listOffline(ctx context.Context) *listing {
	found := r.node.List(ctx, r.filter)
	return &listing{
		Items: append([]protocol.RepairItem{}, found.Items...), Unchecked: []protocol.Unreachable{},
		Failures: found.Failures,
	}
}

func (r *repairer) decideOffline(ctx context.Context, plan []chosen) error {
	for _, one := range plan {
		if err := r.node.Decide(ctx, one.RepairItem, one.Choice.Name); err != nil {
			return fmt.Errorf("item %s: %w", one.ID, err)
		}
	}
	return nil
}

func (r *repairer) printOffline(plan []chosen) (failures error) {
	for _, item := range plan {
		for _, listed := range item.Files {
			path := item.Path
			if filepath.Base(path) != listed.Name { // the item is a directory
				path = filepath.Join(path, listed.Name)
			}
			file, err := os.Open(path)
			if err != nil {
				return err
			}
			err = logfiles.PrintRecords(r.Streams, r.Format, listed.Name, file, listed.Bytes)
			failures = errors.Join(failures, err, file.Close())
		}
	}
	return failures
}
