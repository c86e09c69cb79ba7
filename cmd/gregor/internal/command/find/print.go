package find

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// printer prints records as gregor consume does.
type printer struct {
	session *admin.Session
	writer  *recordio.Writer
	topic   string
	cut     int // records that were not printed in full
}

func (p *printer) print(records []protocol.Record) error {
	asJSON := p.session.Format == terminal.JSON
	var converted kgo.Record
	for i := range records {
		r := &records[i]
		p.convert(r, &converted)
		if err := p.writer.Buffer(&converted); err != nil {
			return err
		}
		cut := r.Key.Cut() || r.Value.Cut() || asJSON && r.HeadersCut()
		tombstone := r.Value.Data == nil && !asJSON // in text, it looks like an empty value
		if !cut && !tombstone {
			continue
		}
		if err := p.writer.Flush(); err != nil {
			return err
		}
		if tombstone {
			fmt.Fprintf(p.session.Err, "gregor: offset %d of partition %d is a tombstone\n", r.Offset, r.Partition)
		}
		if cut {
			p.cut++
			p.session.Warnf("the record is too large to be printed in full; use %s",
				advice.Command("consume", "-p", r.Partition, "--from", r.Offset, "-c", 1, advice.Operand(p.topic)))
		}
	}
	return p.writer.Flush()
}

func (p *printer) convert(r *protocol.Record, out *kgo.Record) {
	*out = kgo.Record{Topic: p.topic, Partition: r.Partition, Offset: r.Offset, Key: r.Key.Data, Value: r.Value.Data}
	if r.Timestamp >= 0 {
		out.Timestamp = time.UnixMilli(r.Timestamp)
	}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key.Data), Value: h.Value.Data})
	}
}

// complete returns an error if a part of a record was left out.
func (p *printer) complete() error {
	if p.cut > 0 {
		return fmt.Errorf("the output is incomplete: %s could not be printed in full", terminal.Count(p.cut, "record"))
	}
	return nil
}
