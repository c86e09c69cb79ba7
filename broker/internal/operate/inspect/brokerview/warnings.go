package brokerview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
)

// When a disk gets a warning.
const (
	diskNearlyFull = 0.9
	diskFull       = 0.98
	diskFullWithin = 24 * time.Hour
)

// Severity is how urgent a warning is.
type Severity string

// The severities.
const (
	Critical  Severity = "critical" // clients fail now, or are about to
	Attention Severity = "attention"
)

// Warning is something that an operator should look at. Its texts are complete sentences.
type Warning struct {
	// Kind is a fixed name for programs, such as offline_partitions.
	Kind     string   `json:"kind"`
	Severity Severity `json:"severity"`
	Problem  string   `json:"problem"`
	Reason   string   `json:"reason"`
	Fix      string   `json:"fix"`
	// Command carries out the last step that Fix names, if a command can. It is quoted for a shell, and has no -b.
	Command string `json:"command,omitempty"`

	// At most one of these says where to look.
	Broker *int32  `json:"broker,omitempty"`
	Topic  string  `json:"topic,omitempty"`
	Group  *string `json:"group,omitempty"`
}

// SortWarnings moves the critical warnings to the front.
func SortWarnings(warnings []Warning) {
	rank := map[Severity]int{Critical: 0, Attention: 1}
	slices.SortStableFunc(warnings, func(a, b Warning) int { return cmp.Compare(rank[a.Severity], rank[b.Severity]) })
}

func warningsOf(brokers []Broker, leaderless partitionSet) []Warning {
	warnings := []Warning{}
	if w, ok := quorumWarning(brokers); ok {
		warnings = append(warnings, w)
	}
	var underReplicated, underMinISR partitionSet
	for _, b := range brokers {
		underReplicated.merge(b.status.UnderReplicated)
		underMinISR.merge(b.status.UnderMinISR)
		for _, w := range b.warnings() {
			w.Broker = &b.ID
			warnings = append(warnings, w)
		}
	}
	about := func(set partitionSet, state string, w Warning) {
		if set.Count > 0 {
			verb := " are "
			if set.Count == 1 {
				verb = " is "
			}
			w.Problem = prose.Count(set.Count, "partition") + verb + state + set.examples()
			w.Topic = set.Topic
			warnings = append(warnings, w)
		}
	}
	about(leaderless, "offline", Warning{
		Kind: "offline_partitions", Severity: Critical,
		Reason: "No in-sync replica is available to lead, so clients can neither write nor read there.",
		Fix: "Start the brokers that hold the replicas. If they are lost, gregor cluster elect --unclean makes another " +
			"replica the leader, without the records that it lacks.",
	})
	about(underMinISR, "below min.insync.replicas", Warning{
		Kind: problem.UnderMinISR.Name, Severity: Critical,
		Reason: "Too few replicas are in sync, so writes with acks=all are rejected.",
		Fix:    "Bring back the brokers that hold the other replicas, or lower the topic's min.insync.replicas.",
	})
	about(underReplicated, "under-replicated", Warning{
		Kind: "under_replicated_partitions", Severity: Attention,
		Reason: "A replica is down or has fallen behind its leader, so new records have fewer copies than planned.",
		Fix:    "Start the broker that is down. If all run, check the disk and network of the one that is behind.",
	})
	SortWarnings(warnings)
	return warnings
}

