package sharecoord

import (
	"context"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// The calls in this file are for a mirror link or a restore. They use the stored epochs, so they fence no leader.

// ReadStates returns the states of initialized share-partitions with their batches. It blocks like Initialize.
func (c *Client) ReadStates(ctx context.Context, keys []sharestate.Key) ([]sharestate.State, error) {
	return c.callWithStoredEpochs(ctx, sharestate.OpRead, keys, make([]sharestate.State, len(keys)))
}

// WriteStates applies a change to each of the share-partitions. It blocks like Initialize.
func (c *Client) WriteStates(ctx context.Context, keys []sharestate.Key, changes []sharestate.State) error {
	_, err := c.callWithStoredEpochs(ctx, sharestate.OpWrite, keys, changes)
	return err
}

func (c *Client) callWithStoredEpochs(
	ctx context.Context, op sharestate.Op, keys []sharestate.Key, arguments []sharestate.State,
) ([]sharestate.State, error) {
	summaries := c.ReadSummary(ctx, keys)
	for _, s := range summaries {
		if s.Err != nil {
			return nil, s.Err
		}
	}
	replies := c.callAll(ctx, len(keys), func(i int) (sharestate.Key, sharestate.Request) {
		state := arguments[i]
		state.StateEpoch = summaries[i].StateEpoch
		state.LeaderEpoch = max(summaries[i].LeaderEpoch, 0)
		return keys[i], sharestate.Request{Op: op, State: state}
	})
	states := make([]sharestate.State, len(replies))
	for i, r := range replies {
		if r.Err != nil {
			return nil, r.Err
		}
		states[i] = r.State
	}
	return states, nil
}
