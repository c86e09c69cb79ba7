package commit

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowSyncsDoNotHoldUpOthers(t *testing.T) {
	cases := map[string]struct {
		slow  int
		bytes int64
	}{"large": {2 * maxLarge, largeBytes}, "small": {maxRounds - 1, 1}}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New("d", nil)
				defer c.Close()
				slow := sources(tc.slow, func(int) *fakeFile { return &fakeFile{took: time.Second} })
				for _, s := range slow {
					s.bytes = tc.bytes
					s.write(c)
					synctest.Wait()
				}
				quick := &fakeSource{files: []Syncer{&fakeFile{}}}
				for range 10 {
					quick.write(c)
					synctest.Wait()
				}
				if _, durable, _, _ := quick.state(); durable != 10 {
					t.Errorf("%d of 10 writes are durable", durable)
				}
				flush(t, c)
				for _, s := range slow {
					if _, durable, _, _ := s.state(); durable != 1 {
						t.Fatal("Flush did not wait for a slow sync")
					}
				}
			})
		})
	}
}

func TestPacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New("d", nil)
		defer c.Close()
		p := c.Pacer()
		before := p.Contended()
		(&fakeSource{}).write(c)
		flush(t, c)
		during := p.Contended()
		time.Sleep(10 * time.Second)
		if after := p.Contended(); before || !during || after {
			t.Errorf("contended before, right after and long after a sync: %v, %v, %v", before, during, after)
		}
		var awaited []int
		for i, size := range []int64{pacedBytes / 2, pacedBytes / 2, pacedBytes / 2, 2 * pacedBytes} {
			p.Started(size, func() { awaited = append(awaited, i) })
			if want := [][]int{nil, nil, {0}, {0, 1, 2}}[i]; !slices.Equal(awaited, want) {
				t.Errorf("after range %d, awaited %v; want %v", i, awaited, want)
			}
		}
	})
}