func (b Broker) warnings() (all []Warning) {
	lostSession := "It has stopped, or it has lost its ZooKeeper session."
	if b.QuorumRole != "" {
		lostSession = "It has stopped, or it has lost contact with the leader of the quorum."
	}
	switch {
	case b.State == Silent:
		all = append(all, Warning{
			Kind: "silent_broker", Severity: Attention,
			Problem: fmt.Sprintf("Broker %d did not answer, so its figures are missing.", b.ID),
			Reason:  fmt.Sprintf("It is registered in the cluster, but %s.", b.Reason),
			Fix:     "Check its process and its log, and that the other brokers can reach its inter-broker listener.",
		})
	case b.State == Unregistered && b.Replicas == 0:
		all = append(all, Warning{
			Kind: "unregistered_broker", Severity: Attention,
			Problem: fmt.Sprintf("Broker %d is a member of the quorum but is not registered.", b.ID),
			Reason:  lostSession,
			Fix:     "Start it. Only if it is gone for good, remove it from the cluster.",
			Command: fmt.Sprint("gregor cluster remove ", b.ID),
		})
	case b.State == Unregistered:
		fix := "Start it. Only if it is gone for good, drain it, which moves its replicas to the other brokers."
		if b.irreplaceable {
			fix = "Start it, on an empty disk if its data is lost. The other brokers are too few to take its replicas: " +
				"if it is gone for good, add a node first, and then drain the lost one."
		}
		all = append(all, Warning{
			Kind: "unregistered_broker", Severity: Attention,
			Problem: fmt.Sprintf("Broker %d has %s but is not registered.", b.ID, prose.Count(b.Replicas, "replica")),
			Reason:  lostSession,
			Fix:     fix,
			Command: fmt.Sprint("gregor cluster drain ", b.ID),
		})
	}
	if b.Process == nil {
		return all
	}
	for _, p := range b.status.Problems {
		all = append(all, problemWarning(b.ID, p))
	}
	if failed := b.status.Failed; failed.Count > 0 {
		all = append(all, Warning{
			Kind: "failed_replicas", Severity: Critical,
			Problem: fmt.Sprintf("Broker %d cannot use %s%s", b.ID, prose.Count(failed.Count, "replica"), failed.examples()),
			Reason:  "Storage has failed: " + cmp.Or(b.status.FailureCause, "the broker's log has the error") + ".",
			Fix:     "Remove the cause, such as a full or broken disk. Restart the broker unless it recovers by itself.",
		})
	}
	for _, d := range b.LogDirs {
		if w, ok := d.warning(b.ID); ok {
			all = append(all, w)
		}
	}
	return all
}

// problemWarning splits the text of a problem at its first semicolon, after which comes the fix.
func problemWarning(broker int32, p problem.Problem) Warning {
	cause, fix, _ := strings.Cut(p.String(), "; ")
	w := Warning{
		Kind: p.Kind.Name, Severity: Attention,
		Problem: fmt.Sprintf("Broker %d reports a problem.", broker),
		Reason:  sentence(cause),
		Fix:     sentence(cmp.Or(fix, "see the broker's log")),
	}
	if p.Fails {
		w.Severity = Critical
	}
	return w
}

func sentence(text string) string {
	first := min(len(text), 1)
	return strings.ToUpper(text[:first]) + text[first:] + "."
}

func (d LogDir) warning(broker int32) (Warning, bool) {
	if d.Error != "" {
		return Warning{
			Kind: "offline_log_dir", Severity: Critical,
			Problem: fmt.Sprintf("The log directory %s of broker %d is offline.", d.Path, broker),
			Reason:  fmt.Sprintf("It cannot be used: %s.", d.Error),
			Fix:     "Repair or replace the disk, and restart the broker.",
		}, true
	}
	w := Warning{
		Kind: "disk_space", Severity: Attention,
		Problem: fmt.Sprintf("The disk of %s on broker %d is %d%% full.", d.Path, broker, int(100*d.Used())),
		Reason:  fmt.Sprintf("It has %s left. Writes fail once it is full.", prose.Bytes(d.FreeBytes)),
		Fix:     "Lower retention.ms or retention.bytes of the largest topics, delete a topic, or enlarge the disk.",
	}
	if s := d.Stopped; s != nil {
		w.Kind, w.Severity = "writes_stopped", Critical
		w.Problem = fmt.Sprintf("Broker %d rejects produce requests, because the disk of %s is nearly full.",
			broker, d.Path)
		w.Reason = fmt.Sprintf("It has %s left, and writes resume at %s.",
			prose.Bytes(d.FreeBytes), prose.Bytes(s.ResumeFreeBytes))
		if s.LargestTopics != "" {
			w.Reason += " The largest topics there are " + s.LargestTopics + "."
		}
		return w, true
	}
	if d.Used() >= diskFull {
		w.Severity = Critical
	}
	if d.FullInMs == nil || *d.FullInMs > diskFullWithin.Milliseconds() {
		return w, d.Used() >= diskNearlyFull
	}
	left := time.Duration(*d.FullInMs) * time.Millisecond
	roughly := prose.Count(int(left.Round(time.Hour).Hours()), "hour")
	if left < time.Hour {
		w.Severity, roughly = Critical, prose.Count(max(int(left.Minutes()), 1), "minute")
	}
	w.Reason = fmt.Sprintf("It has %s left, which lasts about %s at the recent rate. Writes fail once it is full.",
		prose.Bytes(d.FreeBytes), roughly)
	return w, true
}
