package recordio

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema/recordjson"
)

// JSONParser reads records from lines of JSON, and allocates only for headers. The zero value is ready to use.
type JSONParser struct {
	parser  recordjson.Parser
	kcat    kcatParser
	wasKcat bool // the last line was kcat's
}

// KeepJSON makes Parse return keys or values as JSON, for a schema to encode.
func (p *JSONParser) KeepJSON(keys, values bool) {
	p.parser.JSONKeys, p.parser.JSONValues = keys, values
}

// Parse reads one record, whose key and value are valid until the next call, and while line is unchanged. It ignores
// the topic and offset, and returns partition -1 if the line has none. A line with the field "payload" is kcat's.
func (p *JSONParser) Parse(line []byte) (r kgo.Record, err error) {
	// No line is valid in both forms, so the order of the attempts only saves time.
	if p.wasKcat {
		if r, err = p.kcat.parse(line); err == nil {
			return r, nil
		}
	}
	r, err = p.parseOwn(line)
	if p.wasKcat = err != nil && p.kcat.hasPayload(line); p.wasKcat {
		return p.kcat.parse(line)
	}
	return r, err
}

func (p *JSONParser) parseOwn(line []byte) (kgo.Record, error) {
	in, err := p.parser.Line(line)
	r := kgo.Record{Key: in.Key, Value: in.Value, Partition: in.Partition, Timestamp: in.Timestamp}
	for _, h := range in.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return r, err
}
