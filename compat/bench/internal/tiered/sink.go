package tiered

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/compat/internal/seaweed"
)

// sink stands in for a store on another machine. It speaks TLS, answers after a delay, and drops the records of a
// backup. All other objects go to SeaweedFS. Like S3 it verifies a CRC-32C, but it spends no CPU on an MD5.
type sink struct {
	forward http.Handler

	mu    sync.Mutex
	sizes map[string]int64 // by path
}

// startSink runs this program again, at a priority that gets only idle cores. It returns the options of the URL.
func (b *benchmark) startSink(ctx context.Context) (options string, stop func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	cmd := exec.CommandContext(ctx, "chrt", "--idle", "0", self, SinkCommand, b.store.Addr)
	cmd.Dir, cmd.Stderr = b.Dir, os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return "", nil, err
	}
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	stop = func() { _ = errors.Join(in.Close(), cmd.Wait()) } // the sink prints its own errors
	var endpoint string
	if _, err := fmt.Fscanln(out, &endpoint); err != nil {
		stop()
		return "", nil, fmt.Errorf("starting the sink: %w", err)
	}
	return "endpoint=" + endpoint + "&ca.file=" + filepath.Join(b.Dir, sinkCertificate), stop, nil
}

const sinkCertificate = "sink.pem"

// SinkCommand is the first argument of a program that startSink starts. That program passes the second to ServeSink.
const SinkCommand = "serve-sink"

// ServeSink prints its endpoint, and ends with its standard input.
func ServeSink(store string) error {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: store})
	server := httptest.NewTLSServer(&sink{forward: forward, sizes: map[string]int64{}})
	defer server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(sinkCertificate, certificate, 0o600); err != nil {
		return err
	}
	fmt.Println(server.URL)
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

func (s *sink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer time.Sleep(distantStore)
	switch {
	case !strings.HasSuffix(r.URL.Path, ".pack") && !strings.Contains(r.URL.Path, "gregor-check-crc32c"):
		s.forward.ServeHTTP(w, r)
	case r.Method == http.MethodPut:
		s.drop(w, r)
	case r.Method == http.MethodPost: // serves for both the beginning and the end of a multipart upload
		fmt.Fprintf(w, "<Result><Bucket>%s</Bucket><UploadId>1</UploadId></Result>", seaweed.Bucket)
	case r.Method == http.MethodHead:
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", strconv.FormatInt(s.grow(r.URL.Path, 0), 10))
	default:
		s.forward.ServeHTTP(w, r)
	}
}

func (s *sink) drop(w http.ResponseWriter, r *http.Request) {
	const header = "X-Amz-Checksum-Crc32c"
	hash := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	size, err := io.Copy(hash, r.Body)
	sum := base64.StdEncoding.EncodeToString(hash.Sum(nil))
	if want := r.Header.Get(header); err != nil || want != "" && want != sum {
		http.Error(w, "<Error><Code>BadDigest</Code></Error>", http.StatusBadRequest)
		return
	}
	w.Header().Set(header, sum)
	if r.URL.Query().Has("uploadId") { // the broker asks only for the sizes of these
		s.grow(r.URL.Path, size)
	}
}

func (s *sink) grow(path string, by int64) (size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sizes[path] += by
	return s.sizes[path]
}
