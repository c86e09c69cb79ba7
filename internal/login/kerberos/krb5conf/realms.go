package krb5conf

import (
	"cmp"
	"net"
	"slices"
	"strings"
)

// KDCs returns the addresses of a realm's KDCs as HOST:PORT. It leaves out proxies, which are given as URLs.
func (c *Config) KDCs(realm string) (addresses []string) {
	values := c.Values("realms", realm, "kdc")
	if realm == c.DefaultRealm && len(c.javaKDCs) > 0 {
		values = c.javaKDCs
	}
	for _, value := range values {
		value, _, _ = strings.Cut(value, "#")
		for address := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
			address = strings.TrimPrefix(strings.TrimPrefix(address, "tcp/"), "udp/")
			if strings.Contains(address, "/") {
				continue
			}
			if _, _, err := net.SplitHostPort(address); err != nil {
				address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
			}
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// splitJavaKDCs reads java.security.krb5.kdc, in which a colon comes before a port or before the next host.
func splitJavaKDCs(list string) (kdcs []string) {
	for part := range strings.FieldsSeq(strings.ReplaceAll(list, ":", " ")) {
		if len(kdcs) > 0 && strings.Trim(part, "0123456789") == "" {
			kdcs[len(kdcs)-1] += ":" + part
		} else {
			kdcs = append(kdcs, part)
		}
	}
	return kdcs
}

// KDCsInDNS reports whether DNS is to be asked for the KDCs of a realm that has none here. Without a file it is not.
func (c *Config) KDCsInDNS() bool {
	value := strings.ToLower(cmp.Or(c.Default("dns_lookup_kdc"), c.Default("dns_fallback"), "true"))
	return c.files > 0 && slices.Contains([]string{"true", "t", "yes", "y", "on", "1"}, value)
}

// RealmOf returns the realm of the longest entry in [domain_realm] that covers a host in lower case, or "".
func (c *Config) RealmOf(host string) string {
	for i := range host {
		if i > 0 && host[i] != '.' && host[i-1] != '.' {
			continue
		}
		if realms := c.Values("domain_realm", host[i:]); len(realms) > 0 {
			return realms[0]
		}
	}
	return ""
}

// CompletesHostNames reports whether DNS may turn a short host name into a full one.
func (c *Config) CompletesHostNames() bool {
	value := strings.ToLower(c.Default("dns_canonicalize_hostname"))
	return !slices.Contains([]string{"false", "nil", "no", "n", "off", "0"}, value)
}

// Path returns the realms that [capaths] puts between two, followed by the target. As in Java, a line may name several,
// and the way to the first of them may have a line of its own.
func (c *Config) Path(from, to string) []string {
	path := []string{to}
	for {
		before := strings.Fields(strings.Join(c.Values("capaths", from, path[0]), " "))
		before = slices.DeleteFunc(before, func(realm string) bool {
			return realm == "." || realm == from || slices.Contains(path, realm)
		})
		if len(before) == 0 {
			return path
		}
		path = append(before, path...)
	}
}
