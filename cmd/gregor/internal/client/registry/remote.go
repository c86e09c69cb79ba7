package registry

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema/schemaclient"
)

const maxResponseBytes = 64 << 20

// remote is a registry that is reached over HTTP.
type remote struct {
	urls          []*url.URL
	authorization string
	client        *http.Client
}

func newRemote(settings clientconfig.Registry, timeout time.Duration) (*remote, error) {
	if timeout <= 0 {
		return nil, fmt.Errorf("--timeout %v: must be positive, such as 30s", timeout)
	}
	dialTimeout := timeout / 3 // leaves time for the other URLs
	r := &remote{authorization: settings.Authorization, client: &http.Client{
		Transport: &http.Transport{
			DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
			DialTLSContext:      clientconfig.Config{TLS: settings.TLS}.DialTLS(dialTimeout),
			MaxIdleConnsPerHost: schemaclient.MaxRequests,
		},
		// A redirect could take the login to another server, or off TLS.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	for _, text := range settings.URLs {
		u, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
		switch {
		case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
			strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@"):
			return nil, errors.New("the registry's URL must have the form http://HOST:PORT or https://HOST:PORT; " +
				"percent-encode a password in it")
		case settings.NeedsTLS && u.Scheme != "https":
			return nil, fmt.Errorf("the client file has schema.registry.ssl settings, but %s has no TLS; use https://",
				withoutLogin(u))
		}
		r.urls = append(r.urls, u)
	}
	return r, nil
}

func withoutLogin(u *url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }

func (r *remote) String() string { return withoutLogin(r.urls[0]) }

// send tries each URL until one takes the connection.
func (r *remote) send(ctx context.Context, in registryapi.Request) (out registryapi.Response, err error) {
	for _, base := range r.urls {
		if out, err = r.sendTo(ctx, base, in); err == nil {
			break
		}
		err = fmt.Errorf("the schema registry at %s: %w%s", withoutLogin(base), err, adviceFor(err))
		if failure, ok := errors.AsType[*net.OpError](err); !ok || failure.Op != "dial" {
			break
		}
	}
	return out, err
}

func (r *remote) sendTo(
	ctx context.Context, base *url.URL, in registryapi.Request,
) (out registryapi.Response, err error) {
	req, err := http.NewRequestWithContext(ctx, in.Method, withoutLogin(base)+in.Path, bytes.NewReader(in.Body))
	if err != nil {
		return out, err
	}
	req.Header.Set("Content-Type", registryapi.ContentType)
	req.Header.Set("Accept", registryapi.ContentType+", application/json")
	req.Header.Set("User-Agent", registryapi.CommandAgent) // a gregor would take Go's default for a serializer
	if req.URL.User = base.User; base.User == nil && r.authorization != "" {
		req.Header.Set("Authorization", r.authorization)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return out, errors.Unwrap(err) // a url.Error, which repeats the URL
	}
	defer resp.Body.Close()
	out.Status = resp.StatusCode
	out.Body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	switch {
	case len(out.Body) > maxResponseBytes:
		err = fmt.Errorf("its response has more than %d bytes", maxResponseBytes)
	case out.Status == http.StatusUnauthorized:
		err = errors.New("it needs a valid login; set basic.auth.user.info=USER:PASSWORD in a file given with -F")
	case out.Status == http.StatusOK && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html"):
		err = errors.New("it responds with a web page; check the port")
	}
	return out, err
}

func adviceFor(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "; set schema.registry.ssl.truststore.location in a file given with -F"
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "; check the URL, or raise --timeout"
	}
	if errors.Is(err, io.EOF) {
		return "; check the port, and whether it needs https://"
	}
	return ""
}
