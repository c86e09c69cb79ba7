package bucket

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

func fakeS3(t *testing.T) http.HandlerFunc {
	backend := s3mem.New()
	must(t, backend.CreateBucket("tier"))
	return gofakes3.New(backend).Server().ServeHTTP
}

func settings(endpoint string) config.Store {
	return config.Store{Endpoint: endpoint, Bucket: "tier", Prefix: "eu/prod/", AccessKeyID: "id",
		SecretAccessKey: "secret-key", SessionToken: "secret-token"}
}

func serve(t *testing.T, handler http.HandlerFunc) config.Store {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return settings(server.URL)
}

func open(t *testing.T, c config.Store) *Bucket {
	b, err := Open(t.Context(), c)
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

// oneConn is a listener with a single connection.
type oneConn struct{ conn net.Conn }

func (*oneConn) Close() error   { return nil }
func (*oneConn) Addr() net.Addr { return &net.TCPAddr{} }
func (l *oneConn) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

// openOnPipes connects without sockets, so that time can be virtual.
func openOnPipes(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Cleanup(func() { time.Sleep(time.Second) }) // the server lingers after an unread body
	b := open(t, settings("http://127.0.0.1"))
	b.Store.(*s3).transport.current.Load().DialContext = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go http.Serve(&oneConn{server}, handler)
		return client, nil
	}
	return b
}

func TestSilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "half") {
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				w.(http.Flusher).Flush()
			}
			<-t.Context().Done()
		})
		wantError(t, objectstore.PutBytes(t.Context(), store, "a", content(1<<20)), errStalled)
		wantError(t, store.Delete(t.Context(), "a"), errStalled)
		for _, key := range []string{"a", "half"} {
			_, err := read(t, store, key, 0, -1)
			wantError(t, err, errStalled)
		}
	})
}

func TestListingOutlastsPagesOfDeleteMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(stallTime / 2)
			token := r.URL.Query().Get("continuation-token")
			page := "<IsTruncated>true</IsTruncated><NextContinuationToken>" + token + "x</NextContinuationToken>"
			if token == "xxxxx" {
				page = "<Contents><Key>eu/prod/a</Key></Contents>"
			}
			fmt.Fprint(w, "<ListBucketResult>"+page+"</ListBucketResult>")
		})
		var keys []string
		for o, err := range store.List(t.Context(), "") {
			must(t, err)
			keys = append(keys, o.Key)
		}
		if fmt.Sprint(keys) != "[a]" {
			t.Errorf("the listing has %q", keys)
		}
	})
}

func TestDamageOnTheWay(t *testing.T) {
	server := fakeS3(t)
	store := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			data, _ := io.ReadAll(r.Body)
			data[0]++
			r.Body = io.NopCloser(bytes.NewReader(data))
		}
		server(w, r)
	}))
	for _, size := range []int{10, partBytes + 1} {
		if err := objectstore.PutBytes(t.Context(), store, "a", content(size)); !strings.Contains(fmt.Sprint(err), "BadDigest") {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestIgnoredRange(t *testing.T) {
	server := fakeS3(t)
	store := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) { r.Header.Del("Range"); server(w, r) }))
	must(t, objectstore.PutBytes(t.Context(), store, "a", content(10)))
	for _, r := range [][2]int{{0, 5}, {5, 5}, {5, -1}} {
		if data, err := read(t, store, "a", r[0], r[1]); err == nil {
			t.Errorf("range %v returned %d bytes", r, len(data))
		}
	}
}

func TestRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		server, data := fakeS3(t), content(partBytes+9)
		store := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1)%2 == 0 {
				server(w, r)
				return
			}
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		must(t, objectstore.Probe(t.Context(), store, "1"))
		must(t, objectstore.PutBytes(t.Context(), store, "a", data))
		if got, err := read(t, store, "a", 0, -1); !bytes.Equal(got, data) {
			t.Errorf("read %d bytes, %v", len(got), err)
		}
	})
}

