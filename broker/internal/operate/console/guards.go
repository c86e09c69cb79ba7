package console

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"gregor/broker/internal/operate/console/web"
	"gregor/internal/config"
)

// contentPolicy lets a page load only this host's own files, so that a record that slips into it as HTML does nothing.
const contentPolicy = "default-src 'self'; object-src 'none'; form-action 'self'; " +
	"base-uri 'none'; frame-ancestors 'none'"

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
}

// checkHost defeats DNS rebinding, by which a foreign site points its own name at this address and so becomes the
// console's origin. That takes a name, so every IP address is allowed.
func (h *handler) checkHost(r *http.Request) error {
	host := strings.ToLower(strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), "."))
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" ||
		strings.EqualFold(host, h.settings.Listener.Host) || slices.Contains(h.settings.AllowedHosts, host) ||
		h.advertises(host) || h.mayBeServiceName(host) ||
		h.certificate != nil && h.certificate.Chain()[0].VerifyHostname(host) == nil {
		return nil
	}
	return web.Errorf(http.StatusMisdirectedRequest,
		"the %s does not answer to the host name %.255q; use its IP address, or add the name to "+
			"gregor.http.allowed.hosts", h.site.name, host)
}

// mayBeServiceName reports whether other containers could know a broker for tests by this name. A container is not told
// the name of its service, but a foreign site cannot have a name without a dot.
func (h *handler) mayBeServiceName(host string) bool {
	return host != "" && !strings.Contains(host, ".") && !h.settings.Listener.IsLoopback() &&
		h.config.Settings().Lookup("", "", "gregor.dev.mode").Bool()
}

// advertises reports whether the operator has given the broker this name on any of its Kafka listeners.
func (h *handler) advertises(host string) bool {
	conf := h.config.Settings()
	listeners := conf.Advertised
	if len(listeners) == 0 {
		listeners = conf.Listeners
	}
	return host != "" && slices.ContainsFunc(listeners, func(l config.Listener) bool {
		return strings.EqualFold(host, strings.TrimSuffix(l.Host, "."))
	})
}

// checkOrigin lets other sites link to the console, and nothing more. They could not read a response, but they could
// make changes, start searches and hold streams. Scripts send none of the headers that tell, and so they pass.
func (h *handler) checkOrigin(r *http.Request) error {
	site := r.Header.Get("Sec-Fetch-Site")
	embedded := (site == "cross-site" || site == "same-site") && r.Header.Get("Sec-Fetch-Dest") != "document"
	if site == "" { // browsers send Sec-Fetch-* only over TLS and to localhost
		embedded = !strings.Contains(r.Header.Get("Accept"), "text/html") &&
			(isForeign(r.Header.Get("Origin"), r.Host) || isForeign(r.Referer(), r.Host))
	}
	if embedded || h.origins.Check(r) != nil {
		return web.Errorf(http.StatusForbidden, "the request comes from another site; send it from the console's own "+
			"pages or from a script, and let a proxy pass the Host header unchanged")
	}
	return nil
}

// isForeign reports whether the value of an Origin or Referer header names another host or port.
func isForeign(source, host string) bool {
	u, err := url.Parse(source)
	return source != "" && (err != nil || !strings.EqualFold(u.Host, host))
}

// checkProxy keeps the login form from a browser whose connection, as the proxy reports, has no TLS after all. A proxy
// that only forwards bytes cannot add the header, so it is not required.
func (h *handler) checkProxy(r *http.Request) error {
	scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	if h.proxied && strings.EqualFold(strings.TrimSpace(scheme), "http") {
		return web.Errorf(http.StatusForbidden, "the request reached the proxy without TLS, as X-Forwarded-Proto says, "+
			"and gregor.http.behind.tls.proxy is true; use https://")
	}
	return nil
}
