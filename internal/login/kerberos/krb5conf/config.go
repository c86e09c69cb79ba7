package krb5conf

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"gregor/internal/login/jaas"
	"gregor/internal/login/kerberos"
)

// Config is the content of krb5.conf.
type Config struct {
	profile
	DefaultRealm  string // may be empty
	DefaultKeytab string
	DefaultCache  string // the ticket cache of kinit, with its type unless that is FILE
	ClockSkew     time.Duration
	// EncTypes are the permitted ones among kerberos.StrongEncTypes.
	EncTypes []int32

	javaKDCs []string // of the default realm
}

// Load reads the file at path, or else the one in KAFKA_OPTS. Without either, it reads those of KRB5_CONFIG or
// /etc/krb5.conf, as far as they exist.
func Load(path string, getenv func(string) string) (*Config, error) {
	property := func(name string) string {
		value, _ := jaas.SystemProperty(getenv("KAFKA_OPTS"), "java.security.krb5."+name)
		return value
	}
	paths := []string{cmp.Or(path, property("conf"))}
	if paths[0] == "" {
		paths = slices.DeleteFunc(filepath.SplitList(cmp.Or(getenv("KRB5_CONFIG"), "/etc/krb5.conf")), func(path string) bool {
			_, err := os.Stat(path)
			return errors.Is(err, fs.ErrNotExist)
		})
	}
	c := &Config{profile: profile{values: map[string][]string{}}}
	for _, path := range paths {
		if err := c.readFile(path); err != nil {
			return nil, fmt.Errorf("cannot read krb5.conf: %w", err)
		}
	}
	c.DefaultRealm = cmp.Or(property("realm"), c.Default("default_realm"))
	c.DefaultKeytab = kerberos.FilePath(cmp.Or(getenv("KRB5_KTNAME"), c.Default("default_keytab_name"), "/etc/krb5.keytab"))
	c.DefaultCache = cacheName(cmp.Or(getenv("KRB5CCNAME"), c.Default("default_ccache_name"), "/tmp/krb5cc_%{uid}"), getenv)
	c.javaKDCs = splitJavaKDCs(property("kdc"))
	origin := strings.Join(paths, ", ")
	skew := cmp.Or(c.Default("clockskew"), "300")
	if c.ClockSkew = duration(skew); c.ClockSkew <= 0 {
		return nil, fmt.Errorf("%s: clockskew is %q; write a number of seconds above 0", origin, skew)
	}
	if c.EncTypes = encTypes(cmp.Or(c.Default("permitted_enctypes"), "DEFAULT")); len(c.EncTypes) == 0 {
		return nil, fmt.Errorf("%s: permitted_enctypes has no AES, and no other type is supported; add aes256-cts", origin)
	}
	return c, nil
}

func cacheName(pattern string, getenv func(string) string) string {
	uid := fmt.Sprint(os.Getuid())
	return kerberos.FilePath(strings.NewReplacer("%{uid}", uid, "%{USERID}", uid, "%{euid}", fmt.Sprint(os.Geteuid()),
		"%{username}", getenv("USER"), "%{TEMP}", cmp.Or(getenv("TMPDIR"), "/tmp")).Replace(pattern))
}

// duration reads seconds, or a time such as 5m. It returns 0 for anything else.
func duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		d, _ = time.ParseDuration(text + "s")
	}
	return d
}

// encTypes reads a list of types and families, of which those after a minus sign are taken out again.
func encTypes(list string) []int32 {
	permitted := map[int32]bool{}
	for word := range strings.FieldsSeq(strings.ToLower(strings.ReplaceAll(list, ",", " "))) {
		name := strings.TrimLeft(word, "+-")
		for _, id := range kerberos.StrongEncTypes() {
			if name == "default" || name == "aes" || name == fmt.Sprint(id) || etypeID.ETypesByName[name] == id {
				permitted[id] = word[0] != '-'
			}
		}
	}
	return slices.DeleteFunc(kerberos.StrongEncTypes(), func(id int32) bool { return !permitted[id] })
}
