package bucket

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/tiered/objectstore"
)

// crcServer treats a CRC as its habit says.
type crcServer struct {
	next            http.HandlerFunc
	habit           atomic.Value
	damage, usedCRC atomic.Bool
}

func (s *crcServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	data, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(data))
	sent, habit := r.Header.Get(crcHeader), s.habit.Load()
	if len(data) >= minPooledBytes {
		s.usedCRC.Store(sent != "")
		if s.damage.Load() {
			data[0]++
		}
	}
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	trusts := habit == "echoes" || habit == "echoes parts" && r.URL.Query().Has("uploadId")
	switch {
	case habit == "refuses" && sent+r.Header.Get(algorithmHeader) != "":
		http.Error(w, "<Error><Code>InvalidArgument</Code></Error>", http.StatusBadRequest)
		return
	case habit == "ignores" || sent == "":
	case trusts || sent == base64.StdEncoding.EncodeToString(sum):
		w.Header().Set(crcHeader, sent)
	default:
		http.Error(w, "<Error><Code>BadDigest</Code></Error>", http.StatusBadRequest)
		return
	}
	s.next(w, r)
}

func openWithHabit(t *testing.T, habit string) (*Bucket, *crcServer) {
	handler := &crcServer{next: fakeS3(t)}
	handler.habit.Store(habit)
	if habit == "verifies without TLS" {
		return open(t, serve(t, handler.ServeHTTP)), handler
	}
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	b := open(t, settings(server.URL))
	b.s3.transport.current.Store(server.Client().Transport.(*http.Transport))
	return b, handler
}

func TestCRCIsUsedOnlyWhereItIsVerified(t *testing.T) {
	data := content(partBytes + 1)
	for _, habit := range []string{"verifies", "verifies without TLS", "ignores", "echoes", "echoes parts", "refuses"} {
		t.Run(habit, func(t *testing.T) {
			store, server := openWithHabit(t, habit)
			for _, size := range []int{minPooledBytes, len(data)} {
				must(t, objectstore.PutBytes(t.Context(), store, "a", data[:size]))
				if used := server.usedCRC.Load(); used != (habit == "verifies") {
					t.Errorf("%d bytes: the use of a CRC is %v", size, used)
				}
			}
			server.damage.Store(true)
			wantError(t, objectstore.PutBytes(t.Context(), store, "damaged", data[:minPooledBytes]), errMismatch)
			wantKeys(t, store, "", "a")
		})
	}
}

func TestServerThatStopsVerifyingGetsMD5Again(t *testing.T) {
	for _, data := range [][]byte{content(minPooledBytes), content(partBytes + 1)} {
		for _, habit := range []string{"ignores", "refuses"} {
			store, server := openWithHabit(t, "verifies")
			must(t, objectstore.PutBytes(t.Context(), store, "a", data[:minPooledBytes]))
			server.habit.Store(habit)
			if err := objectstore.PutBytes(t.Context(), store, "b", data); !objectstore.IsOutage(err) {
				t.Errorf("%d bytes to a server that %s the CRC: %v", len(data), habit, err)
			}
			must(t, objectstore.PutBytes(t.Context(), store, "b", data))
		}
	}
}
