package diskwatch

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"gregor/internal/problem"
	"gregor/log/diskturn"
)

// Saturated reports the disks of which more is asked than they deliver, and the work that falls behind because of
// that. Each disk is named by a log directory.
func Saturated(broker int32, disks iter.Seq2[string, *diskturn.Disk]) (found problem.List) {
	for dir, disk := range disks {
		s := disk.Stats().Saturation
		if s == nil {
			continue
		}
		p := problem.Problem{
			Kind: problem.DiskSaturated, Subject: problem.Broker(broker),
			Cause: fmt.Sprintf("the disk of %s on broker %d is saturated by %s; a durable write takes %v",
				dir, broker, usersOf(s), s.WriteTime.Round(100*time.Microsecond)),
			Fix: "if that lasts, give the disk more bandwidth and IOPS, or add a disk or a node. If those rates are " +
				"low for this disk, look for other programs that use it or the CPU",
		}
		if losers := losersOf(s); losers != "" {
			p.Cause += ". That leaves too little for " + losers
			p.Fix = "give the disk more bandwidth and IOPS, move partitions to another disk or node, or limit the " +
				"producers with a quota. If those rates are low for this disk, look for other programs that use it"
		}
		found = append(found, p)
	}
	return found
}

// BulkBytes returns how much bulk work has read from the disks and written to them.
func BulkBytes(disks iter.Seq2[string, *diskturn.Disk]) (total int64) {
	for _, disk := range disks {
		for _, bytes := range disk.Stats().Bytes {
			total += bytes
		}
	}
	return total
}

// losersOf lists the work that will not end, because it gets less of the disk than arrives for it.
func losersOf(s *diskturn.Saturation) string {
	var texts []string
	for work := range diskturn.Kinds {
		if rate := s.Losing[work]; rate > 0 {
			texts = append(texts, fmt.Sprintf("%s, whose backlog grows by %.1f MB/s", nameOf(work), float64(rate)/1e6))
		}
	}
	return strings.Join(texts, ", and for ")
}

func nameOf(work diskturn.Work) string { return strings.ReplaceAll(work.String(), "_", " ") }

// usersOf lists what uses a disk, the largest first.
func usersOf(s *diskturn.Saturation) string {
	type user struct {
		name string
		rate int64
	}
	users := []user{{"producers", s.Producers}}
	for work := range diskturn.Kinds {
		if rate := s.Bulk[work]; rate > 0 {
			users = append(users, user{nameOf(work), rate})
		}
	}
	slices.SortStableFunc(users, func(a, b user) int { return cmp.Compare(b.rate, a.rate) })
	texts := make([]string, len(users))
	for i, u := range users {
		texts[i] = fmt.Sprintf("%s (%.1f MB/s)", u.name, float64(u.rate)/1e6)
	}
	return strings.Join(texts, ", ")
}
