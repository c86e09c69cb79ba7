package conformance_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"log/slog"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// An error message that repeats the longest name is longer than a string may be.
func TestEveryRequestWithTheLongestStringsGetsAResponse(t *testing.T) {
	b, _ := brokertest.StartTxns(t, t.TempDir())
	for _, r := range requestsWith(b, strings.Repeat("x", math.MaxInt16)) {
		t.Run(kmsg.NameForKey(r.Key()), func(t *testing.T) {
			kafkatest.Do[kmsg.Response](kafkatest.Dial(t, b.Addr()), r.GetVersion(), r)
		})
	}
}

// The length of a string in a record's key has 16 bits, so a longer id could name another group or transaction.
func TestOverlongStringClosesTheConnection(t *testing.T) {
	var logged kafkatest.LogBuffer
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))}, t.TempDir()).MustStart()
	// kmsg refuses to write such a string.
	placeholder := kbin.AppendCompactString(nil, "placeholder")
	overlong := append(kbin.AppendUvarint(nil, math.MaxInt16+2), strings.Repeat("x", math.MaxInt16+1)...)
	for _, r := range requestsWith(b, "placeholder") {
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)
		if !bytes.Contains(frame, placeholder) {
			continue
		}
		frame = bytes.Replace(frame, placeholder, overlong, 1)
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		conn := b.Dial().Conn
		_, err := conn.Write(frame)
		brokertest.Must(t, err)
		if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("%s: reading the response returns %v, want EOF", kmsg.NameForKey(r.Key()), err)
		}
	}
	waittest.For(t, func() bool { return strings.Contains(logged.String(), "longer than 32767 bytes") })
}

// requestsWith returns a request of each API, with text in all its strings.
func requestsWith(b *brokertest.Broker, text string) (requests []kmsg.Request) {
	for key := range int16(kmsg.MaxKey + 1) {
		_, highest, supported := brokertest.Part[*api.Router](b).Supports(key)
		if !supported {
			continue
		}
		r := kmsg.RequestForKey(key)
		fillStrings(reflect.ValueOf(r), text)
		r.SetVersion(min(highest, r.MaxVersion()))
		switch r := r.(type) {
		case *kmsg.ProduceRequest:
			r.Version, r.Acks = 12, 1 // the last version with topic names
		case *kmsg.FetchRequest:
			r.Version = 12
		}
		requests = append(requests, r)
	}
	return requests
}

func fillStrings(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fillStrings(v.Elem(), text)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillStrings(v.Index(0), text)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fillStrings(value, text)
			}
		}
	}
}
