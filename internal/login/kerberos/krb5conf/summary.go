package krb5conf

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/login/kerberos"
)

const maxSummaryKDCs = 100 // of a realm

// Summary is what a client needs of krb5.conf on another machine. It names no file.
type Summary struct {
	DefaultRealm     string
	KDCs             map[string][]string // by realm
	KDCsInDNS        bool
	Domains          map[string]string   // [domain_realm]
	Paths            map[string][]string // [capaths] from the client's realm, by the realm at the end
	EncTypes         []int32
	ClockSkewSeconds int32
	KeepHostNames    bool // dns_canonicalize_hostname=false
}

// Summary returns the settings for a client of this realm.
func (c *Config) Summary(clientRealm string) Summary {
	s := Summary{
		DefaultRealm: c.DefaultRealm, KDCsInDNS: c.KDCsInDNS(), EncTypes: c.EncTypes, ClockSkewSeconds: int32(c.ClockSkew.Seconds()),
		KDCs:    map[string][]string{c.DefaultRealm: c.KDCs(c.DefaultRealm)}, // KAFKA_OPTS may name them
		Domains: map[string]string{}, Paths: map[string][]string{}, KeepHostNames: !c.CompletesHostNames(),
	}
	for key, values := range c.values {
		switch path := strings.Split(key, "\n"); {
		case len(path) == 3 && path[0] == "realms" && path[2] == "kdc":
			s.KDCs[path[1]] = c.KDCs(path[1])
		case len(path) == 2 && path[0] == "domain_realm":
			s.Domains[path[1]] = values[0]
		case len(path) == 3 && path[0] == "capaths" && path[1] == clientRealm:
			s.Paths[path[2]] = values
		}
	}
	return s
}

// Config is the reverse of Config.Summary. It takes nothing from this machine, and has no default keytab or cache.
func (s Summary) Config(clientRealm string) (*Config, error) {
	c := &Config{
		profile: profile{values: map[string][]string{}, files: 1}, DefaultRealm: s.DefaultRealm,
		ClockSkew: time.Duration(s.ClockSkewSeconds) * time.Second,
		EncTypes:  slices.DeleteFunc(kerberos.StrongEncTypes(), func(id int32) bool { return !slices.Contains(s.EncTypes, id) }),
	}
	if len(c.EncTypes) == 0 || c.ClockSkew <= 0 {
		return nil, errors.New("krb5.conf must permit AES, and a clockskew of at least a second")
	}
	set := func(values []string, path ...string) { c.values[keyOf(path)] = values }
	set([]string{strconv.FormatBool(s.KDCsInDNS)}, "libdefaults", "dns_lookup_kdc")
	set([]string{strconv.FormatBool(!s.KeepHostNames)}, "libdefaults", "dns_canonicalize_hostname")
	for realm, addresses := range s.KDCs {
		set(addresses, "realms", realm, "kdc")
		if n := len(c.KDCs(realm)); n > maxSummaryKDCs {
			return nil, fmt.Errorf("krb5.conf has %d KDCs for the realm %.200q; give at most %d", n, realm, maxSummaryKDCs)
		}
	}
	for domain, realm := range s.Domains {
		set([]string{realm}, "domain_realm", domain)
	}
	for realm, path := range s.Paths {
		set(path, "capaths", clientRealm, realm)
	}
	return c, nil
}
