package console

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

// stackTrace returns one as Java prints it.
func stackTrace(failure string, frames int) []byte {
	trace := []byte(failure + "\n")
	for n := range frames {
		trace = fmt.Appendf(trace, "\tat com.example.shop.billing.listener.InvoiceListenerContainer$Consumer.invoke%d"+
			"(InvoiceListenerContainer.java:%d)\n", n, 100+7*n)
	}
	return append(trace, "Caused by: java.lang.ArithmeticException: / by zero\n\t... 12 more\n"...)
}

// deadLetters has records with the headers of Spring, whose numbers are binary, and of Kafka Connect, whose are text.
func deadLetters(t *testing.T, b *browser, broker *harness.Broker) {
	const failure = "java.lang.IllegalStateException: the invoice has no total"
	written := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	spring := func(frames int) []kgo.RecordHeader {
		return []kgo.RecordHeader{
			{Key: "kafka_dlt-exception-fqcn", Value: []byte("java.lang.IllegalStateException")},
			{Key: "kafka_dlt-exception-message", Value: []byte("Listener failed;\n\tthe invoice has no total")},
			{Key: "kafka_dlt-exception-stacktrace", Value: stackTrace(failure, frames)},
			{Key: "kafka_dlt-original-topic", Value: []byte("invoices")},
			{Key: "kafka_dlt-original-partition", Value: binary.BigEndian.AppendUint32(nil, 2)},
			{Key: "kafka_dlt-original-offset", Value: binary.BigEndian.AppendUint64(nil, 48213)},
			{Key: "kafka_dlt-original-timestamp", Value: binary.BigEndian.AppendUint64(nil, uint64(written.UnixMilli()))},
		}
	}
	connect := []kgo.RecordHeader{
		{Key: "__connect.errors.topic", Value: []byte("invoices")},
		{Key: "__connect.errors.offset", Value: []byte("1234")},
		{Key: "__connect.errors.stage", Value: []byte("VALUE_CONVERTER")},
		{Key: "__connect.errors.exception.message"},
		{Key: "__connect.errors.exception.stacktrace", Value: stackTrace("DataException: not JSON", 20)},
	}
	broker.Create(t, 1, nil, "invoices-dlt")
	for _, headers := range [][]kgo.RecordHeader{spring(120), connect, spring(30)} {
		produce(t, broker.Client(t), &kgo.Record{Topic: "invoices-dlt", Value: []byte(`{"id":7}`), Headers: headers})
	}

	b.open("/topics/invoices-dlt")
	for n := range 3 {
		b.expand(n)
	}
	b.seeHeader("kafka_dlt-original-offset", "48213 00 00 00 00 00 00 bc 55")
	b.seeHeader("kafka_dlt-original-timestamp", written.In(tokyo).Format(time.DateTime))
	b.seeHeader("__connect.errors.offset", "1234")
	b.see("Listener failed;\n\tthe invoice", failure, "33 lines", "Show all headers")
	b.miss("of 7 headers")
	b.miss("invoke0")
	b.audit("dead-letters")

	// A list has only the beginning of the longest trace.
	b.follow("Show all headers")
	b.seeHeader("kafka_dlt-original-partition", "2 00 00 00 02")
	eval[bool](b, `document.querySelector(".headers details").open = true`)
	b.see(strings.TrimSpace(string(stackTrace(failure, 120))))
	b.waitFor(`document.querySelector(".headers pre").offsetWidth > 0.9 * document.querySelector("#rows").offsetWidth`)
	b.audit("stack-trace")
}

// seeHeader waits until an open record shows a header that has text in its value.
func (b *browser) seeHeader(name, text string) {
	b.t.Helper()
	b.waitFor(`[...document.querySelectorAll(".headers dt")].some((name) =>
		name.innerText === %s && name.nextElementSibling.innerText.replace(/\s+/g, " ").includes(%s))`, name, text)
}
