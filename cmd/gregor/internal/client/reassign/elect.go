package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// electionAttempts allows for a gregor controller, which times an election out while the followers lack records that
// the leader has acknowledged.
const electionAttempts = 3

// Elect asks for an election in each partition, and returns an error if one of them does not get the leader.
func Elect(ctx context.Context, s *admin.Session, how kadm.ElectLeadersHow, partitions []placement.ID) error {
	var failures []error
	for chunk := range slices.Chunk(partitions, changes.ChangesPerRequest) {
		for attempt := 1; len(chunk) > 0; attempt++ {
			results, err := electOnce(ctx, s, how, chunk)
			if err != nil {
				return err
			}
			var again []placement.ID
			for _, id := range chunk {
				switch r := results[id.Topic][id.Partition]; {
				case r.Err == nil, errors.Is(r.Err, kerr.ElectionNotNeeded):
				case errors.Is(r.Err, kerr.RequestTimedOut) && attempt < electionAttempts:
					again = append(again, id)
				default:
					failures = append(failures, fmt.Errorf("%v: %w", id, admin.BrokerError(r.Err, r.ErrMessage)))
				}
			}
			chunk = again
		}
	}
	if len(failures) > 0 {
		return advice.Errorf("%d of %s failed, such as %w; see %s, then run %s again", len(failures),
			terminal.Count(len(partitions), "election"), failures[0], advice.Command("cluster status"),
			advice.Command("cluster elect"))
	}
	return nil
}

func electOnce(
	ctx context.Context, s *admin.Session, how kadm.ElectLeadersHow, partitions []placement.ID,
) (kadm.ElectLeadersResults, error) {
	var set kadm.TopicsSet
	for _, id := range partitions {
		set.Add(id.Topic, id.Partition)
	}
	request, cancel := s.Connection.WithTimeout(ctx)
	defer cancel()
	results, err := s.Admin.ElectLeaders(request, how, set)
	switch {
	case err == nil:
		return results, nil
	case ctx.Err() != nil:
		return nil, advice.Errorf("interrupted; some leaders may have changed, and %s does the rest",
			advice.Command("cluster elect"))
	}
	return nil, admin.Unsupported(err, "leader elections", "2.4")
}
