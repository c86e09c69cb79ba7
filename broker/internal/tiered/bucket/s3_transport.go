package bucket

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/broker/internal/core/filewatch"
	"gregor/internal/files/textfile"
)

// trustingTransport follows ca.file. The authorities of an http.Transport cannot change, so it is replaced as a whole.
type trustingTransport struct {
	caFile  string
	version filewatch.Versions // only reload uses it, whose calls the watcher serializes
	current atomic.Pointer[http.Transport]
	// sawDeleteMarker says that the server has hidden an object instead of deleting it.
	sawDeleteMarker atomic.Bool
}

// reload keeps the previous authorities if the file cannot be used.
func (t *trustingTransport) reload() error {
	version := filewatch.Stat(t.caFile)
	if version.Equal(t.version) {
		return nil
	}
	next, err := newHTTPTransport(t.caFile)
	if err != nil {
		return fmt.Errorf("ca.file: %w", err)
	}
	t.version = version
	if previous := t.current.Swap(next); previous != nil {
		previous.CloseIdleConnections()
	}
	return nil
}

func (t *trustingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.current.Load().RoundTrip(r)
	if err == nil && r.Method == http.MethodDelete && response.Header.Get("X-Amz-Delete-Marker") == "true" {
		t.sawDeleteMarker.Store(true)
	}
	if err == nil && response.StatusCode == http.StatusNotFound {
		return checkNotFound(response)
	}
	return response, err
}

// errPlainNotFound is an outage. The library would make up NoSuchKey or NoSuchBucket for it, or take a deletion as
// done.
var errPlainNotFound = errors.New("status 404 without an S3 error, as from a proxy whose store is down; " +
	"if the store runs, check the endpoint in gregor.remote.url")

// checkNotFound passes on a 404 that comes from a store, which names the request or sends an error document.
func checkNotFound(response *http.Response) (*http.Response, error) {
	if response.Header.Get("X-Amz-Request-Id") != "" {
		return response, nil
	}
	const maxErrorBytes = 64 << 10
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxErrorBytes))
	if err != nil {
		return nil, err
	}
	if xml.Unmarshal(body, new(minio.ErrorResponse)) != nil {
		return nil, errPlainNotFound
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

func (t *trustingTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }

func newHTTPTransport(caFile string) (*http.Transport, error) {
	t := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: stallTime}).DialContext,
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: stallTime,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
	}
	if caFile == "" {
		return t, nil
	}
	text, err := textfile.ReadFile(caFile, 4<<20)
	t.TLSClientConfig.RootCAs = x509.NewCertPool()
	if err == nil && !t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(text)) {
		err = fmt.Errorf("%s has no PEM certificate", caFile)
	}
	return t, err
}
