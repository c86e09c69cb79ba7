package recordview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/produce"
	"gregor/internal/keyhash"
)

func isHashed(r NewRecord) bool { return r.Partition == nil && r.Key != nil }

func (t Target) mayRead() bool { return t.caller.Request().May(api.Read, api.Topic(t.Topic())) }

// route chooses the hash for records, within half of the time that their write has.
func (t Target) route(ctx context.Context, records []NewRecord, timeout time.Duration) keyhash.Routing {
	if len(t.layout.Leaders) < 2 || !slices.ContainsFunc(records, isHashed) {
		return keyhash.Routing{Hash: t.Partitioner}
	}
	return t.routeBySample(ctx, timeout)
}

func (t Target) routeBySample(ctx context.Context, timeout time.Duration) keyhash.Routing {
	ctx, cancel := context.WithTimeout(ctx, timeout/2)
	defer cancel()
	chosen := t.Partitioner
	if !t.mayRead() { // as in gregor produce, which cannot sample for this user
		chosen = cmp.Or(chosen, keyhash.Java)
	}
	return produce.SampleKeys(ctx, t.caller, t.Topic()).RouteByKey(chosen)
}

// firstSplit returns the index of the first record whose key may be in another partition, or -1. A user who may not
// read the topic learns nothing about single keys.
func (t Target) firstSplit(routing keyhash.Routing, records []NewRecord) int {
	first := slices.IndexFunc(records, func(r NewRecord) bool { return isHashed(r) && routing.Splits(r.Key) })
	switch {
	case routing.Widespread():
		return slices.IndexFunc(records, isHashed)
	case first >= 0 && t.mayRead():
		return first
	}
	return -1
}

// CheckRoute returns an error if the user has left the partition of a record to gregor, and the topic's records show
// that it would miss the key's earlier ones. It is for a person, who can choose before the write.
func (t Target) CheckRoute(ctx context.Context, r NewRecord, timeout time.Duration) error {
	if !isHashed(r) || t.Partitioner != keyhash.Default || !t.mayRead() {
		return nil
	}
	switch routing := t.routeBySample(ctx, timeout); {
	case r.Value == nil && routing.IsForeign(r.Key):
		return errors.New(keyhash.ForeignKey)
	case routing.Splits(r.Key):
		return errors.New(routing.Describe())
	}
	return nil
}
