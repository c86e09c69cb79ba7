package layout

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
)

// These pin the stored format.
const (
	storedKey   = "my.orders-eu--wAAAAAAAAAAAAAAAAAAAA/7/00000000000000000300-_AAAAAAAAAAAAAAAAAAAAA"
	storedLog   = "the batches of one segment"
	fixedChunks = `"type":"fixed","originalChunkSize":4194304,"originalFileSize":26,` +
		`"transformedChunkSize":4194304,"finalTransformedChunkSize":26`
	storedManifest = `{"version":"1","chunkIndex":{` + fixedChunks + `},"segmentIndexes":{` +
		`"offset":{"position":0,"size":2},"timestamp":{"position":2,"size":3},` +
		`"producerSnapshot":{"position":5,"size":0},"leaderEpoch":{"position":5,"size":4},"transaction":null},` +
		`"compression":false,"remoteLogSegmentMetadata":{"remoteLogSegmentId":{"topicIdPartition":{` +
		`"topicId":"-wAAAAAAAAAAAAAAAAAAAA","topicPartition":{"topic":"my.orders-eu","partition":7}},` +
		`"id":"_AAAAAAAAAAAAAAAAAAAAA"},"startOffset":300,"endOffset":399,"maxTimestampMs":5,"brokerId":1,` +
		`"eventTimestampMs":6,"segmentLeaderEpochs":{"4":300}}}`
	storedIndexes = "123456789CRC1\xe3\x06\x92\x83"
)

func example(t testing.TB) (*memstore.Store, Segment, Indexes) {
	store := memstore.New()
	s := Segment{Name{"my.orders-eu", [16]byte{0xfb}, 7, 300, [16]byte{0xfc}}, 399, 5, 1, 6, map[int32]int64{4: 300}}
	x := Indexes{Offset: []byte("12"), Timestamp: []byte("345"), LeaderEpoch: []byte("6789")}
	must(t, objectstore.PutBytes(t.Context(), store, s.Log(), []byte(storedLog)))
	must(t, Complete(t.Context(), store, s, int64(len(storedLog)), x))
	return store, s, x
}

func TestStoredFormat(t *testing.T) {
	store, s, _ := example(t)
	for suffix, want := range map[string]string{".log": storedLog, ".indexes": storedIndexes, ".rsm-manifest": storedManifest} {
		if got, err := objectstore.ReadAll(t.Context(), store, storedKey+suffix, 1<<10); string(got) != want {
			t.Errorf("%s: %q, %v", suffix, got, err)
		}
		if name, ok := ParseKey(storedKey + suffix); !ok || name != s.Name {
			t.Errorf("%s is parsed as %v", suffix, name)
		}
	}
	if m, err := ReadManifest(t.Context(), store, s.Name); err != nil || !reflect.DeepEqual(m.Segment, s) {
		t.Errorf("%+v, %v", m, err)
	}
}

func TestChecksumOfIndexes(t *testing.T) {
	store, s, want := example(t)
	m, err := ReadManifest(t.Context(), store, s.Name)
	must(t, err)
	valid := map[string]bool{storedIndexes: true, storedIndexes + "x": false}
	for i := range len(storedIndexes) {
		valid[storedIndexes[:i]+"x"+storedIndexes[i+1:]] = false
		valid[storedIndexes[:i]] = i == len(storedIndexes)-trailerBytes // as the plugin writes it
	}
	for object, ok := range valid {
		must(t, objectstore.PutBytes(t.Context(), store, s.Indexes(), []byte(object)))
		if got, err := m.ReadIndexes(t.Context(), store); reflect.DeepEqual(got, want) != ok ||
			errors.Is(err, objectstore.ErrDamaged) == ok {
			t.Errorf("%q: %q, %v", object, got, err)
		}
	}
}

func TestRefusedManifests(t *testing.T) {
	store, s, _ := example(t)
	for _, c := range [][3]string{
		{`"compression"`, `"encryption":{"aad":"AA=="},"compression"`, "cannot decrypt"},
		{`"version":"1"`, `"version":"2"`, "only version 1"},
		{`"size":4`, `"size":9223372036854775807`, "outside the limit"},
		{`"partition":7`, `"partition":8`, "describes the segment"},
	} {
		must(t, objectstore.PutBytes(t.Context(), store, s.Manifest(), []byte(strings.Replace(storedManifest, c[0], c[1], 1))))
		if _, err := ReadManifest(t.Context(), store, s.Name); !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("%s: %v", c[1], err)
		}
	}
}

// compressed returns the example as the plugin stores it with compression.
func compressed(t testing.TB, chunkSize int) (manifest, log []byte) {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	must(t, err)
	const base = 3
	chunks := slices.Collect(slices.Chunk([]byte(storedLog), chunkSize))
	sizes := binary.BigEndian.AppendUint32(nil, uint32(len(chunks)))
	if len(chunks) > 1 {
		sizes = append(sizes, 0, 0, 0, base, 2)
	}
	for i, chunk := range chunks {
		frame := encoder.EncodeAll(chunk, nil)
		if log = append(log, frame...); i < len(chunks)-1 {
			sizes = binary.BigEndian.AppendUint16(sizes, uint16(len(frame)-base))
		} else {
			sizes = binary.BigEndian.AppendUint32(sizes, uint32(len(frame)))
		}
	}
	index := fmt.Sprintf(`"type":"variable","originalChunkSize":%d,"originalFileSize":26,"transformedChunks":%q`,
		chunkSize, base64.StdEncoding.EncodeToString(encoder.EncodeAll(sizes, nil)))
	return []byte(strings.NewReplacer(fixedChunks, index, "false", "true").Replace(storedManifest)), log
}

func readLog(t *testing.T, m *Manifest, log []byte, from, n int) ([]byte, error) {
	store := memstore.New()
	if err := objectstore.PutBytes(t.Context(), store, m.Segment.Log(), log); err != nil {
		return nil, err
	}
	body, err := m.OpenLog(t.Context(), store, int64(from), int64(n))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func TestEveryRangeOfCompressedChunks(t *testing.T) {
	for _, chunkSize := range []int{5, 13, 100} {
		manifest, log := compressed(t, chunkSize)
		m, err := parseManifest(manifest)
		must(t, err)
		for end := range len(storedLog) + 1 {
			for from := range end + 1 {
				if got, err := readLog(t, m, log, from, end-from); err != nil || string(got) != storedLog[from:end] {
					t.Fatalf("chunks of %d, bytes %d to %d: %q, %v", chunkSize, from, end, got, err)
				}
			}
		}
	}
}

func FuzzManifest(f *testing.F) {
	manifest, log := compressed(f, 5)
	f.Add(manifest, log, 7, uint16(9))
	f.Add([]byte(storedManifest), []byte(storedLog), 0, uint16(26))
	f.Fuzz(func(t *testing.T, manifest, log []byte, from int, n uint16) {
		if m, err := parseManifest(manifest); err == nil {
			if got, err := readLog(t, m, log, from, int(n)); err == nil && len(got) != int(n) {
				t.Errorf("read %d bytes instead of %d", len(got), n)
			}
		}
	})
}

func FuzzParseKey(f *testing.F) {
	f.Add(storedKey + ".log")
	f.Add(strings.Replace(storedKey, "/7/", "/-7/", 1) + ".log")
	f.Fuzz(func(t *testing.T, key string) {
		if n, ok := ParseKey(key); ok && (!slices.Contains(n.Keys(), key) || n.Partition < 0 || n.StartOffset < 0) {
			t.Errorf("%q is parsed as %v", key, n)
		}
	})
}
