package apptest

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/protocol/registryapi"
)

const (
	schemaFormat = `{"type":"record","name":"Order","fields":[{"name":%q,"type":"long","default":0}]}`
	// fieldHeader tells the checks which schema an order was written with.
	fieldHeader = "field"
)

// schema is a version of the orders' schema. Each has another name for its only field.
type schema struct {
	id    uint32
	field string
}

// registered is the body of the registry's requests and responses.
type registered struct {
	ID     uint32 `json:"id,omitempty"`
	Schema string `json:"schema"`
}

func (v schema) order(s sale) *kgo.Record {
	value := binary.BigEndian.AppendUint32([]byte{0}, v.id)
	r := s.record(Orders, binary.AppendVarint(value, int64(s)))
	r.Headers = []kgo.RecordHeader{{Key: fieldHeader, Value: []byte(v.field)}}
	return r
}

func (p *process) registerSchema(ctx context.Context) error {
	field := fmt.Sprint("amount", p.starts)
	body, err := json.Marshal(registered{Schema: fmt.Sprintf(schemaFormat, field)})
	if err != nil {
		return err
	}
	answer, err := p.askRegistry(ctx, http.MethodPost, "/subjects/"+Orders+"-value/versions", body)
	p.schema = schema{answer.ID, field}
	return err
}

func (p *process) askRegistry(ctx context.Context, method, path string, body []byte) (answer registered, err error) {
	req := registryapi.Request{Method: method, Path: path, Body: body}
	resp, err := Ask[registryapi.Response](ctx, p.registry, registryapi.Question, req)
	if err != nil {
		return answer, err
	}
	if resp.Status != http.StatusOK {
		return answer, fmt.Errorf("%s %s: %s", method, path, resp.Body)
	}
	err = json.Unmarshal(resp.Body, &answer)
	return answer, err
}

func (c *check) ordersDecode(ctx context.Context) error {
	checked := map[schema]bool{}
	for _, r := range c.logs[Orders] {
		v := schema{binary.BigEndian.Uint32(r.Value[1:]), header(r, fieldHeader)}
		if !bytes.Equal(r.Value, v.order(saleOf(r)).Value) {
			return wrongf("%s has the value %x", place(r), r.Value)
		}
		if checked[v] {
			continue
		}
		answer, err := c.askRegistry(ctx, http.MethodGet, fmt.Sprint("/schemas/ids/", v.id), nil)
		if err != nil {
			return err
		}
		if !strings.Contains(answer.Schema, strconv.Quote(v.field)) {
			return wrongf("%s was written with the field %s, but schema %d is %s", place(r), v.field, v.id, answer.Schema)
		}
		checked[v] = true
	}
	return nil
}
