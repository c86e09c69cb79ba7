package integration_test

import (
	"crypto/md5"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/log/batch"
)

const validateValues = "gregor.value.schema.validation"

func framed(id byte) string { return string([]byte{0, 0, 0, 0, id, 2}) }

func registryProduce(c *kafkatest.Client, key, value string) int16 {
	return c.Produce("t", 0, kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord(key, value, kafkatest.NowMillis()))).ErrorCode
}

// registryClock is the time of a broker, which a test can put forward.
type registryClock struct{ ahead atomic.Int64 }

func (c *registryClock) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }
func (c *registryClock) expireCaches()  { c.ahead.Add(int64(61 * time.Second)) }

func TestValidation(t *testing.T) {
	var wall registryClock
	b := brokertest.New(t, broker.Config{Now: wall.now}, t.TempDir(), on("gregor.metrics.listener", "127.0.0.1:0")...).MustStart()
	c, k := clientOf(b), b.Dial()
	k.CreateTopic("t", 1, validateValues, "true")
	wantCode(t, registryProduce(k, "k", framed(1)), kerr.InvalidRecord)
	play(c, `POST /subjects/t-value/versions {"schema":"\"int\""} -> 200
		POST /subjects/t-key/versions {$A} -> 200`)
	wantCode(t, registryProduce(k, "k", framed(1)), nil)
	webtest.NewClient(t, "http://"+b.MetricsAddr()).Get("/metrics").Want(200,
		"gregor_registry_schemas 2", "gregor_registry_rejected_batches_total 1", `gregor_registry_requests_total{status="2xx"} 2`)

	guid := md5.Sum([]byte(`"int"`))
	header := func(value string) batch.RecordHeader {
		return batch.RecordHeader{Key: "__value_schema_id", Value: []byte(value)}
	}
	var w batch.Builder
	w.Reset(batch.Options{Codec: batch.Zstd})
	w.Append(1, nil, nil)
	w.Append(1, nil, []byte{})
	w.Append(1, nil, []byte(framed(1)))
	w.Append(1, nil, []byte(framed(2)))
	w.Append(1, nil, []byte{2}, header("\x01"+string(guid[:])))
	w.Append(1, nil, []byte(framed(1)), header(framed(9)))
	w.Append(1, nil, []byte{2}, header(framed(1)))
	w.Append(1, nil, []byte{2})
	records, _ := w.Finish(nil)
	var rejected string
	for _, e := range k.Produce("t", 0, records).ErrorRecords {
		rejected += fmt.Sprintf("%d %.24s|", e.RelativeOffset, *e.ErrorMessage)
	}
	if rejected != "1 the value has no schema |3 the value names schema 2|5 the value names schema 9|7 the value has no schema |" {
		t.Errorf("rejected %s", rejected)
	}

	k.FindTxnCoordinator("id")
	txn := k.InitTxn("id", true)
	wantCode(t, txn.Write(12, "t", 0, framed(3)), kerr.InvalidRecord)
	play(c, `POST /subjects/t-value/versions {"schema":"\"long\""} -> 200`)
	wantCode(t, txn.Write(12, "t", 0, framed(3)), nil)
	wantCode(t, txn.End(true), nil)

	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		for id, want := range map[byte]*kerr.Error{1: nil, 2: kerr.InvalidRecord} {
			set := kafkatest.MessageSet(t, 1, codec, kafkatest.NewRecord("k", framed(1), 1), kafkatest.NewRecord("k", framed(id), 1))
			wantCode(t, kafkatest.Do[*kmsg.ProduceResponse](k, 2, kafkatest.ProduceRequest("t", 0, 1, set)).Topics[0].Partitions[0].ErrorCode, want)
		}
	}

	setTopic(k, "t", "gregor.key.schema.validation", "true")
	wantCode(t, registryProduce(k, framed(1), framed(1)), kerr.InvalidRecord)
	wantCode(t, registryProduce(k, framed(2), framed(1)), nil)
	play(c, "DELETE /subjects/t-value/versions/1 -> 200")
	wall.expireCaches()
	wantCode(t, registryProduce(k, framed(2), framed(1)), kerr.InvalidRecord)
}

func TestValidationIsGivenOrRefused(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, on()...)
	k := b.Dial()
	k.CreateTopic("t", 1, validateValues, "true")
	k.CreateTopic("target", 1)
	k.CreateTopic("source", 1, "gregor.deliver.to", "target")
	wantText(t, setTopic(k, "target", validateValues, "true"), "source delivers to it")
	wantText(t, setTopic(k, "source", "gregor.deliver.to", "t"), "validates schemas")
	wantText(t, setTopic(k, "t", "errors.deadletterqueue.group.enable", "true"), "any dead letter")
	b.Stop()

	k = brokertest.Start(t, dir).Dial()
	wantText(t, setTopic(k, "source", validateValues, "true"), "--registry")
	wantCode(t, registryProduce(k, "k", "v"), kerr.NotEnoughReplicas)
	setTopic(k, "t", validateValues, "false")
	wantCode(t, registryProduce(k, "k", "v"), nil)
}

func TestValidationKnowsTheSubjectNameStrategies(t *testing.T) {
	const strategy = "gregor.value.subject.name.strategy"
	var wall registryClock
	b := brokertest.New(t, broker.Config{Now: wall.now}, t.TempDir(), on()...).MustStart()
	c, k := clientOf(b), b.Dial()
	k.CreateTopic("t", 1, validateValues, "true")
	proto := field(`syntax = "proto3"; package my-p; message A {} message B { message C {} }`)
	play(c, `POST /subjects/t-value/versions {$A} -> 200
		POST /subjects/n.R/versions {`+record("n.R", "")+`} -> 200
		POST /subjects/t-R/versions {$B} -> 200
		POST /subjects/t-other-R/versions {$AB} -> 200
		POST /subjects/my-p.B.C/versions {"schemaType":"PROTOBUF",`+proto+`} -> 200
		POST /subjects/t-J/versions {"schemaType":"JSON",`+field(`{"title":"J"}`)+`} -> 200 "id":6`)
	wantPassing := func(name, want string) {
		t.Helper()
		setTopic(k, "t", strategy, name)
		var passing []byte
		for id := range byte(8) {
			if code := registryProduce(k, "k", framed(id)); code == 0 {
				passing = append(passing, id)
			} else {
				wantCode(t, code, kerr.InvalidRecord)
			}
		}
		wantText(t, fmt.Sprint(passing), want)
	}
	wantPassing("TopicNameStrategy", "[1]")
	wantPassing("RecordNameStrategy", "[2 5]")
	setTopic(k, "t", strategy, "TopicRecordNameStrategy")
	guid := md5.Sum([]byte(`{"title":"J"}`))
	wantCode(t, registryProduce(k, "k", "\x01"+string(guid[:])), nil)
	wantPassing("TopicRecordNameStrategy", "[3 6]")
	play(c, "DELETE /subjects/t-R -> 200")
	wall.expireCaches()
	wantPassing("TopicRecordNameStrategy", "[6]")
	wantText(t, setTopic(k, "t", strategy, "other"), "TopicRecordNameStrategy")

	setTopic(k, "t", "gregor.key.schema.validation", "true")
	setTopic(k, "t", "gregor.key.subject.name.strategy", "RecordNameStrategy")
	wantCode(t, registryProduce(k, framed(2), framed(6)), nil)
	wantCode(t, registryProduce(k, framed(6), framed(6)), kerr.InvalidRecord)
}