func TestBrokenUploadsAreAborted(t *testing.T) {
	s := open(t, serve(t, fakeS3(t))).Store.(*s3)
	for _, key := range []string{"crashed.log", "crashed.log-not"} {
		_, err := s.client.NewMultipartUpload(t.Context(), s.bucket, s.prefix+key, s.options)
		must(t, err)
	}
	wantError(t, s.Put(t.Context(), "short", bytes.NewReader(content(partBytes+1)), 2*partBytes), io.ErrUnexpectedEOF)
	must(t, s.Delete(t.Context(), "crashed.log"))
	left, err := s.client.ListMultipartUploads(t.Context(), s.bucket, "", "", "", "", 10)
	if len(left.Uploads) != 1 || left.Uploads[0].Key != s.prefix+"crashed.log-not" {
		t.Errorf("uploads: %+v, %v", left.Uploads, err)
	}
}

func TestMistakesAndOutages(t *testing.T) {
	for code, isMistake := range map[string]bool{
		"NoSuchBucket": true, "SignatureDoesNotMatch": true, "AccessDenied": true, "AuthorizationHeaderMalformed": true,
		"SlowDown": false, "InternalError": false, "KMS.ThrottlingException": false,
		"RequestTimeTooSkewed": true, "ExpiredToken": true, "KMS.DisabledException": true,
	} {
		synctest.Test(t, func(t *testing.T) {
			store := openOnPipes(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, r.Header.Get("X-Amz-Security-Token"))
			})
			_, err := read(t, store, "a", 0, -1)
			if text := fmt.Sprint(err); errors.Is(err, objectstore.ErrRejected) != isMistake ||
				!strings.Contains(text, code) || strings.Contains(text, "secret-") {
				t.Errorf("%s: %v", code, err)
			}
		})
	}
}

func TestEncryptionIsGivenOrRefused(t *testing.T) {
	var ignore atomic.Bool
	server := fakeS3(t)
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if ignore.Load() {
			r.Header.Del("X-Amz-Server-Side-Encryption")
		}
		server(w, r)
	})
	c.Encryption = "AES256"
	store := open(t, c)
	for _, size := range []int{1, partBytes + 1} {
		ignore.Store(false)
		must(t, objectstore.PutBytes(t.Context(), store, "encrypted.log", content(size)))
		ignore.Store(true)
		wantError(t, objectstore.PutBytes(t.Context(), store, "plain.log", content(size)), objectstore.ErrRejected)
	}
	wantKeys(t, store, "", "encrypted.log")
}

func TestPrivateCA(t *testing.T) {
	server := httptest.NewTLSServer(fakeS3(t))
	defer server.Close()
	c := settings(server.URL)
	wantError(t, objectstore.Probe(t.Context(), open(t, c), "1"), objectstore.ErrRejected)
	c.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must(t, os.WriteFile(c.CAFile, append([]byte("\ufeff"), certificate...), 0o600))
	must(t, objectstore.Probe(t.Context(), open(t, c), "1"))

	b := open(t, c)
	conf, _, err := config.NewServer()
	must(t, err)
	t.Setenv("AWS_ACCESS_KEY_ID", c.AccessKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", c.SecretAccessKey)
	replace := func(content []byte) error {
		must(t, os.WriteFile(c.CAFile, content, 0o600))
		return b.Source(func() *config.Server { return conf }).Reload()
	}
	must(t, replace([]byte(certtest.NewAuthority(t, "other").CertificatePEM)))
	wantError(t, objectstore.Probe(t.Context(), b, "1"), objectstore.ErrRejected)
	must(t, replace(certificate))
	if replace(nil) == nil {
		t.Error("an empty ca.file was accepted")
	}
	must(t, objectstore.Probe(t.Context(), b, "1"))
}

func TestFindAbove(t *testing.T) {
	c := serve(t, fakeS3(t))
	inner := open(t, c)
	c.Prefix = ""
	for key, want := range map[string]string{"a": "s3://tier", "eu/b": "s3://tier/eu", "eu/prod/c": "", "eu/test/d": ""} {
		must(t, objectstore.PutBytes(t.Context(), open(t, c), key, []byte{1}))
		if got, err := inner.FindAbove(t.Context(), key[len(key)-1:]); got != want || err != nil {
			t.Errorf("%s was found in %q, %v", key, got, err)
		}
	}
}
