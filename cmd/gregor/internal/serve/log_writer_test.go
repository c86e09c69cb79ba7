package serve

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutputThatHangsDelaysOnlyOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, out := io.Pipe()
		dropped := 0
		w := NewLogWriter(out, func(lines int) { dropped = lines })
		began, filler := time.Now(), strings.Repeat("x", maxWaiting)
		for _, line := range []string{"first", "second", filler, "lost", "lost"} {
			io.WriteString(w, line)
		}
		if took := time.Since(began); took != patience {
			t.Errorf("writing took %v", took)
		}

		var got strings.Builder
		go io.Copy(&got, reader)
		defer out.Close()
		synctest.Wait()
		io.WriteString(w, "last")
		synctest.Wait()
		if got.String() != "firstsecond"+filler+"last" || dropped != 2 {
			t.Errorf("the output has %d bytes, and %d lines were dropped", got.Len(), dropped)
		}
	})
}
