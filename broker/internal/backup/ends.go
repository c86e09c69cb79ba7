package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// endsNode has the Ends of the newest moment. With them, a start recognizes an old copy of a log without the store.
const endsNode = NumberNode + "/ends"

// Ends says how far the backup has the partitions that have only one replica, by topic id and partition.
type Ends map[[16]byte][]int64

// Of returns 0 for any other partition.
func (e Ends) Of(topicID [16]byte, partition int32) int64 {
	if ends := e[topicID]; int(partition) < len(ends) {
		return ends[partition]
	}
	return 0
}

// ReadEnds returns none if the cluster has stored no moment.
func ReadEnds(ctx context.Context, tree meta.Tree) (Ends, error) {
	data, _, err := tree.Get(ctx, endsNode)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading %s: %w", endsNode, err)
	}
	return decodeEnds(data), nil
}

// encode returns the id of each topic, the number of its partitions and their ends. It is stored with every moment, so
// it uses varints.
func (e Ends) encode() (data []byte) {
	for _, id := range slices.SortedFunc(maps.Keys(e), func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) }) {
		data = kbin.AppendUuid(data, id)
		data = kbin.AppendVarint(data, int32(len(e[id])))
		for _, end := range e[id] {
			data = kbin.AppendVarlong(data, end)
		}
	}
	return data
}

func decodeEnds(data []byte) Ends {
	ends := Ends{}
	for in := (kbin.Reader{Src: data}); len(in.Src) > 0; {
		id := in.Uuid()
		for range in.VarintArrayLen() {
			ends[id] = append(ends[id], in.Varlong())
		}
	}
	return ends
}

// storeNumber claims the number of an index. Of two brokers that both act as the controller, only one gets it.
func (r *recorder) storeNumber(ctx context.Context, c *cut, number int64) error {
	if !r.resumed {
		if err := metatree.Ensure(ctx, r.config.Tree, endsNode, nil); err != nil {
			return err
		}
	}
	return r.config.Tree.Multi(ctx, meta.SetOp(NumberNode, encodeNumber(number), c.version),
		meta.SetOp(endsNode, r.soleEnds(c).encode(), meta.AnyVersion))
}

func (r *recorder) soleEnds(c *cut) Ends {
	ends := Ends{}
	for name, node := range c.originals {
		id := controller.FormatID(node.ID)
		for n := range int32(len(node.Replicas)) {
			l := r.logs[Partition{name, id, n}]
			if len(node.Replicas[n]) > 1 || l.To == 0 || l.Excluded {
				continue
			}
			if ends[node.ID] == nil {
				ends[node.ID] = make([]int64, len(node.Replicas))
			}
			ends[node.ID][n] = l.To
		}
	}
	return ends
}
