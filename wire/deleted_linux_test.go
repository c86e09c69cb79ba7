package wire

import (
	"bytes"
	"context"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

func TestResponseThatStallsOnADeletedFileEnds(t *testing.T) {
	for name, c := range map[string]struct {
		deleted bool
		pause   time.Duration // between the reads of the client
		ends    bool
	}{
		"stalls on a deleted file": {deleted: true, pause: 3 * stallWindow, ends: true},
		"reads a deleted file":     {deleted: true, pause: stallWindow - time.Second},
		"stalls on a file in use":  {pause: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			file, data := filled(t, 1<<20)
			body := parts{data: data, src: file, sizes: []int{-len(data)}, released: new(atomic.Int64)}
			handler := handlerFunc(func(context.Context, *Request) Reply { return Reply{Body: body} })
			bubble(t, Config{Handler: handler}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
				client := dial()
				client.SetDeadline(time.Time{})
				client.send(frame(fetchRequest(), 1))
				pass(time.Minute)
				if c.deleted {
					if _, err := io.ReadFull(client, make([]byte, 1)); err != nil {
						t.Fatal(err)
					}
					if err := os.Remove(file.Name()); err != nil {
						t.Fatal(err)
					}
				}
				var got bytes.Buffer
				var err error
				for err == nil && got.Len() < len(data) {
					pass(c.pause)
					if released := body.released.Load() > 0; got.Len() == 0 && released != c.ends {
						t.Fatalf("after %v, the file is released: %t", c.pause, released)
					}
					_, err = io.CopyN(&got, client, 256<<10)
				}
				if ended := err != nil; ended != c.ends {
					t.Errorf("the client has read %d bytes: %v", got.Len(), err)
				}
			})
		})
	}
}
