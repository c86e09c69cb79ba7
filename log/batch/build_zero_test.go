package batch

import (
	"bytes"
	"testing"
)

func TestTheZeroBuilderEqualsOneThatWasReset(t *testing.T) {
	for name, add := range map[string]func(*Builder){
		"Append":       func(w *Builder) { w.Append(-1, nil, []byte("v")) },
		"AppendRecord": func(w *Builder) { w.AppendRecord(&Record{Timestamp: -1}) },
	} {
		var zero, reset Builder
		reset.Reset(Options{})
		add(&zero)
		add(&reset)
		got, err := zero.Finish(nil)
		if want, _ := reset.Finish(nil); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %x, %v; want %x", name, got, err, want)
		}
	}
}
