package replica

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
	"gregor/log"
)

// AskForSeed adds the query to the tagged fields of a request's partition. In those of the request itself, it only
// asks whether the broker knows tiered storage.
func AskForSeed(tags *kmsg.Tags) { tags.Set(protocol.SeedTag, []byte{}) }

// ConfirmSeeds replies to AskForSeed in the tagged fields of a request itself.
func ConfirmSeeds(request, response *kmsg.Tags) {
	if KnowsSeeds(request) {
		response.Set(protocol.SeedTag, []byte{})
	}
}

// KnowsSeeds reports whether the tagged fields of a request or response show that its sender knows tiered storage.
func KnowsSeeds(tags *kmsg.Tags) bool {
	_, found := findSeedTag(tags)
	return found
}

// ServeSeed replies to a follower's query, if the request has one and some records of p are only in the remote store.
// p must lead under the given epoch.
func (p *Partition) ServeSeed(follower, epoch int32, request, response *kmsg.Tags) error {
	if _, asked := findSeedTag(request); !asked || !slices.Contains(p.Leadership().Replicas, follower) {
		return nil
	}
	seed, err := p.Log.LocalSeed()
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		return nil
	}
	if err == nil {
		err = p.CheckEpoch(epoch) // another leader may have replaced the log meanwhile
	}
	if err != nil {
		return err
	}
	b := kbin.AppendInt64(kbin.AppendInt64(nil, seed.Start), seed.Next)
	response.Set(protocol.SeedTag, kbin.AppendBytes(kbin.AppendBytes(b, seed.Snapshot), seed.Epochs))
	return nil
}

// ReadSeed reads the tagged fields of a response's partition. It returns nil if the leader's whole log is local.
func ReadSeed(tags *kmsg.Tags) (*log.Seed, error) {
	b, found := findSeedTag(tags)
	if !found {
		return nil, nil
	}
	r := kbin.Reader{Src: slices.Clone(b)}
	seed := &log.Seed{Start: r.Int64(), Next: r.Int64(), Snapshot: r.Bytes(), Epochs: r.Bytes()}
	return seed, r.Complete()
}

func findSeedTag(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, b []byte) {
		if tag == protocol.SeedTag {
			value, found = b, true
		}
	})
	return value, found
}
