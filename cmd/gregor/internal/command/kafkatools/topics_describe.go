package kafkatools

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/term/terminal"
)

// reassignmentsTimeout keeps a cluster without a controller from using up the time of a health check.
const reassignmentsTimeout = 3 * time.Second

type partition struct {
	kmsg.MetadataResponseTopicPartition
	adding, removing []int32 // during a reassignment
}

func (p partition) replicationFactor() int { return len(p.Replicas) - len(p.adding) }

// partitionsOf returns sorted partitions. A reassignment ends when its new replicas are in sync, so the controller is
// asked only about a topic with a replica that is not.
func (c *call) partitionsOf(ctx context.Context, t kmsg.MetadataResponseTopic) []partition {
	var partitions []partition
	var behind kadm.TopicsSet
	for _, p := range t.Partitions {
		partitions = append(partitions, partition{MetadataResponseTopicPartition: p})
		if len(p.ISR) < len(p.Replicas) {
			behind.Add(*t.Topic, p.Partition)
		}
	}
	slices.SortFunc(partitions, func(a, b partition) int { return cmp.Compare(a.Partition, b.Partition) })
	if len(behind) == 0 || c.movesUnknown {
		return partitions
	}
	ctx, cancel := context.WithTimeout(ctx, reassignmentsTimeout)
	defer cancel()
	moves, err := c.Admin.ListPartitionReassignments(ctx, behind)
	if err != nil {
		c.movesUnknown = true
		c.Warnf("the reassignments are unknown, so a new replica counts as one that is behind: %v", c.Connection.Explain(err))
	}
	for i, p := range partitions {
		move := moves[*t.Topic][p.Partition]
		partitions[i].adding, partitions[i].removing = move.AddingReplicas, move.RemovingReplicas
	}
	return partitions
}

func (c *call) describeTopic(ctx context.Context, t kmsg.MetadataResponseTopic) error {
	name := terminal.Escape(*t.Topic)
	settings, err := configs.Topic(*t.Topic).Describe(ctx, c.Session)
	if err != nil {
		if c.has("under-min-isr-partitions") || c.has("at-min-isr-partitions") || c.has("topics-with-overrides") {
			return err
		}
		c.Warnf("the settings are unknown: %v", c.Connection.Explain(err))
	}
	minISR, _ := strconv.Atoi(configs.ByKey(settings)["min.insync.replicas"])
	var overrides []string
	for _, s := range slices.DeleteFunc(settings, configs.Setting.IsDefault) {
		overrides = append(overrides, s.Key+"="+valueOr(s.Value, "null"))
	}
	partitions := c.partitionsOf(ctx, t)
	_, filtered := c.selects(partition{}, minISR)
	if !filtered && len(t.Partitions) > 0 && (overrides != nil || !c.has("topics-with-overrides")) {
		c.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
			name, base64.RawURLEncoding.EncodeToString(t.TopicID[:]), len(t.Partitions), partitions[0].replicationFactor(),
			terminal.Escape(strings.Join(overrides, ",")))
	}
	if c.has("topics-with-overrides") {
		return nil
	}
	for _, p := range partitions {
		if selected, _ := c.selects(p, minISR); filtered && !selected {
			continue
		}
		leader := "none"
		if p.Leader >= 0 {
			leader = fmt.Sprint(p.Leader)
		}
		// Metadata lacks the eligible leader replicas, but a partition with enough in-sync replicas has none.
		eligible := ""
		if len(p.ISR) < min(minISR, len(p.Replicas)) || p.Leader < 0 {
			eligible = "N/A"
		}
		move := ""
		if len(p.adding)+len(p.removing) > 0 {
			move = "\tAdding Replicas: " + joinIDs(p.adding) + "\tRemoving Replicas: " + joinIDs(p.removing)
		}
		c.printf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s%s\tElr: %s\tLastKnownElr: %s\n",
			name, p.Partition, leader, joinIDs(p.Replicas), joinIDs(p.ISR), move, eligible, eligible)
	}
	return nil
}

// selects reports whether a flag asks for partitions like p, and whether there is any flag that selects partitions.
func (c *call) selects(p partition, minISR int) (selected, filtered bool) {
	for name, matches := range map[string]bool{
		"under-replicated-partitions": len(p.ISR) < p.replicationFactor(),
		"unavailable-partitions":      p.Leader < 0,
		"under-min-isr-partitions":    p.Leader < 0 || len(p.ISR) < minISR,
		"at-min-isr-partitions":       len(p.ISR) == minISR,
	} {
		if c.has(name) {
			selected, filtered = selected || matches, true
		}
	}
	return selected, filtered
}

func joinIDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}
