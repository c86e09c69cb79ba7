package recordweb

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol"
)

func TestShowHeader(t *testing.T) {
	trace := "Failure: <no>\r\n" + strings.Repeat("\tat Listener.run\r\n", 40)
	for _, c := range []struct {
		value              string
		missing            int // bytes that were cut off
		text, number, time string
		folded             string // a part of it
		lines              int
	}{
		{value: "1234", text: "1234"},
		{value: "checkout", text: "checkout"},
		{value: "üü", text: "üü"},
		{value: "a\n\tb\u202e", text: "a\n\tb\\u202e"},
		{value: `C:\new\table`, text: `C:\new\table`},
		{value: "\x00\x03", text: "00 03", number: "3"},
		{value: "\xff\xff\xff\xfe", text: "ff ff ff fe", number: "-2"},
		{value: "\x00\x00\x00\x00\x00\x00\x30\x39", text: "00 00 00 00 00 00 30 39", number: "12345"},
		{
			value: "\x00\x00\x01\x9b\x76\xda\xa8\x00", text: "00 00 01 9b 76 da a8 00",
			number: "1767225600000", time: "2026-01-01 00:00:00",
		},
		{value: "\x00\x01\x02", text: "00 01 02"},
		{value: "\x00\x00\x00\x00", missing: 4, text: "00 00 00 00", folded: "00 00 00 00"},
		{value: trace, text: "Failure: <no>", folded: "Failure: &lt;no&gt;\n\tat Listener.run\n\tat", lines: 41},
		{value: "Failure\n\tat", missing: 9000, text: "Failure", folded: "Failure\n\tat"},
		{value: strings.Repeat("x", 301), text: strings.Repeat("x", 200) + "…", folded: strings.Repeat("x", 301), lines: 1},
	} {
		got := showHeader(protocol.Field{Data: []byte(c.value), Size: len(c.value) + c.missing})
		var when string
		if got.Time != nil {
			when = got.Time.Format(time.DateTime)
		}
		if got.Text != c.text || got.Number != c.number || when != c.time || got.Lines != c.lines ||
			(got.Folded == "") != (c.folded == "") || !strings.Contains(string(got.Folded), c.folded) {
			t.Errorf("%q is shown as %+v", c.value, got)
		}
	}
}
