package recordio

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/recordjson"
)

// JSONParser reads records from lines of JSON, and allocates only for headers. The zero value is ready to use.
type JSONParser struct{ parser recordjson.Parser }

// Parse reads one record, whose key and value are valid until the next call, and while line is unchanged. It ignores
// the topic and offset, and returns partition -1 if the line has none.
func (p *JSONParser) Parse(line []byte) (kgo.Record, error) {
	in, err := p.parser.Line(line)
	r := kgo.Record{Key: in.Key, Value: in.Value, Partition: in.Partition, Timestamp: in.Timestamp}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return r, err
}
