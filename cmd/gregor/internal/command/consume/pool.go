package consume

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPool reuses the slices into which kgo decodes batches. For short records they are larger than the data.
type recordPool struct{ pool sync.Pool }

// GetRecords implements kgo.PoolRecords.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	if records, ok := p.pool.Get().(*[]kgo.Record); ok && cap(*records) >= n {
		return *records
	}
	return make([]kgo.Record, n, n+n/8) // the next batch may be a little larger
}

// PutRecords implements kgo.PoolRecords.
func (p *recordPool) PutRecords(records []kgo.Record) { p.pool.Put(&records) }
