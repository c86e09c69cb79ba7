package oauthclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"gregor/internal/files/textfile"
)

const (
	// MaxDocumentSize bounds a key set, and the response of a token endpoint.
	MaxDocumentSize = 1 << 20
	// requestTimeout is short enough for the login that waits to end within its own deadline.
	requestTimeout = 5 * time.Second
	maxRedirects   = 5
)

// Endpoint is a document of the identity provider: at an https or http URL, or in a file.
type Endpoint struct {
	// Timeout limits a request. The default suits a broker.
	Timeout time.Duration

	url *url.URL
	tls *tls.Config
}

// NewEndpoint checks a URL. A nil TLS configuration trusts the certificate authorities of the system.
func NewEndpoint(address string, trust *tls.Config) (Endpoint, error) {
	u, err := url.Parse(address)
	if err == nil {
		switch {
		case (u.Scheme == "https" || u.Scheme == "http") && u.Host != "",
			u.Scheme == "file" && u.Path != "" && (u.Host == "" || u.Host == "localhost"):
			return Endpoint{url: u, tls: trust}, nil
		}
	}
	return Endpoint{}, errors.New("must have the form https://HOST/PATH, http://HOST/PATH or file:/PATH")
}

// String returns the URL without its password.
func (e Endpoint) String() string { return e.url.Redacted() }

// Read returns the document. Errors never quote it.
func (e Endpoint) Read(ctx context.Context) ([]byte, error) { return e.read(ctx, nil) }

// IsFile reports whether the document is in a file.
func (e Endpoint) IsFile() bool { return e.url.Scheme == "file" }

// read lets prepare, if it is not nil, change the HTTP request.
func (e Endpoint) read(ctx context.Context, prepare func(*http.Request)) ([]byte, error) {
	if e.IsFile() {
		text, err := textfile.ReadFile(e.url.Path, MaxDocumentSize)
		return []byte(text), err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(e.Timeout, requestTimeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.url.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	if prepare != nil {
		prepare(req)
	}
	client := &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: e.tls, DisableKeepAlives: true},
		CheckRedirect: checkRedirect,
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusError(resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, MaxDocumentSize+1))
	if len(body) > MaxDocumentSize {
		return nil, fmt.Errorf("the response is larger than %d bytes", MaxDocumentSize)
	}
	return body, err
}

// statusError is an HTTP status other than 200.
type statusError int

func (s statusError) Error() string {
	return fmt.Sprintf("the server answered %d %s", int(s), http.StatusText(int(s)))
}

// isRefusal reports whether a token endpoint has refused the client or its grant (RFC 6749, 5.2).
func isRefusal(err error) bool {
	status, _ := errors.AsType[statusError](err)
	return status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden
}

func checkRedirect(next *http.Request, earlier []*http.Request) error {
	switch {
	case len(earlier) > maxRedirects:
		return errors.New("too many redirects")
	case next.URL.Scheme != "https" && earlier[len(earlier)-1].URL.Scheme == "https":
		return errors.New("redirect from https to an unencrypted address")
	}
	return nil
}
