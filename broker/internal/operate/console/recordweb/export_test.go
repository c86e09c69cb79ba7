package recordweb

import (
	"testing"

	"gregor/internal/protocol"
)

func TestEncodeLine(t *testing.T) {
	field := func(text string) protocol.Field { return protocol.Field{Data: []byte(text), Size: len(text)} }
	null := protocol.Field{Size: -1}
	r := &protocol.Record{
		Partition: 2, Offset: 7, Timestamp: -1, Key: field("\xff"), Value: field("\"é\"\n"),
		Headers: []protocol.Header{{Key: field("a"), Value: null}, {Key: field(""), Value: field("")}},
	}
	const want = `{"topic":"t","partition":2,"offset":7,"timestamp":-1,"key_base64":"/w==","value":"\"é\"\n",` +
		`"headers":[{"key":"a","value":null},{"key":"","value":""}]}` + "\n"
	if got := string(encodeLine("t", r)); got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	if n := testing.AllocsPerRun(10, func() { encodeLine("t", r) }); n > 2 {
		t.Errorf("%v allocations for one line", n)
	}
}
