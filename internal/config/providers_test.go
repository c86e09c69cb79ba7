package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const declared = `config.providers=env, file,secrets,vault
config.providers.env.class=` + envProvider + `
config.providers.env.param.allowlist.pattern=TEST_.*
config.providers.file.class=` + fileProvider + `
config.providers.file.param.allowed.paths=in
config.providers.secrets.class=` + directoryProvider + `
config.providers.secrets.param.allowed.paths=in
config.providers.vault.class=example.Vault
`

// provide sets up the variables and files that the declared providers read.
func provide(t *testing.T) {
	t.Setenv("TEST_ZONE", "z1")
	t.Setenv("TEST_NESTED", "${env:TEST_ZONE}")
	t.Chdir(t.TempDir())
	for path, content := range map[string]string{
		"in/p": "\uFEFFn=3\r\na\\:b=c\r\n", "in/token": "t\r\n", "in/big": strings.Repeat("x", MaxPropertiesSize), "in2/p": "n=4",
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../in2", "in/link"); err != nil {
		t.Fatal(err)
	}
}

func TestProviders(t *testing.T) {
	provide(t)
	for value, want := range map[string]string{
		"${env:TEST_ZONE}":                     "z1",
		"${env::TEST_ZONE}":                    "z1",
		"${file:in/p:a:b}":                     "c",
		"<${secrets:in:token}-${file:in/p:n}>": "<t-3>",
		"${env:TEST_NESTED}":                   "${env:TEST_ZONE}",
		"${plain}":                             "${plain}",
	} {
		s := fromValidFile(t, declared+"broker.rack="+value)
		again, _, err := NewServer(s.Static())
		if s.Rack != want || err != nil || again.Rack != want {
			t.Errorf("%s: got %q, then %q, %v; want %q", value, s.Rack, again.Rack, err, want)
		}
	}
	s, report, err := fromFile(t, declared+"num.partitions=${file:in/p:n}\ngregor.zookeeper.digest=u:${a:b}")
	if err != nil || len(report.Notes) > 0 || s.NumPartitions != 3 || s.ZooKeeper.Digest != "u:${a:b}" {
		t.Errorf("got %d partitions, digest %q, %v, %v", s.NumPartitions, s.ZooKeeper.Digest, report.Notes, err)
	}
	fromValidFile(t, declared+"metric.reporters=${vault:unused:key}")
}

func TestProviderErrors(t *testing.T) {
	provide(t)
	for value, want := range map[string]string{
		"${env:TEST_UNSET}":                     "TEST_UNSET is not set",
		"${env:MY_TEST_ZONE}":                   "allowlist.pattern",
		"${env:TEST_ZONE:-z}":                   "no path or default",
		"${dir:in:token}":                       "config.providers.dir.class=" + directoryProvider,
		"${vault:a:b}":                          "example.Vault cannot be loaded",
		"${file:n}":                             "path is missing",
		"${file:in/p:other}":                    `no key "other"`,
		"${file:in/none:n}":                     "no such file",
		"${file:in/../in2/p:n}":                 "allowed.paths",
		"${file:in/link/p:n}":                   "allowed.paths",
		"${secrets:in2:p}":                      "allowed.paths",
		"${secrets:in:../in2/p}":                "directly in",
		strings.Repeat("${secrets:in:big}", 17): "more than",
	} {
		wantRejected(t, "log.dirs="+value+"\n"+declared, "log.dirs="+value+" (file line 1)", want)
	}
}

// Kept as text, the reference would be a password that anyone who has seen the file's template knows.
func TestUndeclaredProviderIsNoPassword(t *testing.T) {
	for _, key := range []string{
		"listener.name.a.plain.sasl.jaas.config", "delegation.token.secret.key", "password.encoder.secret",
	} {
		wantRejected(t, key+"=${keeper:kafka:admin}", key, "is not declared")
	}
	fromValidFile(t, "ssl.keystore.password=${a:b}")
}
